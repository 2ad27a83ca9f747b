// Checks that indexes survive a lack of memory and return the memory of removed keys.
import { expect, test } from 'vitest';
import { latin1 } from '#base/bytes.ts';
import { IndexHarness, vectorOf } from '#engine/search/testing/index-harness.ts';

const COUNT = 1000;
const VECTOR = 'VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 EF_CONSTRUCTION 8';

function settle(harness: IndexHarness): void {
  harness.commit();
  while (harness.indexes.work() || harness.keyspace.freeSlice(1000));
}

function put(harness: IndexHarness, n: number): void {
  harness.put(`k${n}`, { t: ['a', 'b', 'c', 'd', 'e', 'f'].join(`${n},`), v: vectorOf(n, 1) });
}

/** Returns an index on a keyspace that is exactly at `maxmemory`. */
function full(): IndexHarness {
  const harness = new IndexHarness(`PREFIX 1 k SCHEMA t TAG v ${VECTOR}`);
  for (let n = 0; n < COUNT; n++) put(harness, n);
  settle(harness);
  harness.limits.residentLimitBytes = harness.keyspace.memoryBytes;
  return harness;
}

function paused(): IndexHarness {
  const harness = full();
  harness.limits.residentLimitBytes *= 0.7;
  harness.recreate();
  settle(harness);
  expect(() => harness.keys('*')).toThrow(/^OOM /);
  return harness;
}

function deleteMost(harness: IndexHarness): void {
  for (let n = COUNT / 10; n < COUNT; n++) harness.delete(`k${n}`);
}

function expireMost(harness: IndexHarness): void {
  const before = harness.keyspace.memoryBytes;
  for (let n = COUNT / 10; n < COUNT; n++) harness.setExpiry(`k${n}`, harness.keyspace.nowMs + 1);
  // The expiry heap keeps its first page.
  harness.limits.residentLimitBytes += harness.keyspace.memoryBytes - before;
  harness.keyspace.nowMs += 2;
  harness.keyspace.expireSlice(COUNT);
}

test.each([
  ['creation', 0],
  ['growth', 1],
])('a failed allocation at %s frees the index, and a later query rebuilds it', (_, chunks) => {
  const harness = new IndexHarness('SCHEMA t TAG');
  harness.arenaChunks = chunks;
  harness.recreate();
  // A long name needs a second chunk.
  harness.put('k'.repeat(60_000), { t: 'a' });
  settle(harness);
  expect(() => harness.keys('*')).toThrow(/^OOM the index could not allocate/);
  expect(harness.index.statistics().lastError).toContain('could not allocate');
  expect(harness.indexes.memoryBytes).toBe(0);
  expect([...harness.index.keys(null)].flat()).toHaveLength(1);
  harness.arenaChunks = 2;
  expect(harness.keys('*')).toHaveLength(1);
});

test('a paused index lists all its documents for deletion, and no other key', () => {
  const harness = paused();
  harness.put('other', { t: 'a' });
  harness.put('k-invalid', { v: 'short' });
  harness.set('k-string', 'a');
  for (const batch of harness.index.keys(null))
    for (const key of batch) harness.delete(latin1(key));
  expect(harness.keyspace.size).toBe(3);
});

test.each<[string, (harness: IndexHarness) => unknown]>([
  ['deleting', deleteMost],
  ['expiring', expireMost],
  ['exporting', ({ keyspace }) => keyspace.dropSlots(0, 14_000)],
  ['flushing', ({ keyspace }) => keyspace.flushAll()],
])('%s keys frees the memory of a complete or paused index', (_, remove) => {
  for (const harness of [full(), paused()]) {
    const { keyspace, limits } = harness;
    limits.residentLimitBytes = harness.indexes.memoryBytes * 0.9;
    remove(harness);
    settle(harness);
    expect(keyspace.memoryBytes).toBeLessThan(limits.residentLimitBytes);
    expect(harness.keys('*')).toHaveLength(keyspace.size);
  }
});

test('eviction removes about one document for each new one', () => {
  const harness = full();
  const { keyspace, limits } = harness;
  keyspace.eviction.rules = { policy: 'allkeys-random', samples: 1, logFactor: 1, decayMinutes: 1 };
  for (let n = COUNT; n < 2 * COUNT; n++) {
    keyspace.eviction.slice(limits.residentLimitBytes, COUNT);
    put(harness, n);
    if (n % 20 === 0) settle(harness);
  }
  expect(keyspace.size).toBeGreaterThan(COUNT * 0.9);
});

test('a query waits for a paused backfill if eviction can free memory', () => {
  const harness = paused();
  const { keyspace, limits, indexes } = harness;
  keyspace.eviction.rules = { policy: 'allkeys-random', samples: 1, logFactor: 1, decayMinutes: 1 };
  harness.betweenSteps = () => {
    keyspace.eviction.slice(limits.residentLimitBytes, 10);
    indexes.work();
  };
  expect(indexes.isBuilding).toBe(true);
  expect(harness.keys('*').length).toBeGreaterThan(COUNT / 4);
  expect(indexes.isBuilding).toBe(false);
});

test('the deleted nodes of a saved graph do not count toward maxmemory', () => {
  const harness = full();
  deleteMost(harness);
  settle(harness);
  const { memoryBytes } = harness.indexes;
  const load = harness.vectors.load();
  for (const block of harness.vectors.save()) load(block);
  harness.recreate();
  expect(harness.index.unusedBytes).toBeGreaterThan(0);
  expect(harness.indexes.memoryBytes).toBeLessThan(memoryBytes);
});

test('a sparse index is rebuilt only when other keys need its memory', () => {
  const harness = full();
  const { keyspace, limits, index } = harness;
  deleteMost(harness);
  settle(harness);
  expect(index.unusedBytes).toBeGreaterThan(limits.residentLimitBytes / 3);
  for (let n = 0; keyspace.memoryBytes < limits.residentLimitBytes; n++)
    harness.set(`s${n}`, 'x'.repeat(1000));
  const { memoryBytes } = index;
  harness.indexes.work();
  expect(index).toMatchObject({ unusedBytes: 0, memoryBytes });
  expect(harness.keys('*')).toHaveLength(COUNT / 10);
});

function uniqueWords(from: number, count: number): string {
  return Array.from({ length: count }, (_, at) => `w${from + at}`).join(' ');
}

test('writes wait for indexing once the pending documents might not fit', () => {
  const harness = new IndexHarness('SCHEMA t TEXT');
  harness.limits.residentLimitBytes = harness.keyspace.memoryBytes + 8_000_000;
  let count = 0;
  for (; harness.keyspace.memoryBytes < harness.limits.residentLimitBytes; count++) {
    harness.put(`k${count}`, { t: uniqueWords(count * 4000, 4000) });
    if (harness.indexes.isOverdrawn) settle(harness);
  }
  settle(harness);
  expect(harness.keyspace.memoryBytes).toBeLessThan(1.15 * harness.limits.residentLimitBytes);
  expect(harness.indexes.isBacklogged).toBe(false);
  expect(harness.index.statistics().documents).toBe(count);
});

test('if one transaction writes more documents than fit, indexing pauses and queries fail', () => {
  const harness = new IndexHarness('SCHEMA t TEXT');
  harness.limits.residentLimitBytes = 6_000_000;
  for (let n = 0; n < 130; n++) harness.put(`k${n}`, { t: uniqueWords(n * 4000, 4000) });
  settle(harness);
  expect(harness.keyspace.hotBytes).toBeLessThan(7_000_000);
  expect(() => harness.keys('*')).toThrow(/^OOM the index is incomplete/);
  for (let n = 5; n < 130; n++) harness.delete(`k${n}`);
  settle(harness);
  expect(harness.keys('*')).toHaveLength(5);
});
