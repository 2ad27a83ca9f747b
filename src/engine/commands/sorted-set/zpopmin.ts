/** Implements ZPOPMIN, which removes and returns the lowest-scoring members of a sorted set. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { popFromKey } from './pop-members.ts';

function run(context: CommandContext): void {
  popFromKey(context, false);
}

export const zpopmin: CommandSpec = {
  name: 'zpopmin',
  arity: -2,
  group: 'sorted-set',
  since: '5.0.0',
  summary: 'Removes and returns the lowest-scoring members of a sorted set.',
  complexity: 'O(M*log(N)), N = members, M = members popped',
  flags: ['write', 'fast'],
  categories: ['sortedset', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'delete'],
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
    },
  ],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'count', type: 'integer', flags: ['optional'] },
  ],
  run,
};
