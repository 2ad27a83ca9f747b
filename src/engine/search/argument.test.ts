import { expect, test } from 'vitest';
import { latin1 } from '#base/bytes.ts';
import { bytesOf, copyArgument, stringOf } from './argument.ts';

test('arguments of any length are aligned copies that later ones do not overwrite', () => {
  const source = Uint8Array.from({ length: 50_000 }, (_, at) => at * 7);
  const original = latin1(source);
  const lengths = [0, 1, 255, 256, 257, 8189, 8190, 8191, 8192, 8193, 40_000, 301];
  const copies = lengths.map((length, start) => copyArgument(source, start, start + length));
  source.fill(0);
  for (const [start, copy] of copies.entries()) {
    const expected = original.slice(start, start + lengths[start]);
    expect(stringOf(copy)).toBe(expected);
    expect(latin1(bytesOf(copy))).toBe(expected);
    expect(bytesOf(copy).byteOffset % Float32Array.BYTES_PER_ELEMENT).toBe(0);
  }
});
