// Checks that indexes follow every source of change, and how they account for memory.
import { expect, test } from 'vitest';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { IndexHarness, vectorOf } from '#engine/search/testing/index-harness.ts';

const SCHEMA = 'SCHEMA n NUMERIC t TEXT v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2';

function filled(count: number): IndexHarness {
  const harness = new IndexHarness(SCHEMA);
  for (let n = 0; n < count; n++) harness.put(`k${n}`, { n, t: `word w${n}` });
  harness.commit();
  while (harness.indexes.work());
  return harness;
}

function effectsOfHash(key: string): Uint8Array {
  const source = new Driver('primary');
  source.hashSet(key, 'n', '7');
  return source.takeEffects();
}

test('a replica indexes applied effects under its prefixes until it is cleared', () => {
  const harness = new IndexHarness(`PREFIX 2 a: b: ${SCHEMA}`, 'replica');
  expect(harness.keys('*')).toEqual([]);
  for (const effects of ['a:1', 'b:', 'c:1', 'a'].map(effectsOfHash))
    harness.keyspace.apply(effects, 0, effects.length);
  expect(harness.keys('@n==7')).toEqual(['a:1', 'b:']);
  harness.keyspace.clear();
  expect(harness.keys('*')).toEqual([]);
});

test('an import scans only its slots, and an export removes them', () => {
  const harness = filled(3);
  const effects = effectsOfHash('new');
  const slot = slotOfKey(fromLatin1('new'), 0, 3);
  harness.keyspace.staged.apply(effects, 0, effects.length);
  expect(harness.keys('@n==7')).toEqual([]);
  harness.keyspace.staged.adopt(slot, slot);
  expect(harness.keys('@n==7')).toEqual(['new']);
  expect(harness.index.statistics()).toMatchObject({ documents: 4, backfillTotal: 1 });
  harness.keyspace.dropSlots(slot, slot);
  expect(harness.keys('*')).toEqual(['k0', 'k1', 'k2']);
});

test('an index follows SWAPDB, FLUSHDB and their undo', () => {
  const harness = filled(1);
  harness.put(`${latin1(prefixOf(3))}other`, { n: 1 });
  const batch = harness.commit();
  expect(harness.keys('*')).toEqual(['k0']);
  harness.keyspace.databaseMap.swap(0, 3);
  expect(harness.search('*', 'INKEYS 1 other')).toEqual([1, 'other', ['n', '1']]);
  harness.keyspace.flush(3);
  expect(harness.keys('*')).toEqual([]);
  harness.keyspace.undo(batch);
  expect(harness.keys('*')).toEqual(['k0']);
});

test('a rollback restores a document that a string replaced', () => {
  const harness = filled(1);
  const savepoint = harness.keyspace.newSavepoint();
  savepoint.set();
  harness.set('k0', 'string');
  expect(harness.keys('*')).toEqual([]);
  savepoint.rollBack();
  expect(harness.keys('w0')).toEqual(['k0']);
});

test('a query hides an expired key without side effects', () => {
  const harness = filled(2);
  const { keyspace } = harness;
  harness.setExpiry('k0', keyspace.nowMs++);
  keyspace.beginCommand();
  expect(harness.search('*', 'RETURN 1 n')).toEqual([1, 'k1', ['n', '1']]);
  expect([keyspace.size, keyspace.awaitedBatch, keyspace.statistics.hits]).toEqual([2, 0, 0]);
});

test.each([
  ['not a number', { n: '1x' }],
  ['has 4 bytes, expected 8', { v: vectorOf(1) }],
  ['NaN', { v: vectorOf(1, Number.NaN) }],
])('an indexing failure omits the document: %s', (message, fields) => {
  const harness = filled(1);
  harness.put('k0', fields);
  expect(harness.keys('*')).toEqual([]);
  expect(harness.index.statistics()).toMatchObject({ failures: 1, lastErrorKey: 'k0', records: 0 });
  expect(harness.index.statistics().lastError).toContain(message);
});

test('large documents are found by each field, also if they are older than the index', () => {
  const harness = filled(0);
  harness.put('long', { n: 1, t: `${'agreement '.repeat(100_000)}signed` });
  harness.put('wordy', { n: 1, t: `${'w '.repeat(130_000)}signed` });
  harness.put('one-word', { n: 1, t: `${'x'.repeat(1_000_000)} signed` });
  for (const query of ['@n==1', 'signed', 'sign*']) {
    expect(harness.keys(query).toSorted()).toEqual(['long', 'one-word', 'wordy']);
    harness.recreate();
  }
});

test.each([
  ['exceed 1048576 bytes', 'x'.repeat(3_000_000)],
  ['more than 131072 terms', 'x '.repeat(300_000)],
])('only queries that depend on a value beyond the limits fail: %s', (message, t) => {
  const harness = filled(3);
  harness.put('k0', { t });
  expect(harness.keys('@n==0')).toEqual(['k0']);
  expect(harness.keys('@n==1 word')).toEqual(['k1']);
  expect(harness.index.statistics().lastError).toContain(message);
  for (const query of ['word', '-word', 'absent', 'wo*', '@n==1 | absent'])
    expect(() => harness.keys(query)).toThrow(/^ERR .* field .t. of key .k0., which is too large/);
  harness.put('k0', { t: 'word' });
  expect(harness.keys('word')).toEqual(['k0', 'k1', 'k2']);
});

test('a query fails if a matching document is too large for the FILTER of the index', () => {
  const harness = new IndexHarness(`FILTER @t!="" ${SCHEMA}`);
  harness.put('large', { n: 1, t: 'x'.repeat(300_000) });
  harness.put('small', { n: 2, t: 'x' });
  expect(harness.keys('@n==2')).toEqual(['small']);
  expect(() => harness.keys('*')).toThrow(/FILTER of key .large./);
});

test('queries fail while a document has a name that is too long to index', () => {
  const harness = filled(1);
  const name = 'k'.repeat(70_000);
  const slot = slotOfKey(fromLatin1(name), 0, name.length);
  for (const remove of [() => harness.delete(name), () => harness.keyspace.dropSlots(slot, slot)]) {
    harness.put(name, { n: 1 });
    expect(() => harness.keys('*')).toThrow(/^ERR the index lacks 1 documents/);
    remove();
    expect(harness.keys('*')).toEqual(['k0']);
  }
});

test('a shape with too many vertices fails only the queries on its field', () => {
  const harness = new IndexHarness('SCHEMA n NUMERIC g GEOSHAPE FLAT');
  const ring = Array.from({ length: 5000 }, (_, i) => `${i} ${i % 2}`).join(',');
  harness.put('border', { n: 1, g: `POLYGON((${ring},0 0))` });
  expect(harness.keys('@n==1')).toEqual(['border']);
  const parameters = 'PARAMS 2 p POLYGON((0\t0,9\t0,9\t9,0\t0))';
  expect(() => harness.search('@g:[INTERSECTS $p]', parameters)).toThrow(/key .border./);
});

test('deleted keys count as free at once, and leave no index memory behind', () => {
  const harness = filled(2000);
  const { indexes, keyspace } = harness;
  const fullBytes = indexes.memoryBytes;
  for (const batch of harness.index.keys(null))
    for (const key of batch) harness.delete(latin1(key));
  expect(indexes.memoryBytes).toBeLessThan(fullBytes / 10);
  harness.commit();
  while (indexes.work() || keyspace.freeSlice(1000));
  expect(indexes.memoryBytes).toBe(filled(0).indexes.memoryBytes);
  const withoutIndex = keyspace.memoryBytes - indexes.memoryBytes;
  indexes.define([]);
  expect(keyspace.memoryBytes).toBe(withoutIndex);
});

test('a backfill pauses at maxmemory and resumes when the limit rises', () => {
  const harness = filled(2000);
  harness.recreate();
  harness.limits.residentLimitBytes = harness.keyspace.memoryBytes + 50_000;
  while (harness.indexes.work());
  expect(harness.index.statistics().documents).toBeLessThan(1000);
  expect(() => harness.keys('*')).toThrow(/^OOM /);
  harness.limits.residentLimitBytes = 0;
  expect(harness.search('word', 'COUNT')).toEqual([2000]);
});

test('a backlog throttles only the keys of its index', () => {
  const harness = new IndexHarness(`PREFIX 1 k ${SCHEMA}`);
  for (let n = 0; n < 5000; n++) harness.put(`k${n}`, { n });
  expect(['k', 'x'].map((key) => harness.indexes.throttles(fromLatin1(key), 0, 1))).toEqual([
    true,
    false,
  ]);
  while (harness.indexes.work());
  expect(harness.indexes.isBacklogged).toBe(false);
});

test('a running query restarts after a flush and fails after a drop', () => {
  const flushed = filled(3000);
  flushed.betweenSteps = () => flushed.keyspace.flushAll();
  expect(flushed.keys('*')).toEqual([]);
  const dropped = filled(3000);
  dropped.betweenSteps = () => dropped.indexes.define([]);
  expect(() => dropped.keys('*')).toThrow('dropped during the query');
});
