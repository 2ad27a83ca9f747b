/** Implements HSET, which sets fields of a hash. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { setFields } from './set-fields.ts';

function run(context: CommandContext): void {
  const created = setFields(context, 'hset');
  if (created !== undefined) context.reply.integer(created);
}

export const hset: CommandSpec = {
  name: 'hset',
  arity: -4,
  group: 'hash',
  since: '2.0.0',
  summary: 'Sets hash fields and returns the number of fields that are new.',
  complexity: 'O(N), N = fields given',
  flags: ['write', 'denyoom', 'fast'],
  categories: ['hash', 'write'],
  keys: [{ flags: ['RW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [
        { name: 'field', type: 'string' },
        { name: 'value', type: 'string' },
      ],
    },
  ],
  run,
};
