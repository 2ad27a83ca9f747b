/** Implements ZPOPMAX, which removes and returns the highest-scoring members of a sorted set. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { popFromKey } from './pop-members.ts';

function run(context: CommandContext): void {
  popFromKey(context, true);
}

export const zpopmax = sortedSetCommand({
  name: 'zpopmax',
  arity: -2,
  since: '5.0.0',
  summary: 'Removes and returns the highest-scoring members of a sorted set.',
  complexity: 'O(M*log(N)), N = members, M = members popped',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete'])],
  arguments: [KEY, { name: 'count', type: 'integer', flags: ['optional'] }],
  run,
});
