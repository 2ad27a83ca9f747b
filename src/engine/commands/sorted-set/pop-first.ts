/**
 * Shared implementation of ZMPOP and BZMPOP, which pop members from the first non-empty sorted set among several keys.
 */
import { readKeysEnd, readPopCount } from '#engine/commands/pop-from-first.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findSortedSet } from './find-sorted-set.ts';
import { popMembers } from './pop-members.ts';

export interface PopFirst {
  /** The keys are the arguments from `from` (inclusive) to `end` (exclusive). */
  readonly from: number;
  readonly end: number;
  readonly highest: boolean;
  readonly count: number;
}

/**
 * Parses the arguments, starting with the key count at `countAt`. Writes an error and returns undefined if they are
 * invalid.
 */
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

/**
 * Returns true after writing a reply, which may be an error. Returns false without a reply if none of the keys exists.
 */
export function popFirst(context: CommandContext, pop: PopFirst): boolean {
  const { given, keyspace, reply } = context;
  for (let keyAt = pop.from; keyAt < pop.end; keyAt++) {
    const found = findSortedSet(context, keyAt);
    if (found === 'refused') return true;
    if (found === 'none') continue;
    const count = Math.min(pop.count, keyspace.sortedSets.size);
    reply.array(2);
    reply.bulk(given.bytes, given.start(keyAt), given.end(keyAt));
    reply.array(count);
    popMembers(context, keyAt, pop.highest, count, true);
    return true;
  }
  return false;
}
