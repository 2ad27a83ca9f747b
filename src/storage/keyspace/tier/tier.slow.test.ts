import { expect, test } from 'vitest';
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';
import {
  RESIDENT_BYTES,
  SEGMENT_BYTES,
  Tiered,
  valueOf,
} from '#storage/keyspace/testing/tiered.ts';
import { HEAD, load } from '#storage/snapshot/testing/file.ts';
import { SnapshotWriter } from '#storage/snapshot/writer.ts';
import { LoadWaiter } from './read-ahead.ts';

const KEYS = 6000;
const LRU = { policy: 'allkeys-lru', samples: 5, logFactor: 10, decayMinutes: 1 } as const;
const keysUpTo = (count: number) => Array.from({ length: count }, (_, n) => `k${n}`);

function expectValues(run: Tiered, keys: readonly string[], versionOf = (_key: string) => 0): void {
  const wrong = keys.filter((key) => {
    run.tier.relieve();
    return run.get(key) !== valueOf(key, versionOf(key));
  });
  expect(wrong).toEqual([]);
}

test('memory stays below 98% of the limit, while maxmemory counts all values', () => {
  const run = new Tiered();
  run.fill(KEYS);
  expect(run.keyspace.hotBytes).toBeLessThanOrEqual(0.98 * run.tier.limitBytes);
  expect(run.keyspace.hotBytes).toBeGreaterThan(0.85 * run.tier.limitBytes);
  expect(run.keyspace.memoryBytes).toBeGreaterThan(KEYS * 1000);
  expect(run.keyspace.isWithin(KEYS * 2000)).toBe(true);
  expect(run.keyspace.isWithin(KEYS * 1000)).toBe(false);
  expect(run.file.counts.blockingWrites).toBe(0);
  expectValues(run, keysUpTo(KEYS));
});

test('recently used values stay in memory', () => {
  const run = new Tiered();
  const hot = keysUpTo(100);
  run.fill(100);
  for (let n = 100; n < 3000; n++) {
    run.set(`k${n}`, valueOf(`k${n}`));
    if (n % 100 !== 0) continue;
    run.keyspace.nowMs += 1000;
    for (const key of hot) run.get(key);
    run.settle();
  }
  expect(run.tier.statistics.spills).toBeGreaterThan(1000);
  expect(run.tier.statistics.loads).toBeLessThan(10);
});

test('a unit that outruns the disk writes synchronously and stays near the limit', () => {
  const run = new Tiered();
  for (const key of keysUpTo(KEYS)) {
    run.set(key, valueOf(key));
    run.tier.relieve();
    expect(run.keyspace.hotBytes).toBeLessThan(run.tier.limitBytes + 4.1 * SEGMENT_BYTES);
  }
  expect(run.file.pending).toHaveLength(2);
  expect(run.file.counts.blockingWrites).toBeGreaterThan(10);
  expectValues(run, keysUpTo(KEYS));
});

test.each([1, 8])(
  'a unit above the limit that uses %i keys repeatedly loads them rarely',
  (count) => {
    const run = new Tiered();
    run.fill(300, 0, 10_000);
    // These values are too small to spill.
    for (let n = 0; run.keyspace.hotBytes <= run.tier.limitBytes; n++) run.set(`small${n}`, 'x');
    for (let n = 0; n < 1000; n++) {
      const key = `k${n % count}`;
      expect(run.get(key)).toBe(valueOf(key, 0, 10_000));
      run.tier.relieve();
    }
    expect(run.tier.statistics.loads).toBeLessThan(20);
  },
);

test('a slow disk causes waiting, and never an error or an eviction', () => {
  const run = new Tiered();
  run.keyspace.eviction.rules = LRU;
  for (let n = 0; !run.tier.mustWait; n++) {
    run.set(`k${n}`, valueOf(`k${n}`));
    run.commit();
    while (run.tier.work());
  }
  expect(run.keyspace.isWithin(Infinity)).toBe(true);
  run.keyspace.evictSlice(Infinity, 100);
  expect(run.keyspace.statistics.evicted).toBe(0);
  run.settle();
  expect(run.tier.mustWait).toBe(false);
});

test('the resident limit acts like maxmemory once nothing more can spill', () => {
  const run = new Tiered();
  let count = 0;
  for (; run.keyspace.isWithin(Infinity); count++) {
    run.set(`k${count}`, 'x'.repeat(100));
    if (count % 200 === 0 || run.tier.mustWait) run.settle();
  }
  const { hotBytes, ineligibleBytes, limitBytes } = run.tier.statistics;
  expect(hotBytes / limitBytes).toBeCloseTo(1, 1);
  expect(ineligibleBytes / limitBytes).toBeGreaterThan(0.8);
  expect(run.tier.mustWait).toBe(false);
  run.keyspace.eviction.rules = LRU;
  expect(run.keyspace.evictFor(Infinity)).toBe(true);
  expect(run.keyspace.statistics.evicted).toBeGreaterThan(0);
  expect(run.keyspace.statistics.evicted).toBeLessThan(count / 10);
  for (let n = 0; n < count; n++) run.delete(`k${n}`);
  run.settle();
  run.fill(1000);
  expect(run.tier.statistics.ineligibleBytes / limitBytes).toBeLessThan(0.1);
});

test('the memory that cannot spill is unknown after slots have left', () => {
  const run = new Tiered();
  for (let n = 0; run.keyspace.hotBytes < 0.982 * run.tier.limitBytes; n++) run.set(`k${n}`, 'x');
  run.settle();
  expect(run.tier.statistics.ineligibleBytes).toBeGreaterThan(0);
  run.keyspace.dropSlots(0, 100);
  expect(run.tier.statistics.ineligibleBytes).toBe(0);
});

test('values that are written behind the cursor do not make the limit an error', () => {
  const run = new Tiered();
  for (let n = 0; run.keyspace.hotBytes < 0.982 * run.tier.limitBytes; n++) run.set(`k${n}`, 'x');
  run.settle();
  expect(run.tier.isExhausted).toBe(true);
  // The values exceed the remaining memory four times, but their stubs fit.
  for (let n = 0; n < 120; n++) {
    run.set(`{a}${n}`, valueOf('a'));
    if (n % 20 === 0 || run.tier.mustWait) run.settle();
    expect(run.keyspace.isWithin(Infinity)).toBe(true);
  }
});

test('values whose items are too long exhaust the spiller instead of delaying writes forever', () => {
  const run = new Tiered();
  for (let n = 0; n < 120; n++) run.set(`k${n}`, valueOf('a', n, SEGMENT_BYTES / 3));
  for (let slices = 0; slices < 10_000 && run.tier.work(); slices++);
  expect(run.tier.statistics.coldKeys).toBe(0);
  expect([run.tier.isExhausted, run.tier.mustWait]).toEqual([true, false]);
});

test('compaction keeps the file within its size, and an idle tier writes nothing', () => {
  const slots = Math.floor((1.5 * KEYS * 1100) / SEGMENT_BYTES);
  const run = new Tiered(RESIDENT_BYTES, new MemoryTierFile(SEGMENT_BYTES, slots));
  run.fill(KEYS);
  const random = new Prng(1);
  const versions = new Map<string, number>();
  for (let n = 1; n <= 4 * KEYS; n++) {
    const key = `k${random.below(KEYS)}`;
    versions.set(key, n);
    run.set(key, valueOf(key, n));
    if (n % 50 === 0) run.settle();
    expect(run.tier.refusesLoads).toBe(false);
  }
  run.settle();
  const { writtenBytes, spills } = run.tier.statistics;
  expect(writtenBytes / (spills * 1000)).toBeLessThan(3.5);
  expect(run.tier.work()).toBe(false);
  expect(run.tier.statistics.writtenBytes).toBe(writtenBytes);
  expectValues(run, keysUpTo(KEYS), (key) => versions.get(key) ?? 0);
});

test('the file of a small database stays small under overwrites', () => {
  const run = new Tiered();
  run.fill(3000);
  const random = new Prng(2);
  for (let n = 1; n <= 20_000; n++) {
    run.set(`k${random.below(3000)}`, valueOf('k', n));
    if (n % 50 === 0) run.settle();
  }
  expect(run.file.allocatedSlots * SEGMENT_BYTES).toBeLessThan(2 * 3000 * 1100);
});

test('on a full disk no value is lost, and deletes or a larger disk end the shortage', () => {
  const run = new Tiered();
  run.file.diskSlots = 30;
  const keys: string[] = [];
  const fillUp = (): void => {
    while (!run.tier.refusesLoads) {
      const key = `k${keys.length}`;
      keys.push(key);
      run.set(key, valueOf(key));
      if (keys.length % 50 === 0 || run.tier.mustWait) run.settle();
    }
  };
  fillUp();
  expect(run.tier.mustWait).toBe(false);
  const kept = keys.filter((key, n) => n % 2 === 0 || !run.delete(key));
  run.settle();
  expect(run.tier.isFull).toBe(false);
  const count = keys.length;
  fillUp();
  expect(keys.length).toBeGreaterThan(1.3 * count);
  run.tier.retryGrowth();
  run.settle();
  expect(run.tier.isFull).toBe(true);
  run.file.diskSlots = Infinity;
  run.tier.retryGrowth();
  run.settle();
  expect(run.tier.isFull).toBe(false);
  expectValues(run, [...kept, ...keys.slice(count)]);
});

test('at most 16 reads run at once, and a key is read only once', () => {
  const run = new Tiered();
  run.fill(KEYS);
  const cold = keysUpTo(500).filter((key) => run.isCold(key));
  const waiters = [new LoadWaiter(), new LoadWaiter()];
  const before = run.reads;
  for (const waiter of waiters) {
    for (const key of cold.slice(0, 40)) run.tier.request(fromLatin1(key), 0, key.length, waiter);
  }
  expect(run.file.pending).toHaveLength(16);
  run.file.settle();
  expect(waiters.map(({ pending }) => pending)).toEqual([0, 0]);
  expect(run.reads - before).toBe(40);
  expect(cold.slice(0, 40).some((key) => run.isCold(key))).toBe(false);
});

test('a slot that is larger than memory migrates without blocking, into a tier', () => {
  const source = new Tiered();
  const target = new Tiered(RESIDENT_BYTES, undefined, 'replica');
  for (let n = 0; n < KEYS; n++) {
    source.set(`{a}${n}`, valueOf(`k${n}`));
    if (n % 50 === 0) source.settle();
  }
  const out = new ByteWriter();
  const copy = source.keyspace.copySlots(0, SLOT_COUNT - 1, out);
  for (let isDone = false; !isDone; out.clear()) {
    isDone = copy.step(100_000, false);
    target.keyspace.staged.apply(out.bytes, 0, out.length);
    for (const { keyspace, tier } of [source, target]) {
      expect(keyspace.hotBytes).toBeLessThan(tier.limitBytes + 5 * SEGMENT_BYTES);
    }
    source.file.settle();
    if (copy.isWaiting) source.settle();
  }
  expect(source.tier.statistics.blockingLoads).toBeLessThan(KEYS / 20);
  const { reads } = target;
  expect(target.keyspace.staged.digest(0, SLOT_COUNT - 1)).toBe(source.keyspace.digest());
  expect(target.reads).toBe(reads);
  const { memoryBytes } = target.keyspace;
  target.keyspace.staged.adopt(0, SLOT_COUNT - 1);
  expect(target.keyspace.memoryBytes).toBe(memoryBytes);
  expect(target.get('{a}7')).toBe(valueOf('k7'));
  source.keyspace.dropSlots(0, SLOT_COUNT - 1);
  expect(source.tier.statistics.coldBytes).toBe(0);
});

/** Starts a snapshot that makes no progress. Returns a function that completes it and checks its content. */
function stalledSnapshot({ keyspace }: Tiered): () => void {
  const file = new ByteWriter();
  const digest = keyspace.digest();
  const writer = new SnapshotWriter(HEAD, (bytes) => file.raw(bytes));
  writer.begin(keyspace);
  return () => {
    while (!writer.step(1000));
    expect(load(file.written).driver.keyspace.digest()).toBe(digest);
  };
}

function expectWithinBudget(run: Tiered): void {
  while (run.keyspace.freeSlice(1000));
  run.settle();
  expect(run.keyspace.heldBytes / run.tier.limitBytes).toBeLessThan(1.25);
}

test.each([128, 1024, 4096])(
  'exports of %i slots at a time stay within the budget while a snapshot keeps their values',
  (slots) => {
    const run = new Tiered();
    run.fill(KEYS);
    const complete = stalledSnapshot(run);
    for (let first = 0; first < SLOT_COUNT && !run.tier.pinsTooMuch; first += slots) {
      const copy = run.keyspace.copySlots(first, first + slots - 1, new ByteWriter());
      while (!copy.step(100_000, false)) run.settle();
      run.keyspace.dropSlots(first, first + slots - 1);
      expectWithinBudget(run);
    }
    // Reads refill the memory that the exported keys seem to have left.
    for (const [n, key] of keysUpTo(KEYS).entries()) {
      run.get(key);
      run.tier.relieve();
      if (n % 100 === 0) expectWithinBudget(run);
    }
    expect(run.tier.pinsTooMuch).toBe(true);
    expect(run.keyspace.isWithin(Infinity)).toBe(true);
    complete();
    expect(run.tier.pinsTooMuch).toBe(false);
  },
);

/** Returns a tier with 3,000 cold keys, and with values that cannot spill beyond its resident limit. */
function fullOfLargeValues(): Tiered {
  const run = new Tiered();
  run.fill(3000);
  for (let n = 0; run.keyspace.isWithin(Infinity); n++) {
    run.set(`large${n}`, 'x'.repeat(SEGMENT_BYTES * 2));
    run.settle();
  }
  return run;
}

function coldKeysOf(run: Tiered): number {
  return Array.from({ length: 3000 }, (_, n) => run.isCold(`k${n}`)).filter(Boolean).length;
}

test.each(['allkeys-lru', 'allkeys-lfu', 'allkeys-random'] as const)(
  'at the resident limit, %s evicts the large values and no cold key',
  (policy) => {
    const run = fullOfLargeValues();
    const before = coldKeysOf(run);
    run.keyspace.eviction.rules = { ...LRU, policy };
    for (let n = 0; n < 50; n++) {
      expect(run.keyspace.evictFor(Infinity)).toBe(true);
      run.set(`more${n}`, 'x'.repeat(SEGMENT_BYTES * 2));
      run.settle();
    }
    expect(before).toBeGreaterThan(2950);
    expect(coldKeysOf(run)).toBeGreaterThanOrEqual(before);
  },
);

test('at the resident limit, a write is refused if only cold keys could be evicted', () => {
  const run = fullOfLargeValues();
  for (let n = 0; n < 3000; n++) if (run.isCold(`k${n}`)) run.setExpiry(`k${n}`, 4e12);
  run.settle();
  run.keyspace.eviction.rules = { ...LRU, policy: 'volatile-ttl' };
  expect(run.keyspace.evictFor(Infinity)).toBe(false);
  expect(run.keyspace.statistics.evicted).toBe(0);
});

test('cold keys are evicted if their stubs fill the resident limit', () => {
  const run = new Tiered();
  for (let n = 0; run.keyspace.isWithin(Infinity); n++) {
    run.set(`k${n}`, 'x'.repeat(200));
    if (n % 200 === 0 || run.tier.mustWait) run.settle();
  }
  run.keyspace.eviction.rules = LRU;
  const { coldKeys } = run.tier.statistics;
  for (let n = 0; n < 2000; n++) {
    expect(run.keyspace.isWithin(Infinity) || run.keyspace.evictFor(Infinity)).toBe(true);
    run.set(`new${n}`, 'x');
    if (n % 50 === 0) run.settle();
  }
  expect(run.tier.statistics.coldKeys).toBeLessThan(coldKeys - 500);
});
