import { expect, test } from 'vitest';
import { ByteWriter, fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { tableOf } from '#storage/keyspace/databases.ts';
import { Collector } from '#storage/keyspace/testing/collector.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { LARGE_TYPES, makeLarge } from '#storage/keyspace/testing/large-value.ts';
import { type ChangeOptions, RandomChanges } from '#storage/keyspace/testing/random-changes.ts';

function tableOfText(key: string): number {
  return tableOf(fromLatin1(key), 0, key.length);
}

/** Returns the content of a keyspace in a range of slots. */
function contentOf(driver: Driver, first: number, last: number): Map<string, string> {
  const isThere = ([key]: readonly [string, string]): boolean =>
    tableOfText(key) >= first && tableOfText(key) <= last;
  return new Map([...driver.describeAll()].filter(isThere));
}

/** Two shards. The source copies slots to the target while both keep changing. */
class Migration {
  readonly source = new Driver('primary', [1, 2]);
  readonly target = new Driver('primary', [77, 88]);
  readonly random: Prng;
  readonly sourceChanges: RandomChanges;
  readonly out = new ByteWriter();
  #sourceBatch = 1;
  #targetBatch = 1;
  #targetCommitted = 0;

  constructor(seed: number, options: ChangeOptions) {
    this.random = new Prng(seed);
    this.sourceChanges = new RandomChanges(this.source, this.random, options);
  }

  /** Runs one batch on the source. Some batches include a script that is rolled back. */
  changeSource(most: number): Uint8Array {
    const { random, source, sourceChanges: changes } = this;
    const { keyspace } = source;
    for (let i = random.below(most); i > 0; i--) changes.change();
    if (random.chance(0.1)) changes.expireAll();
    if (random.chance(0.05)) {
      const savepoint = keyspace.newSavepoint();
      savepoint.set();
      for (let i = random.below(most); i > 0; i--) changes.change();
      if (savepoint.canRollBack) savepoint.rollBack();
      savepoint.forget();
      changes.adopt();
    }
    if (random.chance(0.3)) keyspace.nowMs += random.below(40);
    const effects = source.takeEffects();
    keyspace.openBatch = ++this.#sourceBatch;
    keyspace.committed(this.#sourceBatch - 1);
    keyspace.freeSlice(20);
    return effects;
  }

  /** Changes the target's own keys, which are all in other slots, and sometimes undoes uncommitted batches. */
  changeTarget(names: readonly string[], most: number): void {
    const { random, target } = this;
    const { keyspace } = target;
    for (let i = names.length === 0 ? 0 : random.below(most); i > 0; i--) {
      const name = names[random.below(names.length)];
      const choice = random.below(20);
      if (choice < 8) target.set(name, 'x'.repeat(random.below(50)), random.below(2) * 2_000_000);
      else if (choice < 14) target.delete(name);
      else if (choice === 19) keyspace.flushAll();
      else if (target.find(name) === null) target.setAdd(name, `m${random.below(10)}`);
      else target.rename(name, `${name} {${name}}`);
    }
    target.takeEffects();
    keyspace.openBatch = ++this.#targetBatch;
    if (random.chance(0.2) && keyspace.undo(this.#targetCommitted)) {
      this.#targetBatch = this.#targetCommitted + 1;
      keyspace.openBatch = this.#targetBatch;
    }
    if (random.chance(0.4)) {
      this.#targetCommitted = this.#targetBatch - 1;
      keyspace.committed(this.#targetCommitted);
    }
    if (keyspace.snapshotScan.active) keyspace.snapshotScan.step(1 + random.below(20));
    keyspace.freeSlice(20);
    keyspace.compactSlice(20);
  }

  /** Copies slots to the target's staged keys, in steps of about `stepBytes`. */
  copy(first: number, last: number, stepBytes: number): void {
    const { random, source, target, out } = this;
    const others = Array.from({ length: 30 }, (_, i) => `t${i}`).filter(
      (name) => tableOfText(name) < first || tableOfText(name) > last,
    );
    const copy = source.keyspace.copySlots(first, last, out);
    const deliver = (): void => {
      target.keyspace.staged.apply(out.bytes, 0, out.length);
      out.clear();
    };
    for (let isDone = false; !isDone;) {
      isDone = copy.step(1 + random.below(random.chance(0.1) ? 100 * stepBytes : stepBytes));
      if (random.chance(0.5)) deliver();
      this.changeTarget(others, 10);
      if (copy.needsWritePause && !isDone) continue;
      const effects = this.changeSource(12);
      copy.forward(effects, 0, effects.length);
    }
    if (random.chance(0.2)) target.keyspace.flushAll();
    deliver();
  }

  commitTarget(): void {
    this.#targetCommitted = this.#targetBatch;
    this.target.keyspace.openBatch = ++this.#targetBatch;
    this.target.keyspace.committed(this.#targetCommitted);
  }

  /** Deletes all keys and returns the memory and key counts that remain. */
  left(): number[] {
    return [this.source, this.target].flatMap(({ keyspace }) => {
      keyspace.flushAll();
      keyspace.openBatch += 1;
      keyspace.committed(keyspace.openBatch - 1);
      while (keyspace.freeSlice(100));
      return [keyspace.memoryBytes, keyspace.size];
    });
  }
}

for (const [seed, keys, elements] of [
  [1, 12, 8],
  [2, 40, 300],
  [3, 300, 20],
]) {
  test(`copied slots match the final state of the source, despite concurrent changes (seed ${seed})`, () => {
    const migration = new Migration(seed, { keys, elements, drops: true });
    const { random, source, target } = migration;
    for (let round = 0; round < 8; round++) {
      migration.changeSource(keys * 3);
      const first = random.below(random.chance(0.5) ? 1 : SLOT_COUNT);
      const last = random.chance(0.3) ? SLOT_COUNT - 1 : first + random.below(SLOT_COUNT - first);
      target.keyspace.dropSlots(first, last);
      const scanned = target.describeAll();
      const collector = new Collector();
      target.keyspace.snapshotScan.begin(collector);
      migration.copy(first, last, keys * 30);
      const expected = contentOf(source, first, last);
      const digest = source.keyspace.digestOf(first, last);
      const { staged } = target.keyspace;
      expect({ round, digest: staged.digest(first, last) }).toEqual({ round, digest });
      expect(staged.count(first, last)).toBe(source.keyspace.countOf(first, last));
      migration.commitTarget();
      const before = target.describeAll();
      target.keyspace.nowMs = source.keyspace.nowMs;
      staged.adopt(first, last);
      expect(staged.size).toBe(0);
      expect(target.describeAll()).toEqual(new Map([...before, ...expected]));
      expect(target.keyspace.digestOf(first, last)).toBe(digest);
      while (!target.keyspace.snapshotScan.step(100));
      // An undo may have abandoned the scan before it was complete.
      const { seen } = collector;
      expect(seen).toEqual(new Map([...scanned].filter(([key]) => seen.has(key))));
      source.keyspace.dropSlots(first, last);
      expect(contentOf(source, first, last).size).toBe(0);
      migration.sourceChanges.adopt();
      target.keyspace.dropSlots(first, last);
      expect(target.describeAll()).toEqual(before);
    }
    expect(migration.left()).toEqual([0, 0, 0, 0]);
  });
}

for (const [seed, keys, elements] of [
  [4, 3, 400],
  [5, 3, 2000],
]) {
  test(`large values that change while they are copied in parts match the source (seed ${seed})`, () => {
    const migration = new Migration(seed, { keys, elements, drops: false });
    const { random, source, target } = migration;
    for (let round = 0; round < 10; round++) {
      for (let i = 0; i < keys; i++) {
        const type = LARGE_TYPES[random.below(LARGE_TYPES.length)];
        makeLarge(source, `k${i}`, type, (type === 'list' ? 900 : 65) + random.below(700));
      }
      migration.sourceChanges.adopt();
      migration.changeSource(1);
      migration.copy(0, SLOT_COUNT - 1, 600);
      const digest = source.keyspace.digestOf(0, SLOT_COUNT - 1);
      const { staged } = target.keyspace;
      expect({ round, digest: staged.digest(0, SLOT_COUNT - 1) }).toEqual({ round, digest });
      staged.drop(0, SLOT_COUNT - 1);
    }
    expect(migration.left()).toEqual([0, 0, 0, 0]);
  });
}

test('each copy step produces about the requested number of bytes', () => {
  const driver = new Driver('primary');
  for (let i = 0; i < 1000; i++) driver.set(`{slot}${i}`, 'v'.repeat(80));
  const out = new ByteWriter();
  const slot = tableOfText('{slot}');
  const copy = driver.keyspace.copySlots(slot, slot, out);
  let steps = 0;
  for (let isDone = false; !isDone; steps++) {
    const before = out.length;
    isDone = copy.step(1000);
    expect(out.length - before).toBeLessThan(1200);
  }
  expect(copy.keys).toBe(1000);
  expect(steps).toBeGreaterThan(90);
  expect(latin1(out.bytes, 0, out.length)).toContain('{slot}999');
});
