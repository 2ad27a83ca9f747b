import { expect, test } from 'vitest';
import { halfSipHash } from './half-sip-hash.ts';

/** A slow, independent implementation of HalfSipHash with c and d rounds, which follows the paper. */
function reference(bytes: number[], keys: [number, number], c: number, d: number): number {
  const v = new Uint32Array([keys[0], keys[1], 0x6c796765 ^ keys[0], 0x74656462 ^ keys[1]]);
  const rotate = (i: number, by: number): void => {
    v[i] = (v[i] << by) | (v[i] >>> (32 - by));
  };
  const round = (): void => {
    v[0] += v[1];
    rotate(1, 5);
    v[1] ^= v[0];
    rotate(0, 16);
    v[2] += v[3];
    rotate(3, 8);
    v[3] ^= v[2];
    v[0] += v[3];
    rotate(3, 7);
    v[3] ^= v[0];
    v[2] += v[1];
    rotate(1, 13);
    v[1] ^= v[2];
    rotate(2, 16);
  };
  const padded = [...bytes];
  while (padded.length % 4 !== 3) padded.push(0);
  padded.push(bytes.length & 0xff);
  for (let at = 0; at < padded.length; at += 4) {
    const word = new DataView(new Uint8Array(padded.slice(at, at + 4)).buffer).getUint32(0, true);
    v[3] ^= word;
    for (let i = 0; i < c; i++) round();
    v[0] ^= word;
  }
  v[2] ^= 0xff;
  for (let i = 0; i < d; i++) round();
  return v[1] ^ v[3];
}

test('matches HalfSipHash-1-3 for every length, at an unaligned offset', () => {
  // The first two HalfSipHash-2-4 vectors of the reference code (key 00..07) validate the test's model.
  expect(reference([], [0x03020100, 0x07060504], 2, 4)).toBe(0x5b9f35a9 | 0);
  expect(reference([0], [0x03020100, 0x07060504], 2, 4)).toBe(0xb85a4727 | 0);
  const bytes = Uint8Array.from({ length: 300 }, (_, i) => (i * 37) & 0xff);
  for (let length = 0; length <= 270; length++) {
    const got = halfSipHash(bytes, 7, 7 + length, 0x12345678, 0x9abcdef0);
    const expected = reference([...bytes.subarray(7, 7 + length)], [0x12345678, 0x9abcdef0], 1, 3);
    expect(got).toBe(expected);
  }
});
