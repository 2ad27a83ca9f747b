/** Pops the lowest- or highest-scoring members of a sorted set, for ZPOPMIN, ZPOPMAX and ZMPOP. */
import { replyIsLost } from '#engine/commands/memory-limits.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findSortedSet } from './find-sorted-set.ts';

/** Runs ZPOPMIN or ZPOPMAX. In RESP3, members and scores are nested in pairs if a count is given. */
export function popFromKey(context: CommandContext, highest: boolean): void {
  const { args, keyspace, reply } = context;
  if (args.count > 3) {
    reply.error(ERRORS.syntax);
    return;
  }
  let wanted = 1;
  if (args.count === 3) {
    const count = args.clampedInteger(2);
    if (count === undefined || count < 0) {
      reply.error(ERRORS.outOfRangePositive);
      return;
    }
    wanted = count;
  }
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  const count = found === 'none' ? 0 : Math.min(wanted, keyspace.sortedSets.size);
  const nested = args.count === 3 && reply.protocol === 3;
  reply.array(nested ? count : count * 2);
  popMembers(context, 1, highest, count, nested);
}

/**
 * Pops `count` members (at most the size of the set) from the most recently found sorted set, whose key is argument
 * `keyAt`, and writes them with their scores. If `nested` is true, each pair is a separate array.
 */
export function popMembers(
  context: CommandContext,
  keyAt: number,
  highest: boolean,
  count: number,
  nested: boolean,
): void {
  const { args, keyspace, reply } = context;
  const { sortedSets } = keyspace;
  if (count === 0) return;
  const { size } = sortedSets;
  sortedSets.seek(highest ? size - 1 : 0);
  for (let left = count; left > 0; left--) {
    if (nested) reply.array(2);
    reply.bulkRange(sortedSets.member);
    reply.double(sortedSets.score);
    if (highest) sortedSets.previous();
    else sortedSets.next();
  }
  if (replyIsLost(context)) return;
  const first = highest ? size - count : 0;
  sortedSets.removeRanks(args.bytes, args.start(keyAt), args.end(keyAt), first, count);
  raiseShrunk(context, highest ? 'zpopmax' : 'zpopmin', keyAt);
}
