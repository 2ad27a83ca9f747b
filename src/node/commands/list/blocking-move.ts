/** What BLMOVE and BRPOPLPUSH have in common. */
import { answerWithin } from '#node/commands/blocked-command.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import { moveElement } from './move-element.ts';

const SOURCE = { from: 1, end: 2, type: 'list', orLost: false } as const;

/** As {@link moveElement}, as soon as there is an element, within the seconds of argument `timeoutAt`. */
export function moveWhenThere(
  context: CommandContext,
  fromHead: boolean,
  toHead: boolean,
  timeoutAt: number,
): void {
  const tryAnswer = (asked: CommandContext): boolean => moveElement(asked, fromHead, toHead);
  answerWithin(context, SOURCE, timeoutAt, tryAnswer, giveUp);
}

/** As Redis: one null for "nothing there" in EXEC, another for "nothing came". */
function giveUp({ reply, session }: CommandContext): void {
  if (!session.mayBlock) reply.null();
  else reply.nullArray();
}
