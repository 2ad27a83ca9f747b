import { expect, test } from 'vitest';
import { latin1, text, utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { JsonDocument } from '#storage/json/document/document.ts';
import { PageOverlay } from '#storage/json/document/pages.ts';
import { createDocument } from '#storage/json/document/splitter.ts';
import { JsonError } from '#storage/json/errors.ts';
import { Budget } from '#storage/json/limits.ts';
import { type Json, mutate, pick, randomJson } from '#storage/json/testing/random-json.ts';
import { randomPath } from '#storage/json/testing/random-path.ts';
import { parsePath } from './parser.ts';
import { matchesPattern } from './pattern.ts';
import { selectAll } from './select.ts';

function documentOf(value: Json, budget = new Budget()): JsonDocument {
  const pages = new PageOverlay();
  for (const patch of createDocument(utf8(JSON.stringify(value)), budget, Infinity))
    pages.apply(patch);
  return new JsonDocument(pages, budget);
}

function select(document: JsonDocument, path: string): string {
  const matches = selectAll(document, parsePath(latin1(utf8(path))).segments);
  return `[${matches.map((node) => text(document.text(node))).join(',')}]`;
}

const SHOP: Json = {
  most: 9,
  'a b': [0, 1, 2, 3],
  items: [
    { id: 1, price: 8.5, name: 'Tea', tags: ['hot', 'x'] },
    { id: 2, price: 12, name: "it's 42", sold: true },
    { id: 3, price: null, name: 'tea cup' },
  ],
};

const CASES: readonly [path: string, matches: Json][] = [
  ['.', [SHOP]],
  ['most', [9]],
  ['a b[-1]', [3]],
  [`['a b'][ 2, 0 ]`, [2, 0]],
  ['$["a b"].[::-2]', [3, 1]],
  ['$["a b"][2:0:-1]', [2, 1]],
  ['..id', [1, 2, 3]],
  ['$.items[?(@.price<$.most)].id', [1]],
  ['$.items[?(@.price == 12.0)].id', [2]],
  ['$.items[?(@.price==null || 10<=@.price && @.sold==true)].id', [2, 3]],
  ['$.items[?(@.sold!=true)].id', [1, 3]],
  ['$.items[?!(@.sold||@.tags)].id', [3]],
  ['$.items[?(@.tags[?(@=="x")])].id', [1]],
  [`$.items[?(@.name=='it\\'s 42')].id`, [2]],
  ['$.items[?(@.name>"j")].id', [3]],
  ['$.items[?(@.name=~"(?i)^tea")].id', [1, 3]],
  ['$.items[?(@.name=~"\\d{2}$")].id', [2]],
];

test.each(CASES)('%s selects its matches', (path, matches) => {
  expect(select(documentOf(SHOP), path)).toBe(JSON.stringify(matches));
});

test.each(['', '$a', '$.', '$...a', '$[', '$[a]', '$[::0]', '$["a]', '$[?(@.a==)]', '$[?(1)]'])(
  '%j is a syntax error',
  (path) => {
    expect(() => parsePath(path)).toThrow(/^SYNTAXERR invalid JSON path at offset/);
  },
);

test.each(seeds(2))('random paths select the same values as a simple model (seed %i)', (seed) => {
  const random = new Prng(seed);
  for (let round = 0; round < 40; round++) {
    const value = randomJson(random, pick(random, [30, 1500]));
    const document = documentOf(value);
    for (let query = 0; query < 15; query++) {
      const { path, matches } = randomPath(random, value);
      expect([path, select(document, path)]).toEqual([
        path,
        JSON.stringify(matches.map((match) => match.value)),
      ]);
    }
  }
});

test.each(seeds(2))('a mutated path gives valid JSON or a JsonError (seed %i)', (seed) => {
  const random = new Prng(seed);
  const failures: unknown[] = [];
  const alphabet = [...Array.from('$@.*[]()?!\'"\\:,-09 =<~&|{é'), '9'.repeat(400)];
  for (let round = 0; round < 2000; round++) {
    const path = mutate(random, pick(random, CASES)[0], alphabet);
    try {
      JSON.parse(select(documentOf(SHOP), path));
    } catch (error) {
      if (!(error instanceof JsonError)) failures.push([path, error]);
    }
  }
  expect(failures).toEqual([]);
});

test.each([
  `$[?${'('.repeat(50_000)}`,
  `$[?${'!'.repeat(50_000)}`,
  `$${'[?@'.repeat(10_000)}`,
  `$${'.a'.repeat(100_000)}`,
  `$${'..*'.repeat(30)}.missing`,
  `$${'[0,0]'.repeat(100)}`,
  '$..[?$..[?$..[?$..missing]]]',
  '$..[?@=~"((a{99}){99}){99}"]',
])('an excessive path reaches a limit (case %#)', (path) => {
  const nested = JSON.parse(`${'['.repeat(128)}"a"${']'.repeat(128)}`) as Json;
  expect(() => select(documentOf(nested, new Budget(2e6)), path)).toThrow(/^LIMIT /);
});

function randomPattern(random: Prng, depth: number): string {
  const term = (): string => {
    if (random.chance(0.2)) return pick(random, ['^', '$', '|', '\\b']);
    const isGroup = depth > 0 && random.chance(0.3);
    const atom = isGroup
      ? `(${randomPattern(random, depth - 1)})`
      : pick(random, ['a', 'b', '.', '[^a]', '\\w', '😀', '\\.']);
    return atom + pick(random, ['', '', '*', '+', '?', '{2}', '{1,2}', '{2,}', '+?']);
  };
  return Array.from({ length: 1 + random.below(3) }, term).join('');
}

test.each(seeds(2))('regular expressions match as in JavaScript (seed %i)', (seed) => {
  const random = new Prng(seed);
  for (let round = 0; round < 1000; round++) {
    const pattern = randomPattern(random, 2);
    const subject = Array.from({ length: random.below(6) }, () =>
      pick(random, ['a', 'b', '.', '😀']),
    ).join('');
    const matches = matchesPattern(utf8(pattern), utf8(subject), new Budget());
    // In Node 26.15, /[^a]$/u fails to match a final surrogate pair. The equivalent lookahead is correct.
    const oracle = new RegExp(pattern.replaceAll('$', '(?![^])'), 'u');
    expect([pattern, subject, matches]).toEqual([pattern, subject, oracle.test(subject)]);
  }
});

test('a negated class matches a final character outside the basic plane', () => {
  expect(matchesPattern(utf8('[^a]{2}$'), utf8('😀.😀'), new Budget())).toBe(true);
});

test('a regular expression does not backtrack', () => {
  expect(matchesPattern(utf8('(a+)+$'), utf8(`${'a'.repeat(5000)}!`), new Budget(4e6))).toBe(false);
});
