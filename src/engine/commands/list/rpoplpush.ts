/**
 * Implements RPOPLPUSH, which moves the tail of one list to the head of another. It is deprecated in favor of LMOVE.
 */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { moveElement } from './move-element.ts';

function run(context: CommandContext): void {
  if (!moveElement(context, false, true)) context.reply.null();
}

export const rpoplpush: CommandSpec = {
  name: 'rpoplpush',
  arity: 3,
  group: 'list',
  since: '1.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`LMOVE` with the `RIGHT` and `LEFT` arguments' },
  summary: 'Moves the last element of one list to the head of another.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  categories: ['list', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'delete'],
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
    },
    { flags: ['RW', 'insert'], begin: { index: 2 }, find: { last: 0, step: 1, limit: 0 } },
  ],
  scope: 'keys',
  arguments: [
    { name: 'source', type: 'key', keySpecIndex: 0 },
    { name: 'destination', type: 'key', keySpecIndex: 1 },
  ],
  run,
};
