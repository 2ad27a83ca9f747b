import { expect, test } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Prng } from '#base/prng.ts';
import { Collector } from '#storage/keyspace/testing/collector.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { EVICTION_POLICIES, type EvictionPolicy } from './eviction.ts';

const KEYS = 2000;
const VALUE = 'v'.repeat(100);

function setPolicy(keyspace: Keyspace, policy: EvictionPolicy, decayMinutes = 1): void {
  keyspace.eviction.rules = { policy, samples: 5, logFactor: 10, decayMinutes };
}

/** Creates keys `0` to `KEYS - 1`. Even keys expire, and lower keys expire sooner. */
function filled(policy: EvictionPolicy, driver = new Driver('primary')): Driver {
  const { keyspace } = driver;
  keyspace.nowMs = 1_000_000_000;
  setPolicy(keyspace, policy);
  for (let i = 0; i < KEYS; i++) {
    driver.set(String(i), VALUE, i % 2 === 0 ? 2_000_000_000 + i * 1000 : 0);
  }
  return driver;
}

function exists(driver: Driver, i: number): boolean {
  const name = new TextEncoder().encode(String(i));
  return driver.keyspace.peek(name, 0, name.length) !== 'none';
}

/** Evicts about this share of the used memory and returns the numbers of the evicted keys. */
function evict(driver: Driver, share: number): number[] {
  const { keyspace } = driver;
  const limit = keyspace.memoryBytes * (1 - share);
  expect(keyspace.evictSlice(limit, Infinity)).toBe(true);
  expect(keyspace.memoryBytes).toBeLessThanOrEqual(limit);
  // It evicts no more than necessary.
  expect(keyspace.memoryBytes).toBeGreaterThan(limit - 1000);
  return Array.from({ length: KEYS }, (_, i) => i).filter((i) => !exists(driver, i));
}

for (const policy of EVICTION_POLICIES.filter((name) => name !== 'noeviction')) {
  test(`${policy} evicts just enough without waiting for a commit, and replicas delete the same keys`, () => {
    const driver = filled(policy);
    const { keyspace } = driver;
    keyspace.committed(keyspace.openBatch);
    keyspace.openBatch++;
    const before = keyspace.digest();
    const gone = evict(driver, 0.25);
    expect(gone.length).toBeGreaterThan(KEYS / 5);
    expect(gone.length).toBeLessThan(KEYS / 2);
    expect(keyspace.statistics.evicted).toBe(gone.length);
    const mayStay = policy.startsWith('volatile') ? 1 : 2;
    expect(gone.filter((i) => i % 2 === mayStay)).toEqual([]);
    const replica = new Driver('replica');
    const effects = keyspace.effects.copy();
    replica.keyspace.apply(effects, 0, effects.length);
    expect(replica.keyspace.digest()).toBe(keyspace.digest());
    expect(keyspace.undo(keyspace.openBatch - 1)).toBe(true);
    expect(keyspace.digest()).toBe(before);
  });
}

test('eviction reports failure if no key is evictable, and keeps the other keys', () => {
  const driver = filled('volatile-lru');
  const { keyspace } = driver;
  expect(keyspace.evictSlice(0, Infinity)).toBe(false);
  expect(keyspace.size).toBe(KEYS / 2);
  setPolicy(keyspace, 'noeviction');
  expect(keyspace.evictFor(0)).toBe(false);
  expect(keyspace.size).toBe(KEYS / 2);
  setPolicy(keyspace, 'allkeys-lfu');
  expect(keyspace.evictSlice(-1, Infinity)).toBe(false);
  expect(keyspace.size).toBe(0);
});

test('volatile-ttl evicts the keys that expire first', () => {
  const gone = evict(filled('volatile-ttl'), 0.25);
  expect(gone).toEqual(gone.map((_, at) => at * 2));
});

test('one slice evicts no more keys than its limit', () => {
  const { keyspace } = filled('allkeys-random');
  expect(keyspace.evictSlice(0, 200)).toBe(true);
  expect(keyspace.size).toBe(KEYS - 200);
});

/** Accesses each of the keys from `from` to `to` this many `times`. */
function use({ keyspace }: Driver, from: number, to: number, times = 1): void {
  for (let i = from * times; i < to * times; i++) {
    const name = new TextEncoder().encode(String(Math.floor(i / times)));
    keyspace.find(name, 0, name.length);
  }
}

for (const policy of ['allkeys-lru', 'volatile-lru'] as const) {
  test(`${policy} keeps recently used keys`, () => {
    const driver = filled(policy);
    for (let from = 0; from < KEYS; from += KEYS / 40) {
      driver.keyspace.nowMs += 5000;
      use(driver, from, from + KEYS / 40);
    }
    const gone = evict(driver, 0.1);
    // Evicted keys from the more recently used half.
    const late = gone.filter((i) => i >= KEYS / 2);
    expect(late.length).toBeLessThan(gone.length / 20);
  });
}

for (const policy of ['allkeys-lfu', 'volatile-lfu'] as const) {
  test(`${policy} keeps frequently used keys, even if others were used more recently`, () => {
    const driver = filled(policy);
    use(driver, 0, KEYS / 2, 60);
    driver.keyspace.nowMs += 30_000;
    use(driver, KEYS / 2, KEYS);
    const gone = evict(driver, 0.1);
    const often = gone.filter((i) => i < KEYS / 2);
    expect(often.length).toBeLessThan(gone.length / 20);
  });
}

test('the LFU counter grows logarithmically and decays over time', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  keyspace.nowMs = 1_000_000_000;
  setPolicy(keyspace, 'allkeys-lfu', 2);
  driver.set('0', 'v');
  const count = (): number => {
    use(driver, 0, 1);
    return keyspace.accessCount;
  };
  expect(count()).toBe(5);
  for (let i = 0; i < 100; i++) use(driver, 0, 1);
  const hundred = count();
  expect(hundred).toBeGreaterThan(6);
  expect(hundred).toBeLessThan(18);
  for (let i = 0; i < 10_000; i++) use(driver, 0, 1);
  const many = count();
  expect(many).toBeGreaterThan(30);
  expect(many).toBeLessThan(80);
  // Setting a new value counts as an access.
  driver.set('0', 'another value, which is longer');
  expect(count()).toBeGreaterThanOrEqual(many);
  const before = count();
  keyspace.nowMs += 10 * 60_000;
  expect(count()).toBe(before - 5);
});

test('a hash with only field expiry is not volatile', () => {
  const driver = filled('volatile-ttl');
  const { keyspace } = driver;
  const key = new TextEncoder().encode('hash');
  keyspace.hashes.setUntil(key, 0, 4, key, 0, 4, 1_500_000_000, key, 0, 4);
  expect(keyspace.evictSlice(0, Infinity)).toBe(false);
  expect(keyspace.size).toBe(KEYS / 2 + 1);
});

/** A tier has its own limit, which replaces `limitBytes`. */
const withoutTier = (): Driver => new Driver('primary', [1, 2], null);

test(`dropped keys of any size cause no eviction while a snapshot holds them (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 10; round++) {
    const driver = filled('allkeys-lru', withoutTier());
    const { keyspace } = driver;
    const slot = keyspace.slotOf(Uint8Array.of(0x7a), 0, 1);
    const kept = KEYS - keyspace.countKeysInSlot(slot);
    const liveBytes = keyspace.memoryBytes;
    const limitBytes = liveBytes * 1.2;
    const count = 1 + random.below(300);
    for (let i = 0; i < count; i++) driver.set(`{z}${i}`, 'v'.repeat(2_000_000 / count));
    keyspace.snapshotScan.begin(new Collector());
    keyspace.dropSlot(slot);
    keyspace.evictFor(limitBytes);
    keyspace.committed(keyspace.openBatch++);
    do keyspace.evictFor(limitBytes);
    while (keyspace.freeSlice(1 + random.below(50)));
    keyspace.evictFor(limitBytes);
    expect(keyspace.size).toBe(kept);
    expect(keyspace.memoryBytes / liveBytes).toBeCloseTo(1, 1);

    keyspace.limitBytes = limitBytes;
    expect(keyspace.awaitsDroppedKeys).toBe(true);
    keyspace.snapshotScan.abandon();
    while (keyspace.freeSlice(1000));
    expect(keyspace.awaitsDroppedKeys).toBe(false);
    keyspace.evictFor(liveBytes / 2);
    expect(keyspace.size).toBeLessThan(kept);
  }
});

test('writes wait for a deleted large value that a snapshot holds', () => {
  const driver = filled('noeviction', withoutTier());
  const { keyspace } = driver;
  keyspace.limitBytes = keyspace.memoryBytes * 2;
  driver.set('z', 'v'.repeat(5_000_000));
  keyspace.snapshotScan.begin(new Collector());
  driver.set('z', 'small');
  keyspace.committed(keyspace.openBatch++);
  expect(keyspace.awaitsDroppedKeys).toBe(true);
  keyspace.snapshotScan.abandon();
  while (keyspace.freeSlice(1000));
  expect(keyspace.awaitsDroppedKeys).toBe(false);
});
