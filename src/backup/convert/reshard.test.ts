import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { describeAll } from '#storage/keyspace/testing/model.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { readSnapshotHead } from '#storage/snapshot/reader.ts';
import { fileOf, HEAD, load } from '#storage/snapshot/testing/file.ts';
import { planRdb } from './rdb/export.ts';
import { type NewShard, Resharder } from './reshard.ts';

const ALL_SLOTS = [0, 16_383] as const;
const THIRDS = [[0, 5460] as const, [5461, 10_922] as const, [10_923, 16_383] as const];
const DAY_MS = 86_400_000;
const HALVES = [[0, 8191] as const, [8192, 16_383] as const];

/** Reshards snapshot files into one file for each slot range. */
function reshape(
  sources: readonly Uint8Array[],
  slots: readonly (readonly [number, number])[],
  laterMs = 0,
): { files: Uint8Array[]; digests: string[]; records: number } {
  const pieces: Uint8Array[][] = slots.map(() => []);
  const shards = slots.map(
    (range, i): NewShard => ({
      clusterId: 'new',
      name: `000${i + 1}`,
      slots: [range],
      voters: ['a', 'b', 'c'],
      emit: (bytes) => pieces[i].push(bytes.slice()),
    }),
  );
  const heads = sources.map((source) => readSnapshotHead(source) ?? HEAD);
  const work = new Resharder(shards, heads);
  for (const source of sources) {
    const reader = work.reader(laterMs);
    for (let at = 0; at < source.length; at += 70_001)
      reader.push(source.subarray(at, at + 70_001));
    reader.end();
  }
  const results = work.finish();
  return {
    files: pieces.map((all) => Buffer.concat(all)),
    digests: results.map(({ digest }) => digest),
    records: results.reduce((sum, { records }) => sum + records, 0),
  };
}

/** Reshards a keyspace into three files, then two, then one, and loads the result. */
function thereAndBack(keyspace: Keyspace): ReturnType<typeof load> {
  const thirds = reshape([fileOf(keyspace)], THIRDS);
  const halves = reshape(thirds.files, HALVES);
  const { files, digests, records } = reshape(halves.files, [ALL_SLOTS]);
  expect([thirds.records, halves.records, records]).toEqual(Array(3).fill(keyspace.size));
  expect(digests).toEqual([keyspace.digest()]);
  for (const [i, file] of halves.files.entries()) {
    expect(load(file).driver.keyspace.digest()).toBe(halves.digests[i]);
  }
  return load(files[0]);
}

for (const seed of [1, 2, 3]) {
  test(`splitting and merging shards preserves the data (seed ${seed})`, () => {
    const driver = new Driver('primary');
    const [keys, elements] = [
      [6, 8],
      [60, 300],
      [1500, 20],
    ][seed - 1];
    const changes = new RandomChanges(driver, new Prng(seed), { keys, elements, drops: false });
    for (let i = 0; i < 20 * keys; i++) changes.change();
    const back = thereAndBack(driver.keyspace);
    expect(back.driver.describeAll()).toEqual(driver.describeAll());
  });
}

test('large values are copied intact when their record numbers need more bytes', () => {
  const driver = new Driver('primary');
  for (let key = 0; key < 300; key++) {
    // These sizes fill the blocks up to their limit.
    for (let i = 0; i < 12; i++)
      driver.push(`list:${key}`, false, 'x'.repeat(10_900 + ((key + i) % 40)));
  }
  const back = thereAndBack(driver.keyspace);
  expect(back.driver.keyspace.digest()).toBe(driver.keyspace.digest());
});

for (const seed of [1, 2, 3]) {
  test(`the expiry times of keys and hash fields can be shifted (seed ${seed})`, () => {
    const driver = new Driver('primary');
    const changes = new RandomChanges(driver, new Prng(seed), {
      keys: 60,
      elements: [8, 300, 20][seed - 1],
      drops: false,
    });
    for (let i = 0; i < 1500; i++) changes.change();
    changes.expireAll();
    const { files, digests } = reshape([fileOf(driver.keyspace)], HALVES, DAY_MS);
    for (const held of changes.model.values()) {
      if (held.expiresAtMs !== 0) held.expiresAtMs += DAY_MS;
      if (held.value.type !== 'hash') continue;
      const { times } = held.value;
      for (const [field, time] of times) times.set(field, time + DAY_MS);
    }
    const halves = files.map((file) => load(file));
    expect(halves.map(({ driver: half }) => half.keyspace.digest())).toEqual(digests);
    expect(new Map(halves.flatMap(({ driver: half }) => [...half.describeAll()]))).toEqual(
      describeAll(changes.model),
    );
  });
}

test('expiry times are shifted in large hashes and next to long names and values', () => {
  const driver = new Driver('primary');
  const long = 'x'.repeat(20_000);
  for (const key of ['h', long]) {
    driver.hashSetUntil(key, long, 2_000_000, `${long}1`);
    driver.hashSetUntil(key, 'short', 3_000_000, `${long}2`);
    driver.hashSet(key, `${long}stays`, long);
  }
  for (let i = 0; i < 3000; i++) driver.hashSetUntil('large', `f${i}`, 2_000_000 + i, `${i}`);
  driver.set(`${long}s`, 'v', 2_000_000);
  const { files } = reshape([fileOf(driver.keyspace)], [ALL_SLOTS], DAY_MS);
  const later = load(files[0]).driver;
  expect(later.find(`${long}s`)?.expiresAtMs).toBe(2_000_000 + DAY_MS);
  const timesOf = (key: string): unknown => {
    const value = later.find(key)?.value;
    return value?.type === 'hash' ? value.times : null;
  };
  const expected = new Map([
    [long, 2_000_000 + DAY_MS],
    ['short', 3_000_000 + DAY_MS],
  ]);
  expect([timesOf('h'), timesOf(long)]).toEqual([expected, expected]);
  expect(timesOf('large')).toEqual(
    new Map(Array.from({ length: 3000 }, (_, i) => [`f${i}`, 2_000_000 + i + DAY_MS])),
  );
  const back = reshape(files, [ALL_SLOTS], -DAY_MS);
  expect(back.digests).toEqual([driver.keyspace.digest()]);
});

test('a new file names its new cluster and shard, and keeps no previous users or members', () => {
  const driver = new Driver('primary');
  driver.set('k', 'v');
  const older = fileOf(driver.keyspace, { ...HEAD, shardTimeMs: 5, formatLevel: 2 });
  const { files } = reshape([older, fileOf(new Driver('primary').keyspace)], [ALL_SLOTS]);
  expect(readSnapshotHead(files[0])).toMatchObject({
    clusterId: 'new',
    shard: '0001',
    index: 1,
    term: 1,
    membership: { voters: ['a', 'b', 'c'], learners: [] },
    shardTimeMs: HEAD.shardTimeMs,
    settings: new Uint8Array(0),
    formatLevel: 2,
  });
});

test('a restore and an export skip a key whose slot was not owned by the shard of its part', async () => {
  // `b` and `{b}…` are in the lower half of the slots; `a` is in the upper half.
  const [lower, upper] = [new Driver('primary'), new Driver('primary')];
  for (const [driver, value] of [
    [lower, 'lower'],
    [upper, 'upper'],
  ] as const) {
    driver.set('a', value);
    driver.set('b', value);
    driver.set('{a}long', value.repeat(10_000));
    for (let i = 0; i < 2000; i++) driver.push('{b}list', false, value);
  }
  const expected = new Map([
    ...[...lower.describeAll()].filter(([key]) => key.includes('b')),
    ...[...upper.describeAll()].filter(([key]) => !key.includes('b')),
  ]);
  const files = [fileOf(lower.keyspace), fileOf(upper.keyspace)];

  const pieces: Uint8Array[] = [];
  const emit = (bytes: Uint8Array): void => void pieces.push(bytes.slice());
  const work = new Resharder(
    [{ clusterId: 'c', name: '0001', slots: [ALL_SLOTS], voters: ['a'], emit }],
    [HEAD],
  );
  for (const [i, file] of files.entries()) work.reader().onlySlots([HALVES[i]]).push(file);
  work.finish();
  expect(load(Buffer.concat(pieces)).driver.describeAll()).toEqual(expected);

  const parts = files.map((file, i) => ({ open: () => Readable.from([file]), slots: [HALVES[i]] }));
  expect((await planRdb(parts, 11)).databases).toEqual([{ number: 0, keys: 4, expiring: 0 }]);
});

test('each new shard gets the stored scripts of all parts, up to the limit of one shard', () => {
  const partWith = (prefix: string, count: number): Uint8Array => {
    const { keyspace } = new Driver('primary');
    for (let i = 0; i < count; i++)
      keyspace.scripts.put({ name: prefix + i, source: Uint8Array.of(1) });
    return fileOf(keyspace, { ...HEAD, formatLevel: 6, scripts: keyspace.scripts.all });
  };
  const countsOf = (parts: Uint8Array[]): number[] =>
    reshape(parts, THIRDS).files.map((file) => load(file).driver.keyspace.scripts.all.size);
  expect(countsOf([partWith('a', 2), partWith('a', 3), partWith('b', 1)])).toEqual([4, 4, 4]);
  expect(countsOf([partWith('a', 600), partWith('b', 600)])).toEqual([1000, 1000, 1000]);
});
