/** Implements BITFIELD, which reads and changes integer fields inside a string. */
import { bitmapCommand, KEY, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { onlyReads, runBitfield } from './bitfield-operations.ts';

function run(context: CommandContext): void {
  runBitfield(context, false);
}

export const bitfield = bitmapCommand({
  name: 'bitfield',
  arity: -2,
  since: '3.2.0',
  summary: 'Reads, sets and increments integer fields of up to 64 bits in a string.',
  complexity: 'O(1) per operation',
  flags: ['write', 'denyoom'],
  keys: [
    {
      flags: ['RW', 'access', 'update', 'variable_flags'],
      flagsFor: (args) => (onlyReads(args) ? ['RO', 'access'] : ['RW', 'access', 'update']),
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
      notes: 'written only by SET and INCRBY',
    },
  ],
  arguments: [
    KEY,
    {
      name: 'operation',
      type: 'oneof',
      flags: ['optional', 'multiple'],
      arguments: [
        {
          name: 'get-block',
          type: 'block',
          token: 'GET',
          arguments: [
            { name: 'encoding', type: 'string' },
            { name: 'offset', type: 'integer' },
          ],
        },
        {
          name: 'write',
          type: 'block',
          arguments: [
            {
              name: 'overflow-block',
              type: 'oneof',
              token: 'OVERFLOW',
              flags: ['optional'],
              arguments: [pureToken('WRAP'), pureToken('SAT'), pureToken('FAIL')],
            },
            {
              name: 'write-operation',
              type: 'oneof',
              arguments: [
                {
                  name: 'set-block',
                  type: 'block',
                  token: 'SET',
                  arguments: [
                    { name: 'encoding', type: 'string' },
                    { name: 'offset', type: 'integer' },
                    { name: 'value', type: 'integer' },
                  ],
                },
                {
                  name: 'incrby-block',
                  type: 'block',
                  token: 'INCRBY',
                  arguments: [
                    { name: 'encoding', type: 'string' },
                    { name: 'offset', type: 'integer' },
                    { name: 'increment', type: 'integer' },
                  ],
                },
              ],
            },
          ],
        },
      ],
    },
  ],
  run,
});
