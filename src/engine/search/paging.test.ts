/** Tests results that are larger than the memory of one query: later pages, counts and many groups. */
import { expect, test } from 'vitest';
import { IndexHarness, vectorOf } from './testing/index-harness.ts';

function documents(count: number, bodyBytes: number) {
  const harness = new IndexHarness('SCHEMA n NUMERIC v VECTOR FLAT 4 DIM 1 DISTANCE_METRIC L2');
  for (let n = 0; n < count; n++)
    harness.put(`d${n}`, { n, v: vectorOf(n), body: String(n).padEnd(bodyBytes) });
  return harness;
}

test('a later page holds only its own fields', () => {
  const harness = documents(300, 4000);
  harness.limits.resultBytes = 100_000;
  const body = (n: number) => ['body', String(n).padEnd(4000)];
  expect(harness.search('*', 'SORTBY n RETURN 1 body LIMIT 250 2')).toEqual([
    300,
    'd250',
    body(250),
    'd251',
    body(251),
  ]);
  expect(
    harness.search('*=>[KNN 200 @v $v]', 'RETURN 1 body LIMIT 199 5 PARAMS 2 v', vectorOf(0)),
  ).toEqual([200, 'd199', body(199)]);
  expect(harness.search('*', 'LIMIT 300 10')).toEqual([300]);
  expect(
    harness.call('FT.AGGREGATE', '*', 'LOAD 1 body SORTBY 2 @n DESC LIMIT 250 1 APPLY @n+1 AS m'),
  ).toEqual([1, [...body(49), 'n', '49', 'm', '50']]);
});

test('a page stays full if one of its documents is deleted between the passes', () => {
  for (let deleteAt = 0, steps = Infinity; deleteAt < steps; deleteAt++) {
    const harness = documents(12, 1);
    harness.limits.stepUnits = 30;
    steps = 0;
    harness.betweenSteps = () => {
      if (steps++ === deleteAt) harness.delete('d5');
    };
    const keys = harness
      .search('*', 'SORTBY n RETURN 1 n LIMIT 4 3')
      .filter((item) => typeof item === 'string');
    expect(['d4,d5,d6', 'd4,d6,d7']).toContain(keys.join());
  }
});

test.each([
  ['FT.SEARCH', '*', 'SORTBY n RETURN 1 n'],
  ['FT.SEARCH', '*=>[KNN 10 @v $v]', 'RETURN 1 n'],
  ['FT.AGGREGATE', '*', 'SORTBY 1 @n'],
])('a page omits a document that moves away between the passes: %s %s', (command, query, order) => {
  for (let moveAt = 0, steps = Infinity; moveAt < steps; moveAt++) {
    const harness = documents(12, 1);
    harness.limits.stepUnits = 30;
    steps = 0;
    harness.betweenSteps = () => {
      if (steps++ === moveAt) harness.put('d5', { n: 99, v: vectorOf(99) });
    };
    const reply = harness.call(command, query, `${order} LIMIT 4 3 PARAMS 2 v`, vectorOf(0));
    const numbers = reply.filter((item) => Array.isArray(item)).map(([, n]) => Number(n));
    expect(['4,5,6', '4,6,7']).toContain(numbers.join());
  }
});

test.each([
  ['*', '', 20],
  ['*', 'FILTER @n<5', 5],
  ['*', 'SORTBY 1 @n', 20],
  ['*', 'SORTBY 1 @n MAX 7', 7],
  ['*', 'APPLY @n%3 AS r GROUPBY 1 @r', 3],
  ['*=>[KNN 4 @v $v]', '', 4],
])('LIMIT 0 0 counts the rows of %s %s', (query, stages, count) => {
  expect(
    documents(20, 1).call('FT.AGGREGATE', query, `${stages} LIMIT 0 0 PARAMS 2 v`, vectorOf(0)),
  ).toEqual([count]);
});

test('the top groups need about 50 bytes for each group', () => {
  const groups = 6000;
  const harness = new IndexHarness('SCHEMA tags TAG n NUMERIC');
  for (let n = 0; n < groups / 100; n++)
    harness.put(`d${n}`, {
      n,
      tags: Array.from({ length: 100 }, (_, i) => `tag-${100 * n + i}`).join(),
    });
  harness.put('extra', { n: 1, tags: 'tag-77,tag-5000' });
  harness.limits.resultBytes = 50 * groups;
  const top = 'APPLY split(@tags) AS tag GROUPBY 1 @tag REDUCE COUNT 0 AS c SORTBY 2 @c DESC MAX 3';
  expect(harness.call('FT.AGGREGATE', '*', top)).toEqual([
    3,
    ['tag', 'tag-5000', 'c', '2'],
    ['tag', 'tag-77', 'c', '2'],
    ['tag', 'tag-0', 'c', '1'],
  ]);
  harness.limits.resultBytes = 20 * groups;
  expect(() => harness.call('FT.AGGREGATE', '*', top)).toThrow(/too large/);
});

test('RANDOM_SAMPLE returns distinct rows, whichever shards hold them', () => {
  const harness = documents(50, 1);
  const sample = () =>
    (
      harness.call(
        'FT.AGGREGATE',
        '*',
        'GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n 5 AS s',
      )[1] as string[][]
    )[1];
  const split = sample();
  harness.shards = [null];
  expect(sample()).toEqual(split);
  expect(new Set(split).size).toBe(5);
});

test('the grouped values break ties, even if an APPLY replaces them', () => {
  const harness = documents(20, 1);
  const top = (stage: string) =>
    harness
      .call('FT.AGGREGATE', '*', `GROUPBY 1 @n REDUCE COUNT 0 AS c ${stage} SORTBY 1 @c MAX 2`)
      .slice(1);
  const rows = (...numbers: string[]) => numbers.map((n) => ['n', n, 'c', '1']);
  expect(top('')).toEqual(rows('0', '1'));
  expect(top('APPLY 50-@n AS n')).toEqual(rows('50', '49'));
});
