/** Implements ZREMRANGEBYSCORE, which removes the members whose scores are in a range. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ScoreBounds } from './bounds.ts';
import { removeWithin } from './remove-range.ts';

const bounds = new ScoreBounds();

function run(context: CommandContext): void {
  removeWithin(context, bounds, ERRORS.boundNotFloat, 'zremrangebyscore');
}

export const zremrangebyscore = sortedSetCommand({
  name: 'zremrangebyscore',
  arity: 4,
  since: '1.2.0',
  summary: 'Removes the sorted-set members whose scores are between two bounds.',
  complexity: 'O(M*log(N)), N = members, M = members removed',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'min', type: 'double' }, { name: 'max', type: 'double' }],
  run,
});
