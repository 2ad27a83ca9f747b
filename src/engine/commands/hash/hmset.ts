/** Implements HMSET, the deprecated form of HSET that replies with OK. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { setFields } from './set-fields.ts';

function run(context: CommandContext): void {
  if (setFields(context, 'hmset') !== undefined) context.reply.ok();
}

export const hmset = hashCommand({
  name: 'hmset',
  arity: -4,
  since: '2.0.0',
  deprecated: { since: '4.0.0', replacedBy: '`HSET` with multiple field-value pairs' },
  summary: 'Sets hash fields like HSET, but replies with OK.',
  complexity: 'O(N), N = fields given',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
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
});
