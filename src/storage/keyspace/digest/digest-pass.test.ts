import { expect, test } from 'vitest';
import { ByteWriter } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { seeds } from '#base/testing/seeds.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { LARGE_TYPES, makeLarge } from '#storage/keyspace/testing/large-value.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';

const ALL = [0, SLOT_COUNT - 1] as const;
/** Large enough for the value's digest to be cached. */
const ELEMENTS = 2100;
const STEP_BYTES = 16_000;

/** Returns the digest of a fresh copy of the keyspace, which has nothing cached. */
function uncachedDigest({ keyspace }: Driver): string {
  const out = new ByteWriter();
  keyspace.copySlots(...ALL, out).step(Infinity);
  const other = new Driver('replica', [3, 4]).keyspace;
  other.apply(out.bytes, 0, out.length);
  return other.digest();
}

function stepsOfPass({ keyspace }: Driver, between?: (step: number) => void): number {
  const pass = keyspace.startDigestPass(...ALL);
  let steps = 1;
  for (; !pass.step(STEP_BYTES); steps++) between?.(steps);
  return steps;
}

test('a pass that missed a change caches nothing, even if a later pass has begun the same slot', () => {
  const driver = new Driver('primary');
  const setAll = (value: string): void => {
    for (let i = 0; i < 1000; i++) driver.set(`{one}${i}`, value);
  };
  setAll('old');
  const [earlier, later] = [0, 1].map(() => driver.keyspace.startDigestPass());
  expect(earlier.step(1)).toBe(false);
  setAll('new');
  expect(later.step(1)).toBe(false);
  earlier.step(Infinity);
  later.step(Infinity);
  expect(driver.keyspace.digest()).toBe(uncachedDigest(driver));
});

test.each(LARGE_TYPES)(
  'a large %s is digested in steps, and only once even if other keys change',
  (type) => {
    const driver = new Driver('primary');
    makeLarge(driver, 'large', type, ELEMENTS);
    expect(stepsOfPass(driver, (step) => driver.set('{large}beside', `${step}`))).toBeGreaterThan(
      10,
    );
    expect(stepsOfPass(driver)).toBe(1);
    expect(driver.keyspace.digestOf(...ALL)).toBe(uncachedDigest(driver));
  },
);

test('changing a large value invalidates its cached digest', () => {
  const driver = new Driver('primary');
  makeLarge(driver, 'large', 'hash', ELEMENTS);
  stepsOfPass(driver);
  driver.hashSet('large', 'e0', 'other');
  expect(driver.keyspace.digestOf(...ALL)).toBe(uncachedDigest(driver));
});

test('a pass ends even if the value that it digests keeps changing', () => {
  const driver = new Driver('primary');
  makeLarge(driver, 'large', 'hash', ELEMENTS);
  for (let i = 0; i < 1000; i++) driver.set(`{large}${i}`, 'small');
  stepsOfPass(driver, (step) => {
    expect(step).toBeLessThan(20);
    driver.hashSet('large', `e${step}`, 'other');
  });
  expect(driver.keyspace.digestOf(...ALL)).toBe(uncachedDigest(driver));
});

test('an undo that replaces a value invalidates its cached digest', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  makeLarge(driver, 'large', 'set', ELEMENTS);
  const digest = keyspace.digestOf(...ALL);
  const committed = keyspace.openBatch++;
  keyspace.committed(committed);
  keyspace.flushAll();
  makeLarge(driver, 'large', 'string', ELEMENTS);
  expect(keyspace.digestOf(...ALL)).not.toBe(digest);
  expect(keyspace.undo(committed)).toBe(true);
  expect(keyspace.digestOf(...ALL)).toBe(digest);
});

test.each(seeds(2))('a precomputed digest matches the current keys (seed %i)', (seed) => {
  const random = new Prng(seed);
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const changes = new RandomChanges(driver, random, { keys: 3, elements: 400, drops: true });
  for (let round = 0; round < 12; round++) {
    makeLarge(driver, `k${random.below(3)}`, LARGE_TYPES[round % LARGE_TYPES.length], ELEMENTS);
    changes.adopt();
    stepsOfPass(driver, () => {
      if (random.chance(0.05)) changes.change();
      if (!random.chance(0.01)) return;
      expect(keyspace.digest()).toBe(uncachedDigest(driver));
    });
    for (let left = random.below(4); left > 0; left--) changes.change();
    const digest = keyspace.digestOf(...ALL);
    expect({ round, digest }).toEqual({ round, digest: uncachedDigest(driver) });
  }
});
