import { expect, test } from 'vitest';
import { ByteRange } from '#base/byte-range.ts';
import { viewOf } from '#base/copy.ts';
import { ID_BYTES, PART } from '#storage/data/stream/parts.ts';
import { ChainSize } from './chain-size.ts';

const ID = new Uint8Array(ID_BYTES);
const HUGE = [0xff, 0xff, 0xff, 0xff, 0x07];

function accepts(content: number[]): boolean {
  const bytes = Uint8Array.from(content);
  const part = new ByteRange();
  part.set(bytes, viewOf(bytes), 0, bytes.length);
  return new ChainSize().addStreamPart(part);
}

test.each([
  ['an entry', [PART.entry, ...ID, 2, 1, 97, 1, 98, 1, 99, 1, 100]],
  ['the IDs', [PART.ids, ...ID, ...ID]],
  ['the group of a pending entry', [PART.pending, 2, 97, 98]],
])('every truncation of %s is refused', (_, part) => {
  expect(accepts(part)).toBe(true);
  for (let length = 1; length < part.length; length++)
    expect(accepts(part.slice(0, length))).toBe(false);
});

test('a huge count or length in an entry is refused', () => {
  expect(accepts([PART.entry, ...ID, ...HUGE, 1, 97, 1, 98])).toBe(false);
  expect(accepts([PART.entry, ...ID, 1, ...HUGE, 97, 1, 98])).toBe(false);
});
