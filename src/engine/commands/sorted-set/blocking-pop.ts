/**
 * Shared implementation of BZPOPMIN and BZPOPMAX, which pop a member from the first non-empty sorted set and block
 * while all are empty.
 */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSortedSet } from './find-sorted-set.ts';
import { popMembers } from './pop-members.ts';

export function blockingPop(context: CommandContext, highest: boolean): void {
  const end = context.args.count - 1;
  const awaits = { from: 1, end, type: 'zset', wakeOnDelete: false } as const;
  answerWithin(context, awaits, end, highest ? popHighest : popLowest);
}

function popHighest(context: CommandContext): boolean {
  return popFirst(context, true);
}

function popLowest(context: CommandContext): boolean {
  return popFirst(context, false);
}

function popFirst(context: CommandContext, highest: boolean): boolean {
  const { args, given, reply } = context;
  for (let keyAt = 1; keyAt < args.count - 1; keyAt++) {
    const found = findSortedSet(context, keyAt);
    if (found === 'refused') return true;
    if (found === 'none') continue;
    reply.array(3);
    reply.bulk(given.bytes, given.start(keyAt), given.end(keyAt));
    popMembers(context, keyAt, highest, 1, false);
    return true;
  }
  return false;
}
