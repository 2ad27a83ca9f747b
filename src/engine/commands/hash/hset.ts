/** Implements HSET, which sets fields of a hash. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { setFields } from './set-fields.ts';

function run(context: CommandContext): void {
  const created = setFields(context, 'hset');
  if (created !== undefined) context.reply.integer(created);
}

export const hset = hashCommand({
  name: 'hset',
  arity: -4,
  since: '2.0.0',
  summary: 'Sets hash fields and returns the number of fields that are new.',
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
