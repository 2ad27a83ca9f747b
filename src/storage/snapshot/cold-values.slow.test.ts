import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import {
  RESIDENT_BYTES,
  SEGMENT_BYTES,
  Tiered,
  valueOf,
} from '#storage/keyspace/testing/tiered.ts';
import { SnapshotReader } from './reader.ts';
import { FileMaker, fileOf, load } from './testing/file.ts';

const KEYS = 5000;

function finish(run: Tiered, { writer }: FileMaker): void {
  while (!writer.step(100, false)) if (writer.isWaiting) run.file.settle();
}

test('a snapshot loads no value, never blocks, and reads the file at most once', () => {
  const run = new Tiered();
  run.fill(KEYS);
  const before = run.tier.statistics;
  const maker = new FileMaker();
  maker.writer.begin(run.keyspace);
  finish(run, maker);
  const { loads, readBytes } = run.tier.statistics;
  expect([loads, run.file.counts.blockingReads]).toEqual([before.loads, 0]);
  expect(readBytes - before.readBytes).toBeLessThanOrEqual(before.fileBytes);
  expect(load(maker.bytes).driver.keyspace.digest()).toBe(run.keyspace.digest());
});

test('large cold values are stored in parts, between those of large hot values', () => {
  const run = new Tiered('eager', new MemoryTierFile(1 << 20));
  for (const name of ['cold', 'hot']) {
    run.set(`${name}:string`, valueOf(name, 0, 50_000));
    run.hashSet(`${name}:hash`, 'f'.repeat(20_000), valueOf(name, 0, 40_000));
    for (let n = 0; n < 2000; n++) {
      run.push(`${name}:list`, false, `element ${n}`);
      run.sortedSetAdd(`${name}:zset`, n, `member ${n}`);
      run.setAdd(`${name}:set`, `member ${n}`);
    }
    run.set(name.repeat(6000), 'a long name');
    if (name === 'cold') run.spillAll();
  }
  expect(run.tier.statistics.coldKeys).toBe(6);
  expect(load(fileOf(run.keyspace)).driver.describeAll()).toEqual(run.describeAll());
});

test.each([0, 1, 30, 10_000])(
  'a flush after %i steps neither removes keys from a snapshot nor revives them in the next',
  (steps) => {
    const run = new Tiered();
    run.fill(3000);
    const digest = run.keyspace.digest();
    const maker = new FileMaker();
    maker.writer.begin(run.keyspace);
    for (let step = 0; step < steps; step++) maker.writer.step(100, false);
    run.keyspace.flushAll();
    run.fill(2500, 1);
    finish(run, maker);
    expect(load(maker.bytes).digest).toBe(digest);
    // The flushed stubs are not freed yet, so their items are still live.
    const next = load(fileOf(run.keyspace));
    expect([next.records, next.digest]).toEqual([2500, run.keyspace.digest()]);
  },
);

test('an undone flush abandons the scan, whose marks do not reach the next snapshot', () => {
  const run = new Tiered();
  run.fill(3000);
  const digest = run.keyspace.digest();
  const maker = new FileMaker();
  maker.writer.begin(run.keyspace);
  while (!maker.writer.isWaiting) maker.writer.step(100, false);
  run.keyspace.flushAll();
  run.keyspace.undo(run.keyspace.openBatch - 1);
  expect(maker.writer.step(100)).toBe(false);
  expect(maker.writer.abandoned).toBe(true);
  expect(load(fileOf(run.keyspace))).toMatchObject({ records: 3000, digest });
});

test('a paused snapshot pins no space in the file', () => {
  const slots = Math.floor((1.5 * KEYS * 1100) / SEGMENT_BYTES);
  const run = new Tiered(RESIDENT_BYTES, new MemoryTierFile(SEGMENT_BYTES, slots));
  run.fill(KEYS);
  const digest = run.keyspace.digest();
  const maker = new FileMaker();
  maker.writer.begin(run.keyspace);
  for (const version of [1, 2, 3]) run.fill(KEYS, version);
  expect(run.keyspace.hotBytes).toBeLessThan(run.tier.limitBytes);
  finish(run, maker);
  expect(load(maker.bytes).digest).toBe(digest);
});

test.each([1, 2, 3, 4])(
  'a snapshot is exact while keys change, spill and move (seed %i)',
  (seed) => {
    const run = new Tiered('eager');
    const random = new Prng(seed);
    const changes = new RandomChanges(run, random, { keys: 60, elements: 150, drops: seed > 2 });
    for (let round = 0; round < 4; round++) {
      for (let step = 0; step < 200; step++) changes.change();
      const digest = run.keyspace.digest();
      const maker = new FileMaker();
      maker.writer.begin(run.keyspace);
      while (!maker.writer.step(8, random.chance(0.1))) {
        changes.change();
        if (random.chance(0.3)) run.file.pending.splice(random.below(3), 1)[0]?.();
        if (random.chance(0.1)) run.commit();
      }
      expect(load(maker.bytes).driver.keyspace.digest()).toBe(digest);
    }
  },
);

test('a snapshot loads within the resident limit, even if open values spill and move', () => {
  const source = new Tiered();
  source.fill(KEYS);
  for (let n = 0; n < 400; n++) source.hashSet(`hash${n % 4}`, `f${n}`, valueOf('f', n, 100));
  const maker = new FileMaker();
  maker.writer.begin(source.keyspace);
  // Each change opens a large value, so the parts of all four are interleaved.
  for (let n = 0; n < 400; n++) source.hashSet(`hash${n % 4}`, `f${n}`, 'changed');
  finish(source, maker);
  const file = maker.bytes;
  for (const residentBytes of [RESIDENT_BYTES, 'eager'] as const) {
    const { keyspace, tier } = new Tiered(residentBytes, undefined, 'replica');
    const reader = new SnapshotReader(keyspace);
    for (let at = 0; at < file.length; at += 20_000) {
      reader.push(file.subarray(at, at + 20_000));
      tier.relieve();
      expect(keyspace.hotBytes).toBeLessThan(tier.limitBytes + 4.1 * SEGMENT_BYTES);
    }
    expect(keyspace.digest()).toBe(reader.end().digest);
  }
});
