/** Implements ZREMRANGEBYRANK, which removes the members in a range of ranks. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import { removeByRank } from './remove-range.ts';

const run = removeByRank;

export const zremrangebyrank = sortedSetCommand({
  name: 'zremrangebyrank',
  arity: 4,
  since: '2.0.0',
  summary: 'Removes the sorted-set members between two ranks.',
  complexity: 'O(M*log(N)), N = members, M = members removed',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'start', type: 'integer' }, { name: 'stop', type: 'integer' }],
  run,
});
