import { expect, test } from 'vitest';
import { latin1, utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { readVersion } from '#storage/snapshot/format.ts';
import { fileOf, HEAD, load } from '#storage/snapshot/testing/file.ts';
import type { Keyspace } from './keyspace.ts';
import { Driver } from './testing/driver.ts';

const EMPTY = '0'.repeat(32);

function put({ keyspace }: Driver, name: string, source: string): void {
  keyspace.libraries.put({ name, source: utf8(source) });
}

function held({ libraries }: Keyspace): Map<string, string> {
  return new Map(
    [...libraries.all].map(([name, { source }]) => [name, latin1(source, 0, source.length)]),
  );
}

function fromSnapshot({ keyspace }: Driver): Driver {
  const file = fileOf(keyspace, { ...HEAD, formatLevel: 3, libraries: keyspace.libraries.all });
  expect(readVersion(file)).toBe(4);
  const { driver, digest } = load(file);
  expect(digest).toBe(keyspace.digest());
  return driver;
}

for (const seed of seeds(3)) {
  test(`libraries match a simple map model on replicas, after undo and after loading a snapshot (seed ${seed})`, () => {
    const random = new Prng(seed);
    const primary = new Driver('primary');
    const { keyspace } = primary;
    let replica = new Driver('replica', [7, 8]);
    let openBatch = 1;
    for (let round = 0; round < 40; round++) {
      const states = [held(keyspace)];
      const effects: Uint8Array[] = [];
      const batches = 1 + random.below(4);
      for (let batch = 0; batch < batches; batch++) {
        const model = new Map(states[batch]);
        for (let left = random.below(4); left > 0; left--) {
          const name = `lib${random.below(5)}`;
          keyspace.beginCommand();
          if (random.chance(0.1)) {
            keyspace.flushAll();
          } else if (model.has(name) && random.chance(0.4)) {
            keyspace.libraries.delete(name);
            model.delete(name);
          } else {
            const source = `${'-'.repeat(random.below(200))}${round}`;
            put(primary, name, source);
            primary.set(name, source);
            model.set(name, source);
          }
        }
        expect(held(keyspace)).toEqual(model);
        states.push(model);
        effects.push(primary.takeEffects());
        keyspace.openBatch = openBatch + batch + 1;
      }
      // Commit the first `kept` batches and undo the rest.
      const kept = random.below(batches + 1);
      expect(keyspace.undo(openBatch + kept - 1)).toBe(true);
      openBatch += kept;
      keyspace.openBatch = openBatch;
      keyspace.committed(openBatch - 1);
      expect(held(keyspace)).toEqual(states[kept]);
      for (const bytes of effects.slice(0, kept)) replica.keyspace.apply(bytes, 0, bytes.length);
      if (round % 10 === 0) replica = fromSnapshot(primary);
      expect(held(replica.keyspace)).toEqual(states[kept]);
      expect(replica.keyspace.digest()).toBe(keyspace.digest());
    }
    for (const name of held(keyspace).keys()) keyspace.libraries.delete(name);
    keyspace.flushAll();
    expect(keyspace.digest()).toBe(EMPTY);
  });
}

test('W2: a reader of libraries waits for their last change, unless it was undone', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const waits = (): number => {
    keyspace.beginCommand();
    keyspace.libraries.read();
    return keyspace.awaitedBatch;
  };
  expect(waits()).toBe(0);
  put(driver, 'one', 'a');
  expect(keyspace.awaitedBatch).toBe(1);
  keyspace.openBatch = 2;
  put(driver, 'two', 'b');
  keyspace.openBatch = 3;
  expect([waits(), driver.awaitedBatchOf('one')]).toEqual([2, 0]);
  expect(keyspace.undo(1)).toBe(true);
  expect(waits()).toBe(1);
  keyspace.committed(1);
  expect(waits()).toBe(0);
});

test('libraries count toward memory and the digest, survive FLUSHALL and are removed by clear()', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  put(driver, 'one', 'x'.repeat(100_000));
  expect(keyspace.memoryBytes).toBeGreaterThan(100_000);
  expect(keyspace.memoryBytes).toBeLessThan(101_000);
  expect(keyspace.isWithin(50_000)).toBe(false);
  const digest = keyspace.digest();
  keyspace.flushAll();
  expect(keyspace.digest()).toBe(digest);
  put(driver, 'one', 'x'.repeat(100_001));
  expect(keyspace.digest()).not.toBe(digest);
  keyspace.clear();
  expect([keyspace.libraries.all.size, keyspace.memoryBytes]).toEqual([0, 0]);
  expect(keyspace.digest()).toBe(EMPTY);
});
