/** Shared implementation of BLMOVE and BRPOPLPUSH, which wait for a list element and move it to another list. */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { moveElement } from './move-element.ts';

export const AWAITED_SOURCE = { from: 1, end: 2, type: 'list', wakeOnDelete: false } as const;

/**
 * Like {@link moveElement}, but blocks until the source has an element. Argument `timeoutAt` is the timeout in seconds.
 */
export function blockingMove(
  context: CommandContext,
  fromHead: boolean,
  toHead: boolean,
  timeoutAt: number,
): void {
  const tryAnswer = (asked: CommandContext): boolean => moveElement(asked, fromHead, toHead);
  answerWithin(context, AWAITED_SOURCE, timeoutAt, tryAnswer, onTimeout);
}

/**
 * As in Redis, replies with a null bulk string if the command cannot block (in EXEC), and with a null array on timeout.
 */
function onTimeout({ reply, session }: CommandContext): void {
  if (!session.mayBlock) reply.null();
  else reply.nullArray();
}
