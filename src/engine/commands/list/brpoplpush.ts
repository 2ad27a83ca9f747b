/** Implements BRPOPLPUSH, the blocking variant of RPOPLPUSH. It is deprecated in favor of BLMOVE. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { blockingMove } from './blocking-move.ts';

function run(context: CommandContext): void {
  blockingMove(context, false, true, 3);
}

export const brpoplpush: CommandSpec = {
  name: 'brpoplpush',
  arity: 4,
  group: 'list',
  since: '2.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`BLMOVE` with the `RIGHT` and `LEFT` arguments' },
  summary: 'Moves the tail of one list to the head of another, blocking while the source is empty.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'blocking'],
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
    { name: 'timeout', type: 'double' },
  ],
  run,
};
