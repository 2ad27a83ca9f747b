/** Implements BITFIELD_RO, which reads integer fields inside a string. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { runBitfield } from './bitfield-operations.ts';

function run(context: CommandContext): void {
  runBitfield(context, true);
}

export const bitfieldRo: CommandSpec = {
  name: 'bitfield_ro',
  arity: -2,
  group: 'bitmap',
  since: '6.0.0',
  summary: 'Returns integer fields of up to 64 bits from a string.',
  complexity: 'O(1) per operation',
  flags: ['readonly', 'fast'],
  categories: ['bitmap', 'read'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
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
};
