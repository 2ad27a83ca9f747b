/** Tests GEO and GEOSHAPE fields, the types of vector elements, and documents with several vectors. */
import { expect, test } from 'vitest';
import { latin1 } from '#base/bytes.ts';
import { distanceBetween } from '#engine/geo/distance.ts';
import { IndexHarness, vectorOf } from './testing/index-harness.ts';

const vectorField = (type: string, algorithm = 'FLAT') =>
  `VECTOR ${algorithm} 6 TYPE ${type} DIM 2 DISTANCE_METRIC L2`;

test('a radius matches the same points as a scan, also across the date line and near a pole', () => {
  const harness = new IndexHarness('SCHEMA g GEO');
  const points = Array.from({ length: 400 }, (_, i) => [
    ((i * 37.7) % 360) - 180,
    ((i * 13.1) % 170) - 85,
  ]);
  for (const [i, point] of points.entries())
    harness.put(`p${i}`, { g: point.join(i % 2 === 0 ? ',' : ', ') });
  for (const [longitude, latitude, km] of [
    [179, 0, 3000],
    [0, 84, 2500],
    [-30, -40, 1500],
    [0, 0, 30_000],
  ]) {
    const near = points.flatMap(([x, y], i) =>
      distanceBetween(longitude, latitude, x, y) <= km * 1000 ? [`p${i}`] : [],
    );
    expect(near.length).toBeGreaterThan(2);
    expect(harness.keys(`@g:[${longitude} ${latitude} ${km} km]`).sort()).toEqual(near.sort());
    expect(harness.keys('*', `GEOFILTER g ${longitude} ${latitude} ${km * 1000} M`).sort()).toEqual(
      near,
    );
  }
  expect(harness.keys(`@g:[${points[7].join(' ')} 0 m]`)).toEqual(['p7']);
  expect(() => harness.keys('@g:[0 91 1 km]')).toThrow(/latitude/);
  expect(() => harness.keys('@g:[0 0 1 yd]')).toThrow(/unit/);
  harness.put('bad', { g: '0,86' });
  expect(harness.keys('*')).toHaveLength(400);
  expect(harness.index.statistics().lastError).toMatch(/longitude,latitude/);
});

const FRAME = 'POLYGON((0 0, 9 0, 9 9, 0 9, 0 0), (3 3, 6 3, 6 6, 3 6, 3 3))';
const NOTCHED = 'POLYGON((0 0, 9 0, 9 9, 5 4, 0 9, 0 0))';

test.each([
  ['POINT(1 1)', FRAME, 'INTERSECTS WITHIN'],
  ['POINT(4 4)', FRAME, 'DISJOINT'],
  ['POINT(0 4)', FRAME, 'INTERSECTS'],
  ['POINT(1 2)', 'point (1 2)', 'CONTAINS INTERSECTS WITHIN'],
  [FRAME, FRAME, 'CONTAINS INTERSECTS WITHIN'],
  [FRAME, 'POLYGON((0 0, 3 0, 3 9, 0 0))', 'CONTAINS INTERSECTS'],
  ['POLYGON((3 3, 6 3, 6 6, 3 6, 3 3))', FRAME, 'INTERSECTS'],
  ['POLYGON((1 1, 8 1, 8 8, 1 8, 1 1))', FRAME, 'INTERSECTS'],
  ['POLYGON((4 4, 5 4, 5 5, 4 4))', FRAME, 'DISJOINT'],
  ['POLYGON((0 0, 9 0, 9 9, 0 9, 0 0))', NOTCHED, 'CONTAINS INTERSECTS'],
  ['POLYGON((-1 1, 10 1, 10 2, -1 1))', NOTCHED, 'INTERSECTS'],
  [
    'POLYGON((0.1 0.1, 0.7 0.7, 0.7 0.1, 0.1 0.1))',
    'POLYGON((0 0, 3 3, 3 0, 0 0))',
    'INTERSECTS WITHIN',
  ],
])('%s and %s: %s', (stored, given, relations) => {
  const harness = new IndexHarness('SCHEMA s GEOSHAPE FLAT');
  harness.put('k', { s: stored });
  const holds = (relation: string) =>
    harness.keys(`@s:[${relation} $s]`, 'PARAMS 2 s', given).length > 0;
  expect(['CONTAINS', 'DISJOINT', 'INTERSECTS', 'WITHIN'].filter(holds).join(' ')).toBe(relations);
});

test.each([
  ['FLOAT64', (values: number[]) => Float64Array.from(values)],
  ['FLOAT16', (values: number[]) => Float16Array.from(values)],
  [
    'BFLOAT16',
    (values: number[]) =>
      Uint16Array.from(new Uint32Array(Float32Array.from(values).buffer), (bits) => bits >>> 16),
  ],
  ['INT8', (values: number[]) => Int8Array.from(values)],
  ['UINT8', (values: number[]) => Uint8Array.from(values)],
])('%s vectors in hashes and JSON have their exact distances', (type, convert) => {
  const blob = (...values: number[]) => latin1(new Uint8Array(convert(values).buffer));
  const hashes = new IndexHarness(`SCHEMA v ${vectorField(type, 'HNSW')}`);
  const json = new IndexHarness(`ON JSON SCHEMA $.v AS v ${vectorField(type)}`);
  for (const [key, v] of Object.entries({ a: [1, 2], b: [4, 6], short: [1] })) {
    hashes.put(key, { v: blob(...v) });
    json.putJson(key, { v });
  }
  for (const harness of [hashes, json]) {
    expect(harness.search('*=>[KNN 5 @v $v AS d]', 'RETURN 1 d PARAMS 2 v', blob(4, 6))).toEqual([
      2,
      'b',
      ['d', '0'],
      'a',
      ['d', '25'],
    ]);
    expect(harness.index.statistics().failures).toBe(1);
    expect(() => harness.search('*=>[KNN 5 @v $v]', 'PARAMS 2 v', vectorOf(4, 6))).toThrow(
      /query vector has 8 bytes/,
    );
  }
});

test.each(['FLAT', 'HNSW'])(
  'in %s, a document with several vectors counts once, at its nearest one',
  (algorithm) => {
    const harness = new IndexHarness(
      `ON JSON SCHEMA $.t AS t TAG $.parts[*] AS v ${vectorField('FLOAT32', algorithm)}`,
    );
    const put = (key: string, t: string, ...xs: number[]) =>
      harness.putJson(key, { t, parts: xs.map((x) => [x, 0]) });
    const nearest = (filter: string, k: number) =>
      harness
        .search(`${filter}=>[KNN ${k} @v $v AS d]`, 'RETURN 1 d PARAMS 2 v', vectorOf(0, 0))
        .flat()
        .map(String)
        .join(' ');
    put('many', 'x', ...Array.from({ length: 40 }, (_, i) => 1 + i / 40));
    put('two', 'y', 9, 3);
    put('one', 'x', 4);
    put('none', 'x');
    expect(harness.keys('@t:{x}').sort()).toEqual(['many', 'none', 'one']);
    expect(nearest('*', 2)).toBe('2 many d 1 two d 9');
    expect(nearest('@t:{x}', 9)).toBe('2 many d 1 one d 16');
    expect(harness.keys('@v:[VECTOR_RANGE 10 $v]', 'PARAMS 2 v', vectorOf(0, 0)).sort()).toEqual([
      'many',
      'two',
    ]);
    put('many', 'x', 5);
    harness.delete('one');
    put('new', 'y', 8, 2, 7);
    expect(nearest('*', 9)).toBe('3 new d 4 two d 9 many d 25');
    expect(harness.index.statistics().vectors).toBe(6);
  },
);

test('the FILTER of an index compares NUMERIC fields as numbers', () => {
  const harness = new IndexHarness('FILTER @a>@b SCHEMA a NUMERIC b NUMERIC');
  harness.put('less', { a: 9, b: 10 });
  harness.put('more', { a: 10, b: 9 });
  expect(harness.keys('*')).toEqual(['more']);
});

test('expressions and sorting read JSON numbers and Booleans as numbers', () => {
  const harness = new IndexHarness('ON JSON FILTER @shown SCHEMA $.shown AS shown TAG');
  for (const n of [9, 10, 100, 1])
    harness.putJson(`d${n}`, { n, text: String(n), isTen: n === 10, shown: n > 1, pi: Math.PI });
  const rows = (stages: string) => harness.call('FT.AGGREGATE', '*', stages).slice(1).flat();
  expect(rows('LOAD 3 $.n AS x SORTBY 1 @x')).toEqual(['x', '9', 'x', '10', 'x', '100']);
  expect(rows('LOAD 3 $.text AS x SORTBY 1 @x')).toEqual(['x', '10', 'x', '100', 'x', '9']);
  expect(rows('LOAD 3 $.isTen AS x FILTER @x')).toEqual(['x', '1']);
  expect(rows('LOAD 3 $.pi AS x LIMIT 0 1')).toEqual(['x', String(Math.PI)]);
});

test('HIGHLIGHT marks a word inside Chinese text', () => {
  const bytes = (text: string) => Buffer.from(text).toString('latin1');
  const harness = new IndexHarness('LANGUAGE_FIELD language SCHEMA body TEXT');
  harness.put('a', { body: bytes('Redis支持同步。数据可以同步'), language: 'chinese' });
  expect(harness.search(bytes('数据|redis'), 'HIGHLIGHT')[2]).toEqual([
    'body',
    bytes('<b>Redis</b>支持同步。<b>数据</b>可以同步'),
    'language',
    'chinese',
  ]);
});

test('shapes, proximity and wildcards stop at the limit on the work for one document', () => {
  const harness = new IndexHarness('SCHEMA body TEXT area GEOSHAPE FLAT');
  const zigzag = Array.from({ length: 150 }, (_, i) => `${i} 0,${1000 - i} 0`).join();
  const area = `POLYGON((${zigzag},500 9,0 0))`;
  harness.put('a', { area, body: `${'foo '.repeat(10_000)}${'a'.repeat(100_000)}` });
  for (const query of ['@area:[WITHIN $area]', '(foo foo) '.repeat(99), `w'*${'a'.repeat(999)}b'`])
    expect(() => harness.keys(query, 'SLOP 0 PARAMS 2 area', area)).toThrow(/too much work/);
  expect(harness.keys('foo foo', 'SLOP 0 INORDER')).toEqual(['a']);
});
