/** Implements BITFIELD_RO, which reads integer fields inside a string. */
import { bitmapCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { runBitfield } from './bitfield-operations.ts';

function run(context: CommandContext): void {
  runBitfield(context, true);
}

export const bitfieldRo = bitmapCommand({
  name: 'bitfield_ro',
  arity: -2,
  since: '6.0.0',
  summary: 'Returns integer fields of up to 64 bits from a string.',
  complexity: 'O(1) per operation',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    {
      name: 'get-block',
      type: 'block',
      token: 'GET',
      flags: ['optional', 'multiple', 'multiple_token'],
      arguments: [
        { name: 'encoding', type: 'string' },
        { name: 'offset', type: 'integer' },
      ],
    },
  ],
  run,
});
