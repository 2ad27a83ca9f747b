/** Implements ZRANGESTORE, which copies a range of a sorted set to a destination key. */
import {
  LIMIT_ARGUMENT,
  oneKey,
  optionalToken,
  pureToken,
  sortedSetCommand,
} from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findSortedSet } from './find-sorted-set.ts';
import { RangeQuery } from './range-query.ts';
import { ScoredMembers } from './scored-members.ts';

const query = new RangeQuery();
const result = new ScoredMembers();

function run(context: CommandContext): void {
  if (!query.read(context, 2, 'option', 'option', true)) return;
  context.keyspace.countsLookUps = true;
  const found = findSortedSet(context, 2);
  if (found === 'refused') return;
  if (found === 'found' && context.keyspace.isReplicating && !query.isWellDefined(context)) {
    context.reply.error(ERRORS.unspecifiedRange);
    return;
  }
  result.clear(context);
  if (found === 'found') gather(context);
  result.store(context, 'zrangestore');
}

function gather(context: CommandContext): void {
  query.locate(context);
  const { sortedSets } = context.keyspace;
  const { count, rank, reverse } = query;
  // Always iterate forward, because the insertion order does not affect the result.
  if (count > 0) sortedSets.seek(reverse ? rank - count + 1 : rank);
  for (let left = count; left > 0; left--) {
    result.append(sortedSets.member, sortedSets.score);
    sortedSets.next();
  }
}

export const zrangestore = sortedSetCommand({
  name: 'zrangestore',
  arity: -5,
  since: '6.2.0',
  summary: 'Copies the members that ZRANGE would return, with their scores, to a destination key.',
  complexity: 'O(log(N)+M), N = members, M = members stored',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update']), oneKey(2, ['RO', 'access'])],
  arguments: [
    { name: 'dst', type: 'key', keySpecIndex: 0 },
    { name: 'src', type: 'key', keySpecIndex: 1 },
    { name: 'min', type: 'string' },
    { name: 'max', type: 'string' },
    {
      name: 'sortby',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('BYSCORE'), pureToken('BYLEX')],
    },
    optionalToken('REV'),
    LIMIT_ARGUMENT,
  ],
  run,
});
