import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { escapeBytes, hexDump, unescapeBytes, unescapePattern } from './escapes.ts';

test('escaped text preserves every byte and has no control or format character', async () => {
  const character = fc.nat(0x1ffff).map((point) => String.fromCodePoint(point));
  const inputs = fc.oneof(
    fc.uint8Array(),
    fc.array(character).map((all) => utf8(all.join(''))),
  );
  await fc.assert(
    fc.property(inputs, (bytes) => {
      expect(unescapeBytes(escapeBytes(bytes))).toEqual(bytes);
      expect(escapeBytes(bytes)).not.toMatch(/\p{C}/u);
    }),
    { seed: SEED, numRuns: scaled(100) },
  );
});

test.each([
  ['Grüße 世界', 'Grüße 世界'],
  ['a\u202eb', String.raw`a\xe2\x80\xaeb`],
  ['\ufeff\0\n', String.raw`\xef\xbb\xbf\x00\n`],
  [String.raw`\x41`, String.raw`\\x41`],
])('escapes only backslashes and invisible characters (%#)', (input, escaped) => {
  expect(escapeBytes(utf8(input))).toBe(escaped);
});

test('an escaped byte in a pattern is not a wildcard', () => {
  expect(unescapePattern(String.raw`\x2a\?\\*`)).toEqual(utf8(String.raw`\*\?\\*`));
});

test('a hex dump continues at the offset of its page', () => {
  expect(hexDump(utf8('a\n'), 32)).toMatch(/^00000020 {2}61 0a +a\.$/);
});
