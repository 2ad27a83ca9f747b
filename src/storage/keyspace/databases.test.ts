import { expect, test } from 'vitest';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { prefixOf, tableOf } from './databases.ts';
import { Driver } from './testing/driver.ts';

/** Returns the stored name of a key in a physical database. */
const named = (physicalDb: number, key: string): string => latin1(prefixOf(physicalDb)) + key;

function namesIn({ keyspace }: Driver, physicalDb: number): string[] {
  const names: string[] = [];
  keyspace.forEachKey(physicalDb, (bytes, start, end) => {
    names.push(latin1(bytes, start, end));
  });
  return names.toSorted();
}

function filled(): Driver {
  const driver = new Driver('primary');
  for (const key of ['a', 'b', 'c', '{a}d']) driver.set(key, 'in 0');
  for (const key of ['a', '', '{a}']) driver.set(named(3, key), 'in 3', 1_500_000);
  driver.set(named(15, 'a'), 'in 15');
  return driver;
}

test('each database has its own keys, key counts and expiry times', () => {
  const driver = filled();
  const { keyspace } = driver;
  expect([0, 3, 15].map((physicalDb) => namesIn(driver, physicalDb))).toEqual([
    ['a', 'b', 'c', '{a}d'],
    ['', 'a', '{a}'],
    ['a'],
  ]);
  expect([0, 1, 3, 15].map((physicalDb) => keyspace.sizeOf(physicalDb))).toEqual([4, 0, 3, 1]);
  driver.set('b', 'in 0', 1_100_000);
  expect(keyspace.databases()).toEqual([
    { number: 0, keys: 4, withExpiry: 1, averageTtlMs: 100_000 },
    { number: 3, keys: 3, withExpiry: 3, averageTtlMs: 500_000 },
    { number: 15, keys: 1, withExpiry: 0, averageTtlMs: 0 },
  ]);
  expect(latin1(keyspace.randomKey(15) ?? fromLatin1('none'))).toBe('a');
  expect(keyspace.randomKey(1)).toBe(null);
  expect(driver.get(named(15, 'a'))).toBe('in 15');
});

test('a scan with a foreign or invalid cursor returns no key twice', () => {
  const { keyspace } = filled();
  for (const cursor of [0, 7, 2 ** 40, 2 ** 47]) {
    const seen: string[] = [];
    const visit = (bytes: Uint8Array, start: number, end: number): void => {
      seen.push(latin1(bytes, start, end));
    };
    for (let next = keyspace.scan(3, cursor, 1, visit); next !== 0;) {
      next = keyspace.scan(3, next, 1, visit);
    }
    expect(seen.length).toBe(cursor < 2 ** 47 ? 3 : 0);
  }
});

test('W6: flushing one database leaves the others intact, is replicated and can be undone', () => {
  for (const [physicalDb, left] of [
    [0, [0, 3, 1]],
    [3, [4, 0, 1]],
    [15, [4, 3, 0]],
  ] as const) {
    const driver = filled();
    const replica = new Driver('replica');
    const { keyspace } = driver;
    const sizes = (of = keyspace): number[] => [0, 3, 15].map((one) => of.sizeOf(one));
    keyspace.openBatch = 2;
    const digest = keyspace.digest();
    keyspace.flush(physicalDb);
    expect(sizes()).toEqual(left);
    const effects = driver.takeEffects();
    replica.keyspace.apply(effects, 0, effects.length);
    expect(sizes(replica.keyspace)).toEqual(left);
    expect(replica.keyspace.digest()).toBe(keyspace.digest());
    driver.set(named(3, 'a'), 'new');
    expect(keyspace.undo(1)).toBe(true);
    expect([sizes(), keyspace.digest()]).toEqual([[4, 3, 1], digest]);
  }
});

test('W2: only reads of the flushed database wait for the flush to commit', () => {
  const driver = filled();
  driver.keyspace.openBatch = 2;
  driver.keyspace.committed(1);
  driver.keyspace.flush(3);
  expect([driver.awaitedBatchOf(named(3, 'a')), driver.awaitedBatchOf(named(3, 'x'))]).toEqual([
    2, 2,
  ]);
  expect([driver.awaitedBatchOf('a'), driver.awaitedBatchOf(named(15, 'a'))]).toEqual([0, 0]);
});

test('W6: undoing a flush restores the expiry of keys that became due in the meantime', () => {
  const driver = filled();
  const { keyspace } = driver;
  keyspace.openBatch = 2;
  keyspace.flush(3);
  keyspace.nowMs = 1_500_001;
  expect(keyspace.expireSlice(100)).toBe(0);
  expect(keyspace.undo(1)).toBe(true);
  expect([keyspace.sizeOf(3), driver.get(named(3, 'a'))]).toEqual([3, null]);
  expect(keyspace.expireSlice(100)).toBe(2);
});

test('a database swap survives FLUSHALL and can be undone', () => {
  const driver = filled();
  const replica = new Driver('replica');
  const { keyspace } = driver;
  const { databaseMap } = keyspace;
  expect([0, 3, 15].map((database) => databaseMap.physicalDbOf(database))).toEqual([0, 3, 15]);
  keyspace.openBatch = 2;
  keyspace.committed(1);
  databaseMap.swap(0, 3);
  databaseMap.swap(3, 15);
  expect([0, 3, 15, 7].map((database) => databaseMap.physicalDbOf(database))).toEqual([
    3, 15, 0, 7,
  ]);
  expect([3, 15, 0, 7].map((physicalDb) => databaseMap.logicalDbOf(physicalDb))).toEqual([
    0, 3, 15, 7,
  ]);
  expect([keyspace.size, keyspace.sizeOf(0)]).toEqual([8, 4]);
  keyspace.beginCommand();
  expect([databaseMap.physicalDbOf(7), keyspace.awaitedBatch]).toEqual([7, 2]);
  keyspace.flushAll();
  const effects = driver.takeEffects();
  replica.keyspace.apply(effects, 0, effects.length);
  for (const one of [keyspace, replica.keyspace]) {
    expect([one.size, one.databaseMap.physicalDbOf(0), one.databaseMap.physicalDbOf(3)]).toEqual([
      0, 3, 15,
    ]);
  }
  expect(keyspace.undo(1)).toBe(true);
  expect([databaseMap.isStored, databaseMap.physicalDbOf(0), keyspace.size]).toEqual([false, 0, 8]);
});

test('the database map is not evicted and raises no keyspace event', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const raised: string[] = [];
  keyspace.events.listener = (event) => raised.push(event);
  keyspace.events.flags = 0xffff;
  keyspace.databaseMap.swap(1, 2);
  driver.set(named(1, 'k'), 'v');
  expect(raised).toEqual(['new']);
  keyspace.eviction.rules = { policy: 'allkeys-lru', samples: 5, logFactor: 10, decayMinutes: 1 };
  expect(keyspace.evictSlice(0, 10)).toBe(false);
  expect([keyspace.size, keyspace.databaseMap.physicalDbOf(1)]).toEqual([0, 2]);
});

test('the table of a key depends only on its name', () => {
  const table = (key: string): number => tableOf(fromLatin1(key), 0, key.length);
  expect(table(named(5, '{a}'))).toBe(16384 + 5);
  // No database uses this name, and clients may not use it.
  expect(table(named(0x75, ''))).toBe(16384 + 5);
  expect(
    [table(named(5, '').slice(0, -1)), table('\xff'), table('')].every((one) => one < 16384),
  ).toBe(true);
});
