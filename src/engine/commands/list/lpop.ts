/** Implements LPOP, which removes and returns elements from the head of a list. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { popElements } from './pop-elements.ts';

function run(context: CommandContext): void {
  popElements(context, true, 'lpop');
}

export const lpop: CommandSpec = {
  name: 'lpop',
  arity: -2,
  group: 'list',
  since: '1.0.0',
  summary: 'Removes and returns elements from the head of a list.',
  complexity: 'O(N), N = elements popped',
  flags: ['write', 'fast'],
  categories: ['list', 'write'],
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
    { name: 'count', since: '6.2.0', type: 'integer', flags: ['optional'] },
  ],
  run,
};
