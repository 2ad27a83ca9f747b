/** What ZMPOP and BZMPOP do: members leave the first of several sorted sets that is there. */
import { readKeysEnd, readPopCount } from '#node/commands/pop-from-first.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { findSortedSet } from './find-sorted-set.ts';
import { mayPop, popMembers } from './pop-members.ts';

export interface PopFirst {
  /** Arguments `from` up to, not including, `end` are the keys. */
  readonly from: number;
  readonly end: number;
  readonly highest: boolean;
  readonly count: number;
}

/** Reads all from the number of keys, argument `countAt`, on; undefined with the error written. */
export function readPopFirst(context: CommandContext, countAt: number): PopFirst | undefined {
  const { args, reply } = context;
  const end = readKeysEnd(context, countAt);
  if (end === undefined) return undefined;
  const highest = end < args.count && args.equalsIgnoreCase(end, 'MAX');
  if (!highest && !(end < args.count && args.equalsIgnoreCase(end, 'MIN'))) {
    reply.error(ERRORS.syntax);
    return undefined;
  }
  const count = readPopCount(context, end + 1);
  return count === undefined ? undefined : { from: countAt + 1, end, highest, count };
}

/** Answers, also that a key is of another type, and returns true; false when no key is there. */
export function popFirst(context: CommandContext, pop: PopFirst): boolean {
  const { given, keyspace, reply } = context;
  for (let keyAt = pop.from; keyAt < pop.end; keyAt++) {
    const found = findSortedSet(context, keyAt);
    if (found === 'refused') return true;
    if (found === 'none') continue;
    const count = Math.min(pop.count, keyspace.sortedSets.size);
    if (!mayPop(context, keyAt, pop.highest, count)) return true;
    reply.array(2);
    reply.bulk(given.bytes, given.start(keyAt), given.end(keyAt));
    reply.array(count);
    popMembers(context, keyAt, pop.highest, count, true);
    return true;
  }
  return false;
}
