/**
 * Implements BZPOPMIN and BZPOPMAX, which pop a member from the first non-empty sorted set and block while all are
 * empty.
 */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import { sortedSetCommand } from '#engine/commands/define.ts';
import {
  KEYS_THEN_TIMEOUT,
  KEYS_THEN_TIMEOUT_ARGUMENTS,
} from '#engine/commands/keys-then-timeout.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSortedSet } from './find-sorted-set.ts';
import { popMembers } from './pop-members.ts';

function blockingPop(context: CommandContext, highest: boolean): void {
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

const POPS = {
  since: '5.0.0',
  complexity: 'O(log(N)), N = members',
  flags: ['write', 'fast', 'blocking'],
  keys: KEYS_THEN_TIMEOUT,
  arguments: KEYS_THEN_TIMEOUT_ARGUMENTS,
} as const;

export const bzpopmin = sortedSetCommand({
  ...POPS,
  name: 'bzpopmin',
  arity: -3,
  summary:
    'Pops the lowest-scoring member of the first non-empty sorted set, blocking while all are empty.',
  run: (context) => blockingPop(context, false),
});

export const bzpopmax = sortedSetCommand({
  ...POPS,
  name: 'bzpopmax',
  arity: -3,
  summary:
    'Pops the highest-scoring member of the first non-empty sorted set, blocking while all are empty.',
  run: (context) => blockingPop(context, true),
});
