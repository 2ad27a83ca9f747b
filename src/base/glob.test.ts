import { expect, test } from 'vitest';
import { fromLatin1 } from './bytes.ts';
import { globMatches } from './glob.ts';
import { Prng } from './prng.ts';

function matches(pattern: string, text: string, ignoreCase = false): boolean {
  const [p, t] = [fromLatin1(pattern), fromLatin1(text)];
  return globMatches(p, 0, p.length, t, 0, t.length, ignoreCase);
}

test.each([
  ['*', 'anything', true],
  ['*', '', false],
  ['', '', true],
  ['', 'a', false],
  ['a', '', false],
  ['a*', 'a', true],
  ['a*b*c', 'a-b-b-c', true],
  ['a*b*c', 'a-b-b-c-', false],
  ['h?llo', 'hello', true],
  ['h?llo', 'hllo', false],
  ['h*llo', 'heeeello', true],
  ['h*llo', 'hllo', true],
  ['h[ae]llo', 'hallo', true],
  ['h[ae]llo', 'hillo', false],
  ['h[^e]llo', 'hallo', true],
  ['h[^e]llo', 'hello', false],
  ['h[a-c]llo', 'hbllo', true],
  ['h[c-a]llo', 'hbllo', true],
  ['h[a-c]llo', 'hdllo', false],
  ['h[\\]]llo', 'h]llo', true],
  ['[\\]]', ']', true],
  ['[abc', 'b', true],
  ['[abc', 'd', false],
  ['[', 'x', false],
  ['[^', 'x', true],
  ['a\\*b', 'a*b', true],
  ['a\\*b', 'axb', false],
  ['\\*', 'a', false],
  ['a\\', 'a\\', true],
  ['*a*b*', 'xxaxxbxx', true],
  ['*a*b', 'xxaxxbxx', false],
  ['a**', 'a', true],
  ['**a', 'a', true],
  ['user:*:name', 'user:1:2:name', true],
  ['abc', 'ABC', false],
  ['[\xe0-\xff]', '\xf0', true],
  ['[a-\xff]', '\xf0', false],
  ['[a-\xff]', '`', true],
])('pattern %j on %j is %s', (pattern, text, expected) => {
  expect(matches(pattern, text)).toBe(expected);
});

test('case is ignored on request', () => {
  expect(matches('aB[c-d]', 'AbD')).toBe(false);
  expect(matches('aB[c-d]', 'AbD', true)).toBe(true);
});

test('a pattern of letters, ? and * matches like the equivalent regular expression', () => {
  const random = new Prng(7);
  for (let round = 0; round < 3000; round++) {
    const pattern = word(random, 'ab?*', 0, 6);
    const text = word(random, 'ab', 1, 6);
    const regex = new RegExp(`^${pattern.replaceAll('?', '.').replaceAll('*', '.*')}$`);
    expect([pattern, text, matches(pattern, text)]).toEqual([pattern, text, regex.test(text)]);
  }
});

test('a pathological pattern finishes quickly', () => {
  const text = 'a'.repeat(20_000);
  expect(matches(`${'a*'.repeat(900)}b`, text)).toBe(false);
  expect(matches(`${'a*'.repeat(5000)}b`, text)).toBe(false);
});

test('a pattern with text after more than 1000 stars does not match', () => {
  expect(matches(`${'a*'.repeat(1000)}b`, `${'a'.repeat(1000)}b`)).toBe(true);
  expect(matches(`${'a*'.repeat(1001)}b`, `${'a'.repeat(1001)}b`)).toBe(false);
  expect(matches('a*'.repeat(1001), 'a'.repeat(1001))).toBe(true);
});

function word(random: Prng, letters: string, least: number, most: number): string {
  let out = '';
  for (let left = least + random.below(most - least + 1); left > 0; left--) {
    out += letters[random.below(letters.length)];
  }
  return out;
}
