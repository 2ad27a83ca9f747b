import { expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { slotOfKey } from '#base/slot.ts';
import { Collector } from '#storage/keyspace/testing/collector.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';

for (const [seed, keys, elements] of [
  [1, 6, 8],
  [2, 60, 300],
  [3, 1500, 20],
]) {
  test(`a scan emits the keyspace as it was at its start, despite any changes (seed ${seed})`, () => {
    const random = new Prng(seed);
    const driver = new Driver('primary');
    const { keyspace } = driver;
    const changes = new RandomChanges(driver, random, { keys, elements, drops: true });
    let batch = 1;
    for (let round = 0; round < 40; round++) {
      for (let i = random.below(keys * 2); i > 0; i--) changes.change();
      const expected = driver.describeAll();
      const collector = new Collector();
      const abandoned = random.chance(0.3) ? random.below(10) : -1;
      keyspace.snapshotScan.begin(collector);
      for (let step = 0; keyspace.snapshotScan.active; step++) {
        if (step === abandoned) keyspace.snapshotScan.abandon();
        else keyspace.snapshotScan.step(1 + random.below(8));
        for (let i = random.below(10); i > 0; i--) changes.change();
        if (random.chance(0.2)) changes.expireAll();
        if (random.chance(0.2)) {
          driver.takeEffects();
          keyspace.openBatch = ++batch;
          keyspace.committed(batch - 1);
        }
        keyspace.freeSlice(5);
        keyspace.compactSlice(5);
      }
      // An abandoned scan has emitted only a subset.
      const { seen } = collector;
      const all = [...expected].filter(([key]) => abandoned < 0 || seen.has(key));
      expect({ round, seen }).toEqual({ round, seen: new Map(all) });
    }
  });
}

test('scans can be abandoned any number of times in a row', () => {
  const driver = new Driver('primary');
  const { snapshotScan } = driver.keyspace;
  for (let i = 0; i < 500; i++) driver.set(`k${i}`, String(i));
  for (let round = 0; round < 40; round++) {
    snapshotScan.begin(new Collector());
    snapshotScan.step(20 * (round % 12));
    driver.set(`new ${round}`, 'v');
    snapshotScan.abandon();
  }
  const expected = driver.describeAll();
  const collector = new Collector();
  snapshotScan.begin(collector);
  while (!snapshotScan.step(50)) driver.delete(`k${collector.seen.size}`);
  expect(collector.seen).toEqual(expected);
});

const DROPS = {
  FLUSHALL: ({ keyspace }: Driver) => keyspace.flushAll(),
  FLUSHDB: ({ keyspace }: Driver) => keyspace.flush(0),
  DEL: (driver: Driver) => driver.delete('k1'),
};
/** Each letter is an event: a scan (b)egins, (s)teps or (e)nds, and keys are (d)ropped or the drop is (u)ndone. */
const ORDERS = ['bdue', 'bdsue', 'bsdsue', 'bdeu', 'dbue', 'dbeu'];

test.each(Object.entries(DROPS))(
  'a scan emits all keys after an undone %s, however many scans were abandoned',
  (_, drop) => {
    for (const order of ORDERS) {
      for (let abandonedAfter = 0; abandonedAfter < 3; abandonedAfter++) {
        const driver = new Driver('primary');
        const { keyspace } = driver;
        const { snapshotScan: scan } = keyspace;
        const abandon = (times: number) => {
          for (let left = times; left > 0; left--) {
            scan.begin(new Collector());
            scan.abandon();
          }
        };
        const events: Record<string, () => unknown> = {
          b: () => scan.begin(new Collector()),
          s: () => scan.step(300),
          e: () => scan.step(1e6),
          d: () => drop(driver),
          u: () => expect(keyspace.undo(1)).toBe(true),
        };
        for (let i = 0; i < 50; i++) driver.set(`k${i}`, String(i));
        keyspace.committed(keyspace.openBatch++);
        abandon(5);
        for (const event of order) events[event]();
        abandon(abandonedAfter);
        const collector = new Collector();
        scan.begin(collector);
        events['e']();
        expect(collector.seen.size, `${order}, ${abandonedAfter}`).toBe(50);
      }
    }
  },
);

test('a scan continues over flushed keys, which are not freed until it ends', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  for (let i = 0; i < 500; i++) driver.set(`k${i}`, String(i), i % 3 === 0 ? 2_000_000 : 0);
  driver.hashSet('h', 'f', 'v');
  const expected = driver.describeAll();
  const collector = new Collector();
  keyspace.snapshotScan.begin(collector);
  keyspace.snapshotScan.step(100);
  keyspace.flushAll();
  keyspace.openBatch = 2;
  keyspace.committed(1);
  driver.set('k1', 'another');
  keyspace.freeSlice(10_000);
  while (!keyspace.snapshotScan.step(100));
  expect(collector.seen).toEqual(expected);
  while (keyspace.freeSlice(100));
  driver.delete('k1');
  keyspace.openBatch = 3;
  keyspace.committed(2);
  keyspace.freeSlice(1);
  expect(keyspace.memoryBytes).toBe(0);
});

test('a step emits fewer records if they are larger', () => {
  const driver = new Driver('replica');
  for (let i = 0; i < 3000; i++) driver.set(`k${i}`, 'v'.repeat(16_000));
  const collector = new Collector();
  const { snapshotScan } = driver.keyspace;
  snapshotScan.begin(collector);
  let before = 0;
  for (let step = 0; !snapshotScan.step(256); step++) {
    const { wholes } = collector;
    // The budget is 256 empty records, or 128 KiB.
    expect(wholes - before).toBeLessThan(step === 0 ? 40 : 15);
    before = wholes;
  }
  expect(collector.seen.size).toBe(3000);
});

test('if keys expire in dropped slots, a scan emits only those that existed at its start', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const slot = slotOfKey(utf8('a'), 0, 1);
  const dueMs = keyspace.nowMs + 10;
  for (const key of ['{a}gone', '{a}again']) driver.set(key, 'before', dueMs);
  keyspace.dropSlot(slot);
  driver.set('{a}again', 'at its beginning', dueMs);
  const expected = driver.describeAll();
  const collector = new Collector();
  keyspace.snapshotScan.begin(collector);
  keyspace.dropSlot(slot);
  driver.set('{a}again', 'later', dueMs);
  keyspace.dropSlot(slot);
  keyspace.nowMs = dueMs + 1;
  keyspace.expireSlice(100);
  while (!keyspace.snapshotScan.step(1000));
  expect(collector.seen).toEqual(expected);
});
