import { describe, expect, test } from 'vitest';
import { complete } from '#base/steps.ts';
import { SAMPLE_SIZE } from './center.ts';
import { METRICS } from './options.ts';
import { VectorStore } from './store.ts';
import { Fixture } from './testing/fixture.ts';
import { testPlatform } from './testing/platform.ts';

const SHAPES: Record<string, (vector: Float32Array) => Float32Array> = {
  centered: (vector) => vector,
  offset: (vector) => vector.map((value, i) => value + 100 * (i % 7)),
  huge: (vector) => vector.map((value) => value * 1e38),
  'unequally long': (vector) => vector.map((value) => value * 2 ** vector[0]),
  'widely separated': (vector) => vector.map((value) => value + Math.sign(vector[0]) * 1000),
};

describe.each(METRICS)('%s', (metric) => {
  test.each([1, 3, 32, 33, 130])('FLAT is exact with %i dimensions', (dimensions) => {
    for (const shape of Object.values(SHAPES)) {
      const fixture = new Fixture({
        algorithm: 'FLAT',
        metric,
        dimensions,
        storesVectors: dimensions === 130,
      });
      const zero = new Float32Array(dimensions);
      fixture.transform = shape;
      fixture.set(500, zero);
      fixture.fill(200);
      for (const query of [zero, fixture.vector(), fixture.vector()]) {
        const { distances } = complete(fixture.index.nearest(query, 20, 1, fixture.scope()));
        const errors = fixture
          .ranking(query)
          .slice(0, 20)
          .map(({ distance }, i) => Math.abs(distance - distances[i]) / (1 + Math.abs(distance)));
        expect(Math.max(...errors)).toBeLessThan(1e-12);
      }
    }
  });

  test.each(Object.keys(SHAPES))('HNSW finds the neighbors of %s vectors', (shape) => {
    const fixture = new Fixture({ metric });
    fixture.transform = SHAPES[shape];
    expect(fixture.fill(1500).recall()).toBeGreaterThan(0.95);
  });

  test('codes exclude most documents although the first vectors are unlike the others', () => {
    for (const shape of [SHAPES['offset'], SHAPES['huge']]) {
      const fixture = new Fixture({ algorithm: 'FLAT', metric });
      for (let i = 0; i < SAMPLE_SIZE; i++) fixture.set(1000 + i, shape(fixture.vector()));
      const scope = fixture.fill(1000).scope();
      let reads = 0;
      const read = (doc: number): Uint8Array | null => {
        reads++;
        return scope.read(doc);
      };
      complete(fixture.index.nearest(fixture.vector(), 10, 1, { ...scope, read }));
      expect(reads).toBeLessThan(150);
    }
  });

  test('a range includes its boundary if the vectors are parallel to the center', () => {
    const fixture = new Fixture({ algorithm: 'FLAT', metric });
    const query = fixture.vector().fill(7);
    for (let doc = 0; doc < 50; doc++) fixture.set(doc, fixture.vector().fill(doc));
    for (const [doc, vector] of fixture.model) {
      const radius = fixture.index.distance(query, vector);
      expect([...complete(fixture.index.within(query, radius, 0, fixture.scope())).docs]).toContain(
        doc,
      );
    }
  });
});

test('a vector is found before it is linked, with the distance that `distance` returns', () => {
  const fixture = new Fixture().fill(1000);
  const vector = fixture.vector();
  const query = vector.map((value) => value + 0.01);
  fixture.set(7, vector);
  const { docs, distances } = complete(fixture.index.nearest(query, 1, 10, fixture.scope()));
  expect(fixture.index.unlinked).toBe(1);
  expect([...docs, ...distances]).toEqual([7, fixture.index.distance(query, vector)]);
});

test('filters and ranges of any selectivity return their documents', () => {
  const fixture = new Fixture().fill(3000);
  for (const every of [2, 10, 200]) {
    expect(
      fixture.recall([...fixture.model.keys()].filter((doc) => doc % every === 0)),
    ).toBeGreaterThan(0.97);
  }
  const query = fixture.vector();
  const ranking = fixture.ranking(query);
  expect(fixture.nearest(query, 10, [])).toEqual([]);
  expect(fixture.nearest(query, 0)).toEqual([]);
  for (const count of [0, 5, 100, 2500]) {
    const { docs } = complete(
      fixture.index.within(query, ranking[count].distance - 1e-9, 0.01, fixture.scope()),
    );
    expect([...docs]).toEqual(ranking.slice(0, count).map(({ doc }) => doc));
  }
});

test('duplicates share a node and are all found', () => {
  const fixture = new Fixture().fill(1000);
  const vector = fixture.vector();
  for (let doc = 1000; doc < 21_000; doc++) fixture.set(doc, vector);
  expect(fixture.index.unlinked).toBe(1);
  fixture.settle();
  for (const doc of [1000, 5000, 20_999]) fixture.delete(doc);
  expect(new Set(fixture.nearest(vector, 50).filter((doc) => doc > 1000)).size).toBe(50);
  expect(complete(fixture.index.within(vector, 0, 0, fixture.scope())).docs.length).toBe(19_997);
});

test.each([8, 45])(
  'replacing all vectors of %i dimensions twice keeps the recall and reuses nodes',
  (dimensions) => {
    const fixture = new Fixture({ dimensions }).fill(2000);
    for (const first of [0, 1000, 0, 1000]) {
      for (let doc = first; doc < first + 1000; doc++) {
        fixture.set(doc);
        fixture.settle();
      }
      expect(fixture.recall()).toBeGreaterThan(0.97);
    }
    expect(fixture.index.graph?.memory.lastNode).toBeLessThan(2300);
  },
);

test('deleting most vectors keeps the recall, and deleting all returns the memory', () => {
  const fixture = new Fixture().fill(4000);
  for (let doc = 700; doc < 4000; doc++) fixture.delete(doc);
  expect(fixture.recall()).toBeGreaterThan(0.97);
  fixture.settle();
  expect(fixture.recall()).toBeGreaterThan(0.97);
  for (let doc = 0; doc < 700; doc++) fixture.delete(doc);
  expect(fixture.store.memoryBytes).toBe(0);
  expect(fixture.fill(20).recall()).toBe(1);
});

test.each(['FLAT', 'HNSW'] as const)(
  'a paused %s search is unaffected by other searches and returns no document twice',
  (algorithm) => {
    const fixture = new Fixture({ algorithm, dimensions: 8192, m: 4, efConstruction: 20 }).fill(
      400,
    );
    const query = fixture.vector();
    fixture.set(400, query);
    const steps = fixture.index.nearest(query, 60, 1, fixture.scope());
    let step = steps.next();
    expect(step.done).toBe(false);
    for (; !step.done; step = steps.next()) {
      for (const doc of fixture.nearest(query, 4).slice(1)) fixture.set(doc);
      fixture.nearest(fixture.vector(), 1);
      fixture.settle();
    }
    expect(step.value.docs[0]).toBe(400);
    expect(new Set(step.value.docs).size).toBe(60);
  },
);

test('a full index refuses more vectors and still answers searches', () => {
  const fixture = new Fixture(
    {},
    new VectorStore({ ...testPlatform, maxIndexBytes: 1 << 20 }),
  ).fill(6000);
  expect(fixture.index.size).toBeLessThan(6000);
  expect(fixture.index.size).toBe(fixture.model.size);
  expect(fixture.recall()).toBeGreaterThan(0.95);
});

test.each([{ program: null }, { maxIndexBytes: 1 << 17 }])(
  'an index with %o stays empty',
  (change) => {
    const fixture = new Fixture({}, new VectorStore({ ...testPlatform, ...change })).fill(2);
    expect(fixture.nearest(fixture.vector(), 1)).toEqual([]);
  },
);
