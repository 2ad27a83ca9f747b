/** Implements BITPOS, which finds the first 1 or 0 bit in a string or in a range of it. */
import type { ByteRange } from '#base/byte-range.ts';
import { bitmapCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from '#engine/commands/string/find-string.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { bitRangeIn, readBitRange } from './bit-range.ts';
import { findBit } from './bits.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const bit = args.integer(2);
  if (bit !== 0 && bit !== 1) {
    reply.error(bit === undefined ? ERRORS.notInteger : ERRORS.bitArgument);
    return;
  }
  if (!readBitRange(context, 3)) return;
  const found = findString(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    // A missing key is treated as an infinite run of zeros.
    reply.integer(bit === 1 ? -1 : 0);
    return;
  }
  const { value } = keyspace;
  const { first, last, hasEnd } = bitRangeIn(value.length);
  if (first > last) {
    reply.integer(-1);
    return;
  }
  const at = positionOf(bit, value, first, last);
  // Without an explicit end, the string is treated as padded with zeros.
  reply.integer(at < 0 && bit === 0 && !hasEnd ? last + 1 : at);
}

/** Returns the offset of the first bit from `first` to `last` that equals `bit`, or -1. */
function positionOf(bit: number, value: ByteRange, first: number, last: number): number {
  let from = Math.floor(first / 8);
  const skipped = first % 8;
  if (skipped !== 0) {
    const byte = value.bytes[value.start + from];
    const wanted = (bit === 1 ? byte : byte ^ 0xff) & (0xff >>> skipped);
    if (wanted !== 0) return within(from * 8 + Math.clz32(wanted) - 24, last);
    from++;
  }
  const to = value.start + Math.floor(last / 8) + 1;
  const at = findBit(value.view, value.start + from, to, bit);
  return at < 0 ? -1 : within(from * 8 + at, last);
}

function within(at: number, last: number): number {
  return at <= last ? at : -1;
}

export const bitpos = bitmapCommand({
  name: 'bitpos',
  arity: -3,
  since: '2.8.7',
  summary: 'Returns the offset of the first 1 or 0 bit in a string.',
  complexity: 'O(N), N = bytes scanned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'bit', type: 'integer' },
    {
      name: 'range',
      type: 'block',
      flags: ['optional'],
      arguments: [
        { name: 'start', type: 'integer' },
        {
          name: 'end-unit-block',
          type: 'block',
          flags: ['optional'],
          arguments: [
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
    },
  ],
  run,
});
