import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Collector } from '#storage/keyspace/testing/collector.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { LARGE_TYPES, makeLarge } from '#storage/keyspace/testing/large-value.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { addEntry, idAt } from '#storage/keyspace/testing/stream-model.ts';

for (const [seed, keys, committing] of [
  [1, 5, true],
  [2, 5, false],
  [3, 10, true],
  [4, 40, true],
] as const) {
  test(`large values are emitted as they were at the start of the scan, despite any changes (seed ${seed})`, () => {
    const random = new Prng(seed);
    const driver = new Driver('primary');
    const { keyspace } = driver;
    if (!committing) keyspace.recording = false;
    const changes = new RandomChanges(driver, random, { keys, elements: 500, drops: keys > 5 });
    let batch = 1;
    const commit = (): void => {
      if (!committing) return;
      driver.takeEffects();
      keyspace.openBatch = ++batch;
      keyspace.committed(batch - 1);
    };
    for (let round = 0; round < 25; round++) {
      for (let i = 0; i < keys; i++) {
        if (random.chance(0.7)) {
          makeLarge(
            driver,
            `k${i}`,
            LARGE_TYPES[random.below(LARGE_TYPES.length)],
            65 + random.below(300),
          );
        }
      }
      changes.adopt();
      const expected = driver.describeAll();
      const collector = new Collector();
      keyspace.snapshotScan.begin(collector);
      const abandonedAt = random.chance(0.3) ? random.below(400) : -1;
      const steps = 1 + random.below(40);
      for (let step = 0; keyspace.snapshotScan.active; step++) {
        if (step === abandonedAt) keyspace.snapshotScan.abandon();
        else keyspace.snapshotScan.step(1 + random.below(steps));
        for (let i = random.below(8); i > 0; i--) changes.change();
        if (random.chance(0.1)) changes.expireAll();
        if (random.chance(0.3)) commit();
        if (random.chance(0.5)) keyspace.freeSlice(30);
        if (random.chance(0.2)) keyspace.compactSlice(50);
      }
      const { seen } = collector;
      const all = [...expected].filter(([key]) => abandonedAt < 0 || seen.has(key));
      expect({ round, seen }).toEqual({ round, seen: new Map(all) });
    }
    keyspace.flushAll();
    commit();
    while (keyspace.freeSlice(1000));
    expect([keyspace.size, keyspace.memoryBytes]).toEqual([0, 0]);
  });
}

test('a change to a large value emits only a few of its elements', () => {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  const random = new Prng(6);
  const size = 5000;
  for (const type of LARGE_TYPES) makeLarge(driver, type, type, size);
  const expected = driver.describeAll();
  const collector = new Collector();
  keyspace.snapshotScan.begin(collector);
  let most = 0;
  const change = (what: () => void): void => {
    const before = collector.parts;
    what();
    most = Math.max(most, collector.parts - before);
  };
  for (let i = 0; i < 300; i++) {
    const any = random.below(size);
    change(() => driver.overwrite('string', random.below(1_000_000), 'abc'));
    change(() => driver.hashSet('hash', `e${any}`, 'new'));
    change(() => driver.hashDelete('hash', `e${any + 1}`));
    change(() => driver.setRemove('set', `e${any}`));
    change(() => driver.setAdd('set', `new ${any}`));
    change(() => driver.sortedSetAdd('zset', any, `e${any}`));
    change(() => driver.sortedSetRemove('zset', `e${any + 1}`));
    change(() => driver.push('list', any % 2 === 0, 'new'));
    change(() => driver.pop('list', any % 3 === 0));
    change(() => driver.replace('list', random.below(4000), 'new'));
    change(() => driver.insert('list', random.below(4000), 'new'));
    change(() => driver.removeRange('list', random.below(4000), 2));
    change(() => driver.removeEqual('list', `e${any % 50}`, 1, any % 2 === 0));
    change(() => addEntry(keyspace, 'stream', size + i + 1, 'new'));
    change(() => keyspace.streams.delete(fromLatin1('stream'), 0, 6, idAt(any)));
    change(() => {
      keyspace.find(fromLatin1('stream'), 0, 6);
      keyspace.streamGroups.find(fromLatin1('group'), 0, 5);
      keyspace.streamGroups.acknowledge(fromLatin1('stream'), 0, 6, idAt(any + 1));
    });
    change(() => {
      keyspace.streams.trim(fromLatin1('stream'), 0, 6, { maxLength: size - i }, true, 0);
    });
    if (i % 10 === 0) change(() => driver.overwrite('string', 2_000_000 + i * 3000, 'at the end'));
    if (i % 10 === 0) change(() => keyspace.snapshotScan.step(10));
  }
  expect(most).toBeLessThan(130);
  for (const type of LARGE_TYPES) change(() => driver.delete(type));
  expect(most).toBeLessThan(130);
  const held = keyspace.memoryBytes;
  while (keyspace.freeSlice(1000));
  expect(keyspace.memoryBytes).toBe(held);
  const step = (): void => {
    keyspace.snapshotScan.step(50);
  };
  while (keyspace.snapshotScan.active) change(step);
  expect(most).toBeLessThan(130);
  expect(collector.seen).toEqual(expected);
  while (keyspace.freeSlice(1000));
  expect(keyspace.memoryBytes).toBe(0);
});

test('after a scan is abandoned within a large value, the next scan emits the value completely', () => {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  for (const type of LARGE_TYPES) makeLarge(driver, type, type, 1000);
  for (let round = 0; round < 20; round++) {
    const abandoned = new Collector();
    keyspace.snapshotScan.begin(abandoned);
    keyspace.snapshotScan.step(100 + round * 150);
    for (const type of LARGE_TYPES) {
      driver.hashSet('hash', `new ${type} ${round}`, 'v');
      driver.setRemove('set', `e${round}`);
    }
    keyspace.snapshotScan.abandon();
    const { parts } = abandoned;
    if (round % 2 === 0) while (keyspace.freeSlice(100));
    if (round % 5 === 0) driver.delete(LARGE_TYPES[round / 5]);
    if (round % 5 === 1)
      makeLarge(driver, LARGE_TYPES[(round - 1) / 5], LARGE_TYPES[(round - 1) / 5], 1000);
    const expected = driver.describeAll();
    const collector = new Collector();
    keyspace.snapshotScan.begin(collector);
    while (!keyspace.snapshotScan.step(500));
    expect({ round, seen: collector.seen }).toEqual({ round, seen: expected });
    expect(abandoned.parts).toBe(parts);
  }
});

/** Runs a snapshot scan, calling `meanwhile` after each step, and returns what it emitted. */
function scanned(driver: Driver, most: number, meanwhile: () => void = () => undefined): unknown {
  const collector = new Collector();
  driver.keyspace.snapshotScan.begin(collector);
  while (!driver.keyspace.snapshotScan.step(most)) meanwhile();
  return collector.seen;
}

test('a large string that is overwritten, in place or not, is emitted with its old value', () => {
  const driver = new Driver('replica');
  for (const length of [100_000, 100_001, 99_990, 90_000, 200_000, 3]) {
    driver.set('k', 'a'.repeat(100_000));
    const expected = driver.describeAll();
    const seen = scanned(driver, 40, () => driver.set('k', 'b'.repeat(length)));
    expect({ length, seen }).toEqual({ length, seen: expected });
    expect(driver.get('k')).toBe('b'.repeat(length));
  }
});

test('a large string that grows and is reallocated is emitted with its old value', () => {
  const driver = new Driver('replica');
  for (let round = 0; round < 5; round++) {
    driver.delete('filler');
    driver.set('k', 'a'.repeat(100_000));
    const expected = driver.describeAll();
    let length = 100_000;
    const seen = scanned(driver, 40, () => {
      length = driver.overwrite('k', length, 'b'.repeat(20_000));
      if (length > 150_000) driver.set('filler', 'c'.repeat(100_000));
    });
    expect(seen).toEqual(expected);
  }
});

test('copies of large values, and values that grow and shrink between scans, are emitted completely', () => {
  const driver = new Driver('replica');
  for (const type of LARGE_TYPES) makeLarge(driver, type, type, 200);
  for (let round = 0; round < 3; round++) {
    expect(scanned(driver, 100)).toEqual(driver.describeAll());
    for (const type of LARGE_TYPES) driver.copy(type, `copy ${round} of ${type}`);
    expect(scanned(driver, 100)).toEqual(driver.describeAll());
    for (let i = 200; i < 5000; i++) {
      driver.hashSet('hash', `e${i}`, 'v'.repeat(i % 30));
      driver.setAdd('set', `e${i}`);
      driver.sortedSetAdd('zset', 1, `e${i}`);
    }
    expect(scanned(driver, 1000)).toEqual(driver.describeAll());
    for (let i = 200; i < 5000; i++) {
      driver.hashDelete('hash', `e${i}`);
      driver.setRemove('set', `e${i}`);
      driver.sortedSetRemove('zset', `e${i}`);
    }
  }
});

test('FLUSHALL frees the values that an abandoned scan left open', () => {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  for (const type of LARGE_TYPES) makeLarge(driver, type, type, 1000);
  for (let steps = 1; steps < 15; steps++) {
    keyspace.snapshotScan.begin(new Collector());
    for (let i = 0; i < steps; i++) keyspace.snapshotScan.step(300);
    keyspace.snapshotScan.abandon();
    keyspace.flushAll();
    for (let i = 0; i < 100; i++) keyspace.freeSlice(10);
    expect(keyspace.memoryBytes).toBe(0);
    for (const type of LARGE_TYPES) makeLarge(driver, type, type, 1000);
    expect(scanned(driver, 100)).toEqual(driver.describeAll());
  }
});

test('compaction can run while large values are being emitted', () => {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  const random = new Prng(12);
  const text = 'v'.repeat(90_000);
  for (let i = 0; i < 1500; i++) {
    driver.set(`string ${i}`, `${i} ${text.slice(0, 17_000 + random.below(60_000))}`);
    for (let e = 0; e < 70; e++) driver.hashSet(`hash ${i}`, `e${e}`, text.slice(0, 100));
    for (let e = 0; e < 20; e++) driver.push(`list ${i}`, true, text.slice(0, 1000));
  }
  for (let i = 0; i < 1500; i++) {
    if (i % 15 === 0) continue;
    for (const type of ['string', 'hash', 'list']) driver.delete(`${type} ${i}`);
  }
  while (keyspace.freeSlice(1000));
  const expected = driver.describeAll();
  const collector = new Collector();
  keyspace.snapshotScan.begin(collector);
  for (let i = 0; i < 1500; i += 15) {
    driver.overwrite(`string ${i}`, 0, 'changed');
    driver.hashSet(`hash ${i}`, 'e1', 'changed');
    driver.push(`list ${i}`, true, 'changed');
  }
  const changed = driver.describeAll();
  let compacted = 0;
  while (keyspace.compactSlice(200)) compacted++;
  expect(compacted).toBeGreaterThan(10);
  // Reuse the freed memory.
  for (let i = 0; i < 200; i++) {
    driver.set(`filler ${i}`, text.slice(0, 17_000 + random.below(60_000)));
    driver.hashSet(`filler hash ${i}`, 'e', text.slice(0, 300));
    for (let e = 0; e < 20; e++) driver.push(`filler list ${i}`, true, text.slice(0, 1000));
  }
  while (!keyspace.snapshotScan.step(1000));
  expect(collector.seen).toEqual(expected);
  const now = driver.describeAll();
  expect(new Map([...now].filter(([key]) => changed.has(key)))).toEqual(changed);
});
