/** Implements ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX, which remove a range of members. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import { type Bounds, MemberBounds, ScoreBounds } from './bounds.ts';
import { findSortedSet } from './find-sorted-set.ts';

/**
 * Parses `bounds` from arguments 2 and 3 and removes the members in range. `malformed` is the error for invalid bounds.
 */
function removeWithin(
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
function removeRanks(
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
    sortedSets.removeRanks(bytes, keyStart, keyEnd, first, count);
  }
  if (count > 0) raiseShrunk(context, event);
  reply.integer(count);
}

/** Runs ZREMRANGEBYRANK. Arguments 2 and 3 are inclusive ranks; negative ranks count from the end. */
function removeByRank(context: CommandContext): void {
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

const scoreBounds = new ScoreBounds();
const memberBounds = new MemberBounds();

const REMOVES_RANGE = {
  complexity: 'O(M*log(N)), N = members, M = members removed',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'delete'])],
} as const;

export const zremrangebyrank = sortedSetCommand({
  ...REMOVES_RANGE,
  name: 'zremrangebyrank',
  arity: 4,
  since: '2.0.0',
  summary: 'Removes the sorted-set members between two ranks.',
  arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'stop', type: 'integer' }],
  run: removeByRank,
});

export const zremrangebyscore = sortedSetCommand({
  ...REMOVES_RANGE,
  name: 'zremrangebyscore',
  arity: 4,
  since: '1.2.0',
  summary: 'Removes the sorted-set members whose scores are between two bounds.',
  arguments: [KEY, { name: 'min', type: 'double' }, { name: 'max', type: 'double' }],
  run: (context) => removeWithin(context, scoreBounds, ERRORS.boundNotFloat, 'zremrangebyscore'),
});

/** If the scores differ, it may remove only some of the members in the range. */
export const zremrangebylex = sortedSetCommand({
  ...REMOVES_RANGE,
  name: 'zremrangebylex',
  arity: 4,
  since: '2.8.9',
  summary: 'Removes the sorted-set members in a lexicographic range.',
  arguments: [KEY, { name: 'min', type: 'string' }, { name: 'max', type: 'string' }],
  run: (context) => removeWithin(context, memberBounds, ERRORS.boundNotMember, 'zremrangebylex'),
});
