/** Shared implementation of ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX, which remove a range of members. */
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { Bounds } from './bounds.ts';
import { findSortedSet, mayRemoveRanks } from './find-sorted-set.ts';

/**
 * Parses `bounds` from arguments 2 and 3 and removes the members in range. `malformed` is the error for invalid bounds.
 */
export function removeWithin(
  context: CommandContext,
  bounds: Bounds,
  malformed: string,
  event: KeyEvent,
): void {
  const { args, keyspace, reply } = context;
  if (!bounds.read(args, 2, 3)) {
    reply.error(malformed);
    return;
  }
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { sortedSets } = keyspace;
  if (keyspace.isReplicating && !bounds.isWellDefined(sortedSets)) {
    reply.error(ERRORS.unspecifiedRange);
    return;
  }
  const first = bounds.first(sortedSets);
  const end = bounds.endOfRun(sortedSets, first, bounds.endRank(sortedSets));
  removeRanks(context, first, end, event);
}

/**
 * Removes the ranks from `first` to `beyond` (exclusive) from the most recently found sorted set and replies with the
 * count.
 */
export function removeRanks(
  context: CommandContext,
  first: number,
  beyond: number,
  event: KeyEvent,
): void {
  const { args, keyspace, reply } = context;
  const { sortedSets } = keyspace;
  const { bytes } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  const count = Math.max(0, beyond - first);
  if (count > 0 && count === sortedSets.size) {
    keyspace.delete(bytes, keyStart, keyEnd);
  } else {
    if (!mayRemoveRanks(context, 1, first, count)) return;
    sortedSets.removeRanks(bytes, keyStart, keyEnd, first, count);
  }
  if (count > 0) raiseShrunk(context, event);
  reply.integer(count);
}

/** Runs ZREMRANGEBYRANK. Arguments 2 and 3 are inclusive ranks; negative ranks count from the end. */
export function removeByRank(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  let first = args.clampedInteger(2);
  let last = args.clampedInteger(3);
  if (first === undefined || last === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { size } = keyspace.sortedSets;
  if (first < 0) first = Math.max(0, first + size);
  if (last < 0) last += size;
  removeRanks(context, first, Math.min(last, size - 1) + 1, 'zremrangebyrank');
}
