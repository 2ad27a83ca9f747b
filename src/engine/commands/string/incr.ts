/** Implements INCR, which adds 1 to the integer stored at a key. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { increment } from './increment.ts';

function run(context: CommandContext): void {
  increment(context, 1);
}

export const incr: CommandSpec = {
  name: 'incr',
  arity: 2,
  group: 'string',
  since: '1.0.0',
  summary: 'Adds 1 to the integer stored at a key; a missing key counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  categories: ['string', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'update'],
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
    },
  ],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }],
  run,
};
