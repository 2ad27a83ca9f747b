import { expect, test } from 'vitest';
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';

const LAST = SLOT_COUNT - 1;

function slotOf(key: string): number {
  return slotOfKey(fromLatin1(key), 0, key.length);
}

/** Fills another shard and stages its keys on each of the targets. */
function stageKeys(fill: (source: Driver) => void, ...targets: readonly Driver[]): void {
  const source = new Driver('primary', [5, 6]);
  fill(source);
  const out = new ByteWriter();
  source.keyspace.copySlots(0, LAST, out).step(Infinity);
  for (const { keyspace } of targets) keyspace.staged.apply(out.bytes, 0, out.length);
}

function applyTo(replica: Driver, effects: Uint8Array): void {
  replica.keyspace.apply(effects, 0, effects.length);
}

test('staged keys are invisible until the import completes', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  driver.set('own', '1');
  const before = [keyspace.digest(), keyspace.size, keyspace.expiringCount];
  stageKeys((source) => {
    source.set('a', '1', 999_000);
    source.set('b', '2');
    source.hashSetUntil('h', 'f', 999_000, 'v');
  }, driver);
  expect([keyspace.digest(), keyspace.size, keyspace.expiringCount]).toEqual(before);
  expect([driver.find('a'), driver.awaitedBatchOf('b')]).toEqual([null, 0]);
  expect(keyspace.expireSlice(100)).toBe(0);
  expect([keyspace.staged.size, keyspace.staged.count(slotOf('a'), slotOf('a'))]).toEqual([3, 1]);
  expect(driver.takeEffects().length).toBeGreaterThan(0);
  keyspace.staged.adopt(0, LAST);
  expect([keyspace.staged.size, keyspace.size, keyspace.expiringCount]).toEqual([0, 4, 1]);
  expect(driver.get('b')).toBe('2');
  expect(driver.takeEffects().length).toBe(0);
  // Keys and fields that had expired on the source are deleted now.
  while (keyspace.expireSlice(100) > 0);
  expect([...driver.describeAll().keys()].sort()).toEqual(['b', 'own']);
});

test('staged keys survive FLUSHALL and are freed when they are dropped', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  driver.set('own', '1');
  stageKeys((source) => {
    for (let i = 0; i < 1000; i++) source.set(`k${i}`, 'v'.repeat(100), i % 2);
  }, driver);
  const digest = keyspace.staged.digest(0, LAST);
  keyspace.flushAll();
  keyspace.openBatch = 2;
  keyspace.committed(1);
  while (keyspace.freeSlice(100));
  expect([keyspace.staged.size, keyspace.staged.digest(0, LAST)]).toEqual([1000, digest]);
  expect(keyspace.memoryBytes).toBeGreaterThan(120_000);
  expect(keyspace.memoryBytes).toBeLessThan(600_000);
  const half = SLOT_COUNT / 2;
  const first = keyspace.staged.count(0, half);
  keyspace.staged.drop(0, half);
  expect([keyspace.staged.size, keyspace.staged.count(0, half)]).toEqual([1000 - first, 0]);
  expect(keyspace.staged.digest(0, half)).toBe('0'.repeat(32));
  keyspace.staged.drop(half, LAST);
  expect([keyspace.staged.size, keyspace.memoryBytes]).toEqual([0, 0]);
  while (keyspace.freeSlice(100));
  expect(keyspace.heldBytes).toBe(0);
});

test('clearing the keyspace discards staged keys', () => {
  const driver = new Driver('replica');
  stageKeys((source) => source.set('a', '1'), driver);
  driver.keyspace.clear();
  expect([driver.keyspace.staged.size, driver.keyspace.heldBytes]).toEqual([0, 0]);
  driver.keyspace.staged.adopt(0, LAST);
  expect(driver.keyspace.size).toBe(0);
});

for (const own of [0, 3]) {
  for (const isUndone of [false, true]) {
    for (const isKept of [false, true]) {
      const state = `${own} keys, ${isKept ? 'kept' : 'not kept'}, ${isUndone ? '' : 'not '}undone`;
      test(`a FLUSHALL after the import in the log deletes the imported keys (${state})`, () => {
        const primary = new Driver('primary');
        const replica = new Driver('replica');
        const { keyspace } = primary;
        for (let i = 0; i < own; i++) primary.set(`own ${i}`, 'v');
        if (!isKept) primary.hashSet('h', 'f', 'x'.repeat(5000));
        applyTo(replica, primary.takeEffects());
        stageKeys((source) => source.set('a', '1', 2_000_000), primary, replica);
        // Batch 1 completes the import. The primary continues before it is committed.
        keyspace.openBatch = 2;
        keyspace.committed(0);
        if (!isKept) {
          primary.hashSet('h', 'f', 'y');
          keyspace.flushAll();
          keyspace.openBatch = 3;
        }
        primary.set('b', '1');
        keyspace.flushAll();
        primary.set('c', '1');
        keyspace.staged.adopt(0, LAST, 1);
        replica.keyspace.staged.adopt(0, LAST);
        const effects = primary.takeEffects();
        const wasUndone = isUndone && keyspace.undo(1);
        expect(wasUndone).toBe(isKept && isUndone);
        if (!wasUndone) {
          applyTo(replica, effects);
          keyspace.openBatch = 4;
          keyspace.committed(3);
        }
        expect(primary.describeAll()).toEqual(replica.describeAll());
        expect(keyspace.digest()).toBe(replica.keyspace.digest());
        expect(keyspace.expiringCount).toBe(replica.keyspace.expiringCount);
      });
    }
  }
}

test('a FLUSHALL before the import in the log does not delete the imported keys', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  driver.set('own', '1');
  stageKeys((source) => source.set('a', '1'), driver);
  for (const committed of [1, undefined]) {
    keyspace.flushAll();
    keyspace.openBatch++;
    // The keyspace has not been notified yet that the FLUSHALL is committed.
    keyspace.staged.adopt(0, LAST, committed);
    expect(driver.get('a')).toBe('1');
    keyspace.committed(keyspace.openBatch - 1);
    while (keyspace.freeSlice(100));
    expect(driver.get('a')).toBe('1');
    stageKeys((source) => source.set('a', '1'), driver);
    driver.delete('a');
  }
});

test('undoing a FLUSHALL does not restore exported slots', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  for (let i = 0; i < 100; i++) driver.set(`k${i}`, 'v', i);
  keyspace.openBatch = 2;
  keyspace.committed(1);
  const slot = slotOf('k1');
  const others = [...driver.describeAll()].filter(([key]) => slotOf(key) !== slot);
  keyspace.flushAll();
  keyspace.dropSlots(slot, slot);
  expect(keyspace.undo(1)).toBe(true);
  expect(driver.describeAll()).toEqual(new Map(others));
  while (keyspace.freeSlice(100));
  while (keyspace.expireSlice(100) > 0);
  expect(keyspace.expiringCount).toBe(0);
});

test('importing or exporting a slot modifies its watched keys, present or absent', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const watch = (key: string) => keyspace.watch(fromLatin1(key), 0, key.length);
  driver.set('{s}a', '1');
  const slot = slotOf('{s}a');
  const tokens = ['{s}a', '{s}none', 'other'].map(watch);
  keyspace.dropSlots(slot, slot);
  expect(tokens.map((token) => keyspace.changedSince(token))).toEqual([true, true, false]);
  const next = ['{s}a', '{s}none', 'other'].map(watch);
  keyspace.staged.adopt(slot, slot);
  expect(next.map((token) => keyspace.changedSince(token))).toEqual([true, true, false]);
});
