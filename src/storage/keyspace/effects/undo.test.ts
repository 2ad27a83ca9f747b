import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';

/** Returns the state that an undo must restore. */
function state({ keyspace }: Driver): unknown {
  const slots: number[] = [];
  for (let slot = 0; slot < TABLE_COUNT; slot++) {
    if (keyspace.countKeysInSlot(slot) > 0) slots.push(slot, keyspace.countKeysInSlot(slot));
  }
  return [keyspace.digest(), keyspace.size, keyspace.expiringCount, slots];
}

for (const [seed, keys, elements] of [
  [1, 6, 8],
  [2, 40, 300],
  [3, 3, 2000],
  [4, 400, 20],
]) {
  test(`W6: undo restores the content, expiry and counts from before any uncommitted batch (seed ${seed})`, () => {
    const random = new Prng(seed);
    const driver = new Driver('primary');
    const { keyspace } = driver;
    let undone = 0;
    let openBatch = 1;
    for (let round = 0; round < 120; round++) {
      const changes = new RandomChanges(driver, random, { keys, elements, drops: true });
      changes.adopt();
      const states: unknown[] = [];
      const dumps: Map<string, string>[] = [];
      const committed = openBatch - 1;
      const batches = 1 + random.below(5);
      for (let batch = 0; batch < batches; batch++) {
        states.push(state(driver));
        dumps.push(driver.describeAll());
        for (let i = random.below(60); i > 0; i--) {
          changes.change();
          if (random.chance(0.02)) changes.expireAll();
        }
        driver.takeEffects();
        keyspace.openBatch = ++openBatch;
      }
      keyspace.freeSlice(random.below(50));
      const kept = random.below(batches);
      const before = state(driver);
      const dump = driver.describeAll();
      const done = keyspace.undo(committed + kept);
      const expected = done ? states[kept] : before;
      expect({ round, state: state(driver) }).toEqual({ round, state: expected });
      expect(driver.describeAll()).toEqual(done ? dumps[kept] : dump);
      if (done) {
        openBatch = committed + kept + 1;
        keyspace.openBatch = openBatch;
        undone++;
      }
      keyspace.committed(openBatch - 1);
      // Advance the time only when no change can be undone, so that no key has to expire twice.
      keyspace.nowMs += random.below(100);
    }
    expect(undone).toBeGreaterThan(60);
    keyspace.flushAll();
    keyspace.openBatch = openBatch + 1;
    keyspace.committed(openBatch);
    while (keyspace.freeSlice(100));
    expect(keyspace.memoryBytes).toBe(0);
  });
}

for (const [seed, keys, elements] of [
  [5, 6, 8],
  [6, 40, 300],
  [7, 3, 2000],
]) {
  test(`a rollback to a savepoint reverts only the changes after it (seed ${seed})`, () => {
    const random = new Prng(seed);
    const driver = new Driver('primary');
    const { keyspace } = driver;
    let rollbacks = 0;
    for (let round = 0; round < 80; round++) {
      const openBatch = keyspace.openBatch;
      const changes = new RandomChanges(driver, random, { keys, elements, drops: true });
      changes.adopt();
      const change = (most: number): void => {
        for (let i = random.below(most); i > 0; i--) changes.change();
      };
      const atStart = [state(driver), driver.describeAll()];
      change(30);
      const dump = driver.describeAll();
      const before = [state(driver), dump, keyspace.effects.length];
      const savepoint = keyspace.newSavepoint();
      savepoint.set();
      const watched = [...dump.keys()].map((key) => keyspace.watch(utf8(key), 0, key.length));
      change(60);
      // Background work that runs while a script is paused.
      keyspace.committed(openBatch - 1);
      keyspace.freeSlice(random.below(50));
      keyspace.compactSlice(random.below(50));
      const after = [state(driver), driver.describeAll(), keyspace.effects.length];
      const reachable = savepoint.canRollBack;
      if (reachable) savepoint.rollBack();
      const now = [state(driver), driver.describeAll(), keyspace.effects.length];
      expect({ round, now }).toEqual({ round, now: reachable ? before : after });
      const changed = watched.filter((token) => keyspace.changedSince(token));
      expect(reachable ? changed : []).toEqual([]);
      rollbacks += reachable ? 1 : 0;
      for (const token of watched) keyspace.unwatch(token);
      savepoint.forget();
      changes.adopt();
      change(10);
      const atEnd = [state(driver), driver.describeAll()];
      const isUndone = random.chance(0.3) && keyspace.undo(openBatch - 1);
      expect([state(driver), driver.describeAll()]).toEqual(isUndone ? atStart : atEnd);
      driver.takeEffects();
      keyspace.openBatch = openBatch + 1;
      if (random.chance(0.5)) keyspace.committed(openBatch);
    }
    expect(rollbacks).toBeGreaterThan(50);
  });
}

test('a savepoint works after a change that cannot be undone, and restores long elements within its budget', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  driver.hashSet('h', 'f', 'x'.repeat(5000));
  driver.hashSet('h', 'f', 'y'.repeat(5000));
  const before = state(driver);
  const savepoint = keyspace.newSavepoint();
  savepoint.set();
  driver.hashSet('h', 'g', '1');
  expect(savepoint.canRollBack).toBe(true);
  savepoint.rollBack();
  expect(state(driver)).toEqual(before);
  driver.hashSet('h', 'f', '1');
  savepoint.rollBack();
  expect(state(driver)).toEqual(before);
  keyspace.maxUndoBytes = 2000;
  driver.hashSet('h', 'f', '1');
  expect(savepoint.canRollBack).toBe(false);
});

test('W6: undo refuses a batch that is not undoable, but still reverts later batches', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  driver.set('a', '1');
  driver.hashSet('h', 'f', 'x'.repeat(5000));
  driver.hashSet('h', 'g', '1');
  keyspace.openBatch = 2;
  // The old value is too long to record.
  driver.hashSet('h', 'f', 'y');
  driver.set('a', '2');
  keyspace.openBatch = 3;
  const digest = keyspace.digest();
  driver.set('a', '3');
  expect(keyspace.undo(1)).toBe(false);
  expect(driver.get('a')).toBe('3');
  expect(keyspace.undo(2)).toBe(true);
  expect(keyspace.digest()).toBe(digest);
});

test('W6: undo does not copy a large collection or string', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  for (let i = 0; i < 5000; i++) driver.push('list', false, `element ${i}`);
  driver.set('string', 'x'.repeat(1_000_000));
  keyspace.openBatch = 2;
  keyspace.committed(1);
  const digest = keyspace.digest();
  const bytes = keyspace.memoryBytes;
  driver.push('list', true, 'one');
  driver.overwrite('string', 1_000_000, 'more');
  driver.delete('list');
  driver.set('string', 'short');
  expect(keyspace.size).toBe(1);
  expect(keyspace.memoryBytes).toBeLessThan(bytes + 600_000);
  expect(keyspace.undo(1)).toBe(true);
  expect(keyspace.digest()).toBe(digest);
});

test('W2, W6: undo ends only the hazards of the undone batches', () => {
  const driver = new Driver('primary');
  driver.set('a', '1');
  driver.keyspace.openBatch = 2;
  driver.set('b', '1');
  driver.keyspace.openBatch = 3;
  driver.set('a', '2');
  expect(driver.keyspace.undo(2)).toBe(true);
  expect([driver.awaitedBatchOf('b'), driver.awaitedBatchOf('c')]).toEqual([2, 0]);
  driver.keyspace.openBatch = 3;
  driver.set('c', '1');
  expect(driver.awaitedBatchOf('c')).toBe(3);
});
