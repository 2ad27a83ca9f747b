import { expect, test } from 'vitest';
import { ByteReader, ByteWriter, latin1, scratchLatin1 } from './bytes.ts';
import { viewOf } from './copy.ts';

test('LEB128 integers round-trip across buffer growth', () => {
  const numbers = [0, 1, 0x7f, 0x80, 0x3fff, 0x4000, 2 ** 31, 2 ** 32 + 5, Number.MAX_SAFE_INTEGER];
  const writer = new ByteWriter(1);
  for (let round = 0; round < 20; round++) for (const number of numbers) writer.leb128(number);
  const reader = new ByteReader(writer.bytes, 0, writer.length);
  for (let round = 0; round < 20; round++) {
    for (const number of numbers) expect(reader.leb128()).toBe(number);
  }
  expect(reader.left).toBe(0);
  expect(() => new ByteReader(new Uint8Array(9).fill(0x80)).leb128()).toThrow(
    'LEB128 integer is too long',
  );
});

test('a length-prefixed block of any length round-trips', () => {
  const source = Uint8Array.from({ length: 20_000 }, (_, i) => i * 7);
  const writer = new ByteWriter(1);
  const lengths = [0, 1, 127, 128, 255, 256, 16_383, 16_384];
  for (const length of lengths) writer.shortBlock(viewOf(source), 3, 3 + length);
  const reader = new ByteReader(writer.bytes, 0, writer.length);
  for (const length of lengths) {
    const at = reader.skipShortBlock();
    expect(reader.at - at).toBe(length);
    expect(writer.bytes.slice(at, at + length)).toEqual(source.slice(3, 3 + length));
  }
  expect(reader.left).toBe(0);
});

const LARGE = 9 * 1024 * 1024;

test('a writer frees a large buffer immediately when it grows or is cleared, and keeps a small one', () => {
  const writer = new ByteWriter(LARGE);
  writer.uint8(1);
  const first = writer.bytes;
  writer.reserve(LARGE);
  expect(first.buffer.detached).toBe(true);
  expect([writer.bytes[0], writer.length]).toEqual([1, 1]);
  const second = writer.bytes;
  writer.clear();
  expect(second.buffer.detached).toBe(true);
  expect(writer.bytes.length).toBeLessThan(1024);
  writer.uint32(7);
  const small = writer.bytes;
  writer.clear();
  expect(writer.bytes).toBe(small);
  writer.reserve(2048);
  expect(small.buffer.detached).toBe(false);
});

test('the scratch array starts with the bytes of the string, for any string length', () => {
  for (const string of ['\xff\0key', 'k', 'x'.repeat(256), 'y'.repeat(257)]) {
    expect(latin1(scratchLatin1(string), 0, string.length)).toBe(string);
  }
});
