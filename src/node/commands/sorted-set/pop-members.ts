/** Pops the lowest- or highest-scoring members of a sorted set, for ZPOPMIN, ZPOPMAX and ZMPOP. */
import { raiseShrunk } from '#node/commands/notify.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { copyMember, findSortedSet, mayRemoveRanks } from './find-sorted-set.ts';

/** The reply size of one score and its headers. */
const REPLY_BYTES_EACH = 32;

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
  if (!mayPop(context, 1, highest, count)) return;
  const nested = args.count === 3 && reply.protocol === 3;
  reply.array(nested ? count : count * 2);
  popMembers(context, 1, highest, count, nested);
}

/** Checks that {@link popMembers} fits the memory budget. Writes an error and returns false otherwise. */
export function mayPop(
  context: CommandContext,
  keyAt: number,
  highest: boolean,
  count: number,
): boolean {
  const first = highest && count > 0 ? context.keyspace.sortedSets.size - count : 0;
  return mayRemoveRanks(context, keyAt, first, count, REPLY_BYTES_EACH);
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
  const { scratch, sortedSets } = keyspace;
  for (let left = count; left > 0; left--) {
    sortedSets.seek(highest ? sortedSets.size - 1 : 0);
    if (nested) reply.array(2);
    reply.bulkRange(sortedSets.member);
    reply.double(sortedSets.score);
    copyMember(context);
    const { bytes, length } = scratch;
    sortedSets.remove(args.bytes, args.start(keyAt), args.end(keyAt), bytes, 0, length);
  }
  if (count > 0) raiseShrunk(context, highest ? 'zpopmax' : 'zpopmin', keyAt);
}
