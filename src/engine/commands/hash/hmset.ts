/** Implements HMSET, the deprecated form of HSET that replies with OK. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { setFields } from './set-fields.ts';

function run(context: CommandContext): void {
  if (setFields(context, 'hmset') !== undefined) context.reply.ok();
}

export const hmset: CommandSpec = {
  name: 'hmset',
  arity: -4,
  group: 'hash',
  since: '2.0.0',
  deprecated: { since: '4.0.0', replacedBy: '`HSET` with multiple field-value pairs' },
  summary: 'Sets hash fields like HSET, but replies with OK.',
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
