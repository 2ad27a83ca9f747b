import { expect, test } from 'vitest';
import { fromLatin1, latin1, text, utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { JsonError } from '#storage/json/errors.ts';
import { Budget } from '#storage/json/limits.ts';
import { readNumbers, readString } from '#storage/json/readers.ts';
import { mutate, randomJson } from '#storage/json/testing/random-json.ts';
import { parseJson } from './compact.ts';
import { writeIndented } from './indent.ts';
import { TextOutput } from './output.ts';

const compact = (source: string): string => text(parseJson(utf8(source), new Budget()).text);
const ALPHABET = Array.from('{}[],:"\\u0019e-+.tn \n\x01\x80\xa0\xc3\xe0\xed\xf4');

test.each(seeds(2))(
  'spelling does not affect compact text, and indenting restores it (seed %i)',
  (seed) => {
    const random = new Prng(seed);
    const layout = { indent: utf8('\t'), newline: utf8('\n'), space: utf8(' ') };
    for (let round = 0; round < 200; round++) {
      const value = randomJson(random, 40);
      const indented = JSON.stringify(value, null, '\t');
      const escaped = indented.replaceAll(
        /[\x7f-\uffff]/g,
        (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
      );
      expect(compact(escaped)).toBe(JSON.stringify(value));
      const out = new TextOutput();
      writeIndented(utf8(JSON.stringify(value)), layout, out, new Budget());
      expect(text(out.text)).toBe(indented);
    }
  },
);

/** Returns undefined for invalid UTF-8, invalid JSON and infinite numbers. */
function parseStrictly(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(
      new TextDecoder('utf-8', { fatal: true }).decode(bytes),
      (_, value: unknown) => {
        if (value === Infinity || value === -Infinity) throw new RangeError('infinite');
        return value;
      },
    );
  } catch {
    return undefined;
  }
}

test.each(seeds(2))(
  'mutated text is accepted exactly if JSON.parse accepts it (seed %i)',
  (seed) => {
    const random = new Prng(seed);
    for (let round = 0; round < 2000; round++) {
      const source = mutate(random, latin1(utf8(JSON.stringify(randomJson(random, 8)))), ALPHABET);
      let parsed: unknown;
      try {
        parsed = JSON.parse(text(parseJson(fromLatin1(source), new Budget()).text));
      } catch (error) {
        if (!(error instanceof JsonError)) throw error;
      }
      expect([source, parsed]).toEqual([source, parseStrictly(fromLatin1(source))]);
    }
  },
);

test.each([3, 30, 3000])(
  'a duplicate among %i members keeps the first position and the last value',
  (count) => {
    const random = new Prng(count);
    const members = Array.from(
      { length: count },
      (_, i) => `"m${random.below(count - 1)}":{"a":0,"b":1,"\\u0061":${i}}`,
    );
    const source = `[{${members.join(',')}},1]`;
    expect(compact(source)).toBe(JSON.stringify(JSON.parse(source)));
  },
);

test.each([
  ['"\\ud83d"', 'unpaired surrogate'],
  ['"\\ude00\\ud83d"', 'unpaired surrogate'],
  ['1e999', 'out of range'],
  ['[1,]', 'at offset 3: expected a value'],
  ['['.repeat(100_000), 'LIMIT the nesting depth'],
  [`0.${'1'.repeat(2000)}`, 'LIMIT the length of a number'],
])('the error names the fault (case %#)', (source, message) => {
  expect(() => compact(source)).toThrow(message);
});

test('the readers for indexes convert strings and vectors', () => {
  expect(readString(utf8('"é\\n\\u0001"'))).toBe('\xc3\xa9\n\x01');
  const random = new Prng(1);
  const vector = Float32Array.from(
    { length: 2000 },
    () => (random.uint32() | 0) * 10 ** (15 - random.below(40)),
  );
  const read = new Float32Array(vector.length);
  expect(readNumbers(utf8(`[${vector.join(',')}]`), read)).toBe(true);
  expect(read).toEqual(vector);
  for (const source of ['[]', '[1]', '[1,2,3]', '[1,null]', '[[1],2]', '12']) {
    expect(readNumbers(utf8(source), new Float32Array(2))).toBe(false);
  }
});
