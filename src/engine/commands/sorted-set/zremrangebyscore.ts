/** Implements ZREMRANGEBYSCORE, which removes the members whose scores are in a range. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ScoreBounds } from './bounds.ts';
import { removeWithin } from './remove-range.ts';

const bounds = new ScoreBounds();

function run(context: CommandContext): void {
  removeWithin(context, bounds, ERRORS.boundNotFloat, 'zremrangebyscore');
}

export const zremrangebyscore: CommandSpec = {
  name: 'zremrangebyscore',
  arity: 4,
  group: 'sorted-set',
  since: '1.2.0',
  summary: 'Removes the sorted-set members whose scores are between two bounds.',
  complexity: 'O(M*log(N)), N = members, M = members removed',
  flags: ['write'],
  categories: ['sortedset', 'write'],
  keys: [{ flags: ['RW', 'delete'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'min', type: 'double' },
    { name: 'max', type: 'double' },
  ],
  run,
};
