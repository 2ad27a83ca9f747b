/** Implements ZCOUNT, which counts the members whose scores are in a range. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ScoreBounds } from './bounds.ts';
import { findSortedSet } from './find-sorted-set.ts';

const bounds = new ScoreBounds();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!bounds.read(args, 2, 3)) {
    reply.error(ERRORS.boundNotFloat);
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

export const zcount = sortedSetCommand({
  name: 'zcount',
  arity: 4,
  since: '2.0.0',
  summary: 'Counts the sorted-set members whose scores are between two bounds.',
  complexity: 'O(log(N)), N = members',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'min', type: 'double' }, { name: 'max', type: 'double' }],
  run,
});
