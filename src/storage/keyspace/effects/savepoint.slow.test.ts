import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Collector } from '#storage/keyspace/testing/collector.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { LARGE_TYPES, makeLarge } from '#storage/keyspace/testing/large-value.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { addEntry } from '#storage/keyspace/testing/stream-model.ts';

const KEYS = 6;

test.each([false, true])(
  `nested rollbacks restore the data and leave a running scan correct (flushes: %s, SEED=${SEED})`,
  (drops) => {
    const random = new Prng(SEED);
    const driver = new Driver('primary');
    const { keyspace } = driver;
    const { snapshotScan: scan } = keyspace;
    const changes = new RandomChanges(driver, random, { keys: KEYS, elements: 500, drops });
    const change = (): void => {
      for (let left = random.below(25); left > 0; left--) changes.change();
      // These rows make the undo log use its stash.
      for (let left = random.below(4); left > 0; left--)
        driver.hashSet('long', 'f', 'x'.repeat(random.below(100_000)));
      scan.step(random.below(100));
      keyspace.freeSlice(30);
    };
    const runUnit = (depth: number): void => {
      const digest = keyspace.digest();
      const savepoint = keyspace.newSavepoint();
      savepoint.set();
      change();
      if (depth > 0) runUnit(depth - 1);
      expect(savepoint.canRollBack).toBe(true);
      const rollsBack = random.chance(0.7);
      if (rollsBack) savepoint.rollBack();
      expect(rollsBack ? keyspace.digest() : digest).toBe(digest);
      changes.adopt();
      savepoint.forget();
    };
    const commit = (): void => {
      driver.takeEffects();
      keyspace.committed(keyspace.openBatch++);
    };
    keyspace.maxUndoBytes = 500_000;
    for (let round = 0; round < 10; round++) {
      for (let at = 0; at < KEYS; at++) {
        makeLarge(
          driver,
          `k${at}`,
          LARGE_TYPES[random.below(LARGE_TYPES.length)],
          65 + random.below(300),
        );
      }
      changes.adopt();
      const expected = driver.describeAll();
      const collector = new Collector();
      scan.begin(collector);
      for (let units = 0; units < 6; units++) {
        commit();
        runUnit(random.below(2));
      }
      while (!scan.step(1000));
      const { seen } = collector;
      const isAbandoned = drops && scan.completed !== scan.begun;
      expect(seen).toEqual(new Map([...expected].filter(([key]) => !isAbandoned || seen.has(key))));
    }
    keyspace.flushAll();
    commit();
    while (keyspace.freeSlice(1000));
    expect(keyspace.heldBytes).toBe(0);
  },
);

test.each(['hash', 'list', 'zset', 'stream'])(
  `the removal of most of a %s that fills a default member can be rolled back (SEED=${SEED})`,
  (type) => {
    const random = new Prng(SEED);
    const driver = new Driver('primary');
    const { keyspace } = driver;
    const key = utf8('k');
    const elementBytes = random.chance(0.5) ? 1000 : 512_000;
    const count = Math.ceil(160e6 / elementBytes);
    keyspace.recording = false;
    for (let at = 1; at <= count; at++) {
      const value = `${at}`.padEnd(elementBytes, 'v');
      if (type === 'hash') driver.hashSet('k', `${at}`, value);
      else if (type === 'list') driver.push('k', false, value);
      else if (type === 'zset') driver.sortedSetAdd('k', random.below(count), value);
      else addEntry(keyspace, 'k', at, value);
    }
    keyspace.recording = true;
    keyspace.maxUndoBytes = 20 << 20;
    keyspace.setCompactEffects(true);
    const digest = keyspace.digest();
    const savepoint = keyspace.newSavepoint();
    savepoint.set();
    keyspace.find(key, 0, 1);
    if (type === 'list') keyspace.lists.removeRange(key, 0, 1, 1, count);
    if (type === 'zset') keyspace.sortedSets.removeRanks(key, 0, 1, 0, count - 1);
    if (type === 'stream') keyspace.streams.removeFirst(key, 0, 1, count - 1);
    if (type === 'hash') for (let at = 1; at < count; at++) driver.hashDelete('k', `${at}`);
    expect(savepoint.canRollBack).toBe(true);
    savepoint.rollBack();
    expect(keyspace.digest()).toBe(digest);
  },
);
