/** Implements ZLEXCOUNT, which counts the members in a lexicographic range. It assumes that all scores are equal. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MemberBounds } from './bounds.ts';
import { findSortedSet } from './find-sorted-set.ts';

const bounds = new MemberBounds();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!bounds.read(args, 2, 3)) {
    reply.error(ERRORS.boundNotMember);
    return;
  }
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { sortedSets } = keyspace;
  const first = bounds.first(sortedSets);
  reply.integer(Math.max(0, bounds.endRank(sortedSets) - first));
}

export const zlexcount = sortedSetCommand({
  name: 'zlexcount',
  arity: 4,
  since: '2.8.9',
  summary: 'Counts the sorted-set members in a lexicographic range.',
  complexity: 'O(log(N)), N = members',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'min', type: 'string' }, { name: 'max', type: 'string' }],
  run,
});
