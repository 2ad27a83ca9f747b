/** Implements ZREMRANGEBYRANK, which removes the members in a range of ranks. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { removeByRank } from './remove-range.ts';

const run = removeByRank;

export const zremrangebyrank: CommandSpec = {
  name: 'zremrangebyrank',
  arity: 4,
  group: 'sorted-set',
  since: '2.0.0',
  summary: 'Removes the sorted-set members between two ranks.',
  complexity: 'O(M*log(N)), N = members, M = members removed',
  flags: ['write'],
  categories: ['sortedset', 'write'],
  keys: [{ flags: ['RW', 'delete'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'start', type: 'integer' },
    { name: 'stop', type: 'integer' },
  ],
  run,
};
