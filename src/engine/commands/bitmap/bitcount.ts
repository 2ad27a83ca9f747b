/** Implements BITCOUNT, which counts the 1 bits in a string or in a range of it. */
import { bitmapCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from '#engine/commands/string/find-string.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { bitRangeIn, isBitRangeReversed, readBitRange } from './bit-range.ts';
import { countBits, countInByte } from './bits.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (args.count === 3) {
    reply.error(ERRORS.syntax);
    return;
  }
  if (!readBitRange(context, 2)) return;
  const found = findString(context, 1);
  if (found === 'refused') return;
  const { value } = keyspace;
  const { first, last } = bitRangeIn(found === 'found' ? value.length : 0);
  if (first > last || isBitRangeReversed()) {
    reply.integer(0);
    return;
  }
  const from = value.start + Math.floor(first / 8);
  const to = value.start + Math.floor(last / 8);
  // Count whole bytes, then subtract the bits of the first and last byte that are outside the range.
  const before = value.bytes[from] & ~(0xff >>> (first % 8));
  const after = value.bytes[to] & (0x7f >>> (last % 8));
  const all = countBits(value.view, from, to + 1);
  reply.integer(all - countInByte(before) - countInByte(after));
}

export const bitcount = bitmapCommand({
  name: 'bitcount',
  arity: -2,
  since: '2.6.0',
  summary: 'Counts the 1 bits in a string or in a range of it.',
  complexity: 'O(N), N = bytes scanned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    {
      name: 'range',
      type: 'block',
      flags: ['optional'],
      arguments: [
        { name: 'start', type: 'integer' },
        { name: 'end', type: 'integer' },
        {
          name: 'unit',
          type: 'oneof',
          since: '7.0.0',
          flags: ['optional'],
          arguments: [pureToken('BYTE'), pureToken('BIT')],
        },
      ],
    },
  ],
  run,
});
