// Checks the meaning of queries and options, the shapes of replies, and the handling of malformed input.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { latin1, utf8 } from '#base/bytes.ts';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { SearchError } from './errors.ts';
import { explain } from './explain.ts';
import { IndexHarness, vectorOf } from './testing/index-harness.ts';

const VECTOR = 'VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2';
const PARAMS = ['PARAMS', '6', 'q', vectorOf(0, 0), 'two', '2', 'tag', 'New York'];

function example(): IndexHarness {
  const harness = new IndexHarness(
    `SCHEMA t TEXT SORTABLE u TEXT NOSTEM g TAG INDEXEMPTY n NUMERIC v ${VECTOR}`,
  );
  harness.put('a', { t: 'Running in the park', g: 'New York, a-b', n: 1, v: vectorOf(3, 0) });
  harness.put('b', { t: 'park runs, park', u: 'dogs', g: 'x', n: 2, v: vectorOf(2, 0) });
  harness.put('c', { t: latin1(utf8('VoilÀ')), g: 'x', n: 6, v: vectorOf(1, 0) });
  harness.put('d', { g: '', extra: 'e' });
  return harness;
}

const shared = example();

test.each([
  ['run', '', 'ab'],
  ['running', 'VERBATIM', 'a'],
  ['dog', '', ''],
  ['park', '', 'ba'],
  ['the', '', ''],
  ['"running in the park"', '', 'a'],
  ['"park running"', '', ''],
  ["(@t:'park running')", '', 'ba'],
  ['@t|u:(dogs park)', '', 'b'],
  ['park', 'INFIELDS 1 u', ''],
  ['%perk% -%%dig%%', '', 'a'],
  [latin1(utf8('voilà')), '', 'c'],
  ['park dogs | @n:[6]', '', 'bc'],
  ['(dogs)=>{$weight: 0.01} | "running"', '', 'ab'],
  ['@g:{ new york }', '', 'a'],
  ['@g:{$tag} @g:{a\\-b} @g:{"a-b"} @g:{ne*}', '', 'a'],
  ['@g:{1|2|3|4|5|6|7|8|""}', '', 'd'],
  ['@n:[-inf ($two]', '', 'a'],
  ['@n!=$two', '', 'acd'],
  ['*', 'FILTER n (1 +inf INKEYS 3 a b z', 'b'],
  ['*', 'SORTBY n DESC', 'cbad'],
  ['*', 'SORTBY t LIMIT 1 2', 'ac'],
  ['(*)=>[KNN $two @v $q EF_RUNTIME 20]', '', 'cb'],
  ['*=>[KNN 2 @v $q]', 'SORTBY n', 'bc'],
  ['*=>[KNN 0 @v $q]', '', ''],
  ['(park)=>[KNN 1 @v $q]=>{$YIELD_DISTANCE_AS: d}', 'SORTBY d', 'b'],
  ['(@v:[VECTOR_RANGE 4 $q] @g:{x})=>{$yield_distance_as: d; $epsilon: 0.1}', 'SORTBY d', 'cb'],
])('FT.SEARCH %s %s', (query, options, keys) => {
  expect(shared.keys(query, options, ...PARAMS).join('')).toBe(keys);
});

test.each([
  ['Unknown field', '@z:x', ''],
  ['expected a TAG field', '@t:{x}', ''],
  ['INDEXMISSING', 'ismissing(@g)', ''],
  ['No such parameter', '$z', ''],
  ['needs 8', '*=>[KNN 1 @v $two]', ''],
  ['levels of nesting', '('.repeat(10_000), ''],
  ['more than 8192 terms', 'x '.repeat(10_000), ''],
  ['unsupported argument', '*', 'EXPLAINSCORE'],
  ['not loaded nor in schema', '*', 'SORTBY extra'],
])('FT.SEARCH reports: %s', (message, query, options) => {
  expect(() => shared.search(query, options, ...PARAMS)).toThrow(message);
});

test('a reply is a map only for RESP3 in the Redis dialect', () => {
  const harness = example();
  const search = () =>
    harness.search('*=>[KNN 1 @v $q AS d]', 'WITHSCORES RETURN 5 d n AS m z', ...PARAMS);
  const array = [1, 'c', '0', ['d', '1', 'm', '6']];
  expect(search()).toEqual(array);
  harness.protocol = 3;
  const results = [{ id: 'c', score: 0, extra_attributes: { d: '1', m: '6' }, values: [] }];
  expect(search()).toEqual({
    attributes: [],
    format: 'STRING',
    results,
    total_results: 1,
    warning: [],
  });
  harness.dialect = 'valkey';
  expect(search()).toEqual(array);
});

test('the score is BM25', () => {
  const score = (Math.log(1 + 2.5 / 2.5) * 2 * 2.2) / (2 + 1.2 * (0.25 + (0.75 * 3) / 1.5));
  expect(Number(shared.search('park', 'WITHSCORES')[2])).toBeCloseTo(score, 9);
});

test('JSON fields hold scalars or arrays, and RETURN takes paths', () => {
  const harness = new IndexHarness(
    `ON JSON SCHEMA $.t AS t TEXT $.g[*] AS g TAG $.n AS n NUMERIC $.v AS v ${VECTOR}`,
  );
  const a = {
    t: ['one two', 'three'],
    g: ['x,y', true, null],
    n: [1, 9],
    v: [1, 2],
    o: { s: 'a"b' },
  };
  harness.putJson('a', a);
  harness.putJson('b', { n: null, padding: 'x'.repeat(5_000_000) });
  harness.putJson('c', { n: 'text' });
  expect(harness.keys('-"two three"')).toEqual(['a', 'b']);
  expect(harness.search('three @g:{true} @g:{x\\,y} @n>8')).toEqual([
    1,
    'a',
    ['$', JSON.stringify(a)],
  ]);
  expect(harness.search('*=>[KNN 5 @v $q AS d]', 'RETURN 4 d v $.o.s z', ...PARAMS)).toEqual([
    1,
    'a',
    ['d', '5', 'v', '[1,2]', '$.o.s', 'a"b'],
  ]);
  harness.limits.resultBytes = 10_000;
  expect(() => harness.search('*')).toThrow(SearchError);
});

test.each([
  ['@g:{""}', 'LOAD *', ['g,,extra,e']],
  [
    '*',
    'LOAD 1 @__key FILTER @n>1 APPLY @n/4 AS q SORTBY 2 @q DESC',
    ['__key,c,n,6,q,1.5', '__key,b,n,2,q,0.5'],
  ],
  ['*', 'SORTBY 1 @n MAX 3 LIMIT 1 9 FILTER @n<5', ['n,2']],
  ['*', 'GROUPBY 1 @g REDUCE COUNT 0 AS c SORTBY 2 @c DESC MAX 1', ['g,x,c,2']],
  [
    '*',
    'GROUPBY 0 REDUCE AVG 1 n AS a REDUCE STDDEV 1 n AS s REDUCE MAX 1 @n',
    ['a,3,s,2.64575131106,__generated_aliasmaxn,6'],
  ],
  ['*', 'GROUPBY 0 REDUCE COUNT_DISTINCT 1 g AS c REDUCE TOLIST 1 n AS l', ['c,3,l,1,2,6']],
  [
    '*',
    'GROUPBY 0 REDUCE QUANTILE 2 n 0.5 AS q REDUCE FIRST_VALUE 4 g BY n DESC AS f',
    ['q,2,f,x'],
  ],
  ['@n==1', 'APPLY split(@g) AS p GROUPBY 1 @p', ['p,New York', 'p,a-b']],
  ['*=>[KNN 2 @v $q AS d]', 'GROUPBY 0 REDUCE SUM 1 d AS s', ['s,5']],
  [
    '@v:[VECTOR_RANGE 5 $q]=>{$yield_distance_as: d}',
    'GROUPBY 1 @g REDUCE MIN 1 d AS m',
    ['g,x,m,1'],
  ],
  ['(~dogs)=>[KNN 3 @v $q AS d]', 'ADDSCORES FILTER @__score>0 GROUPBY 1 @d', ['d,4']],
])('FT.AGGREGATE %s %s', (query, stages, rows) => {
  expect(
    shared
      .call('FT.AGGREGATE', query, stages, ...PARAMS)
      .slice(1)
      .map(String),
  ).toEqual(rows);
});

test('groups, rows and computed values are bounded', () => {
  const harness = example();
  expect(() => harness.call('FT.AGGREGATE', '*', 'APPLY concat(@t,@t) AS t '.repeat(40))).toThrow(
    'for one row',
  );
  harness.limits.resultBytes = 200;
  expect(() => harness.call('FT.AGGREGATE', '*', 'GROUPBY 1 @t')).toThrow('too large');
  expect(() => harness.search('*')).toThrow('too large');
});

test('FT.TAGVALS fails instead of omitting a field that is too large to index', () => {
  const harness = new IndexHarness('SCHEMA g TAG');
  harness.put('large', { g: 'tag,'.repeat(300_000) });
  expect(() => harness.call('FT.TAGVALS', 'g')).toThrow(/of key .large., which is too large/);
});

test('FT.TAGVALS, FT.PROFILE and FT.EXPLAIN', () => {
  expect(shared.call('FT.TAGVALS', 'g')).toEqual(['', 'a-b', 'new york', 'x']);
  const profile = [
    ['Total profile time', '1'],
    ['Parsing time', '0'],
    ['Pipeline creation time', '0'],
    ['Iterators profile', ['Counter', 1]],
    ['Shards', expect.any(Array)],
  ];
  expect(shared.call('FT.PROFILE', 'SEARCH', 'QUERY dogs NOCONTENT')).toEqual([[1, 'b'], profile]);
  expect(explain(['FT.EXPLAIN', 'index', '@t:runs @n>1'], shared.schema)).toEqual([
    'INTERSECT {',
    '  @t:+run',
    '  NUMERIC {1 < @n <= inf}',
    '}',
  ]);
});

test('any sequence of tokens is a query or a search error', async () => {
  const tokens = `( ) [ ] { } | - ~ * % " ' \\ , => @t: @g:{ @n:[ @n> @v: $q $two 1 park the \xff =>{$weight: [KNN @v [VECTOR_RANGE`;
  const property = fc.property(fc.array(fc.constantFrom(' ', ...tokens.split(' '))), (parts) => {
    try {
      shared.search(parts.join(''), 'WITHSCORES', ...PARAMS);
      return true;
    } catch (error) {
      return error instanceof SearchError;
    }
  });
  await fc.assert(property, { seed: SEED, numRuns: scaled(5000) });
});

test('any escaped tag finds its document', async () => {
  const harness = new IndexHarness('ON JSON SCHEMA $.g AS g TAG');
  await fc.assert(
    fc.property(fc.oneof(fc.string(), fc.string({ unit: 'grapheme' })), (text) => {
      harness.putJson('k', { g: `x${text}` });
      expect(harness.keys(`@g:{x${latin1(utf8(text)).replace(/\W/g, '\\$&')}}`)).toEqual(['k']);
    }),
    { seed: SEED, numRuns: scaled(100) },
  );
});
