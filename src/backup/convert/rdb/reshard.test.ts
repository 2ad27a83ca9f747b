import { expect, test } from 'vitest';
import { type NewShard, Resharder } from '#backup/convert/reshard.ts';
import { exportRdb, loadRdb, RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { Prng } from '#base/prng.ts';
import { seeds } from '#base/testing/seeds.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { drawSamples } from '#storage/rdb/testing/forms.ts';
import { load } from '#storage/snapshot/testing/file.ts';
import { importRdb, planImport } from './import.ts';
import { RdbReader } from './reader.ts';

/** Splits an RDB file into the initial snapshots of two shards. */
function initialSnapshotsOf(rdb: Uint8Array): { files: Uint8Array[]; digests: string[] } {
  const pieces: Uint8Array[][] = [[], []];
  const shards = pieces.map(
    (all, i): NewShard => ({
      clusterId: 'new',
      name: `000${i + 1}`,
      slots: [i === 0 ? [0, 8191] : [8192, 16_383]],
      voters: ['a'],
      emit: (bytes) => all.push(bytes.slice()),
    }),
  );
  const source = { shardTimeMs: 1_000_000, formatLevel: 3, libraries: NO_LIBRARIES };
  const work = new Resharder(shards, [source]);
  const reader = new RdbReader({ open: () => work.visitor(), databases: 16, nowMs: 1_000_000 });
  reader.push(rdb);
  reader.end();
  const digests = work.finish().map(({ digest }) => digest);
  return { files: pieces.map((all) => Buffer.concat(all)), digests };
}

function expectSame(rdb: Uint8Array): void {
  const expected = loadRdb(rdb).driver;
  const { files, digests } = initialSnapshotsOf(rdb);
  const loaded = files.map((file) => load(file));
  expect(loaded.map(({ digest }) => digest)).toEqual(digests);
  const all = new Map(loaded.flatMap(({ driver }) => [...driver.describeAll()]));
  expect(all).toEqual(expected.describeAll());
  for (const { driver } of loaded) {
    for (const key of driver.describeAll().keys()) {
      expect([key, driver.encodingOf(key)]).toEqual([key, expected.encodingOf(key)]);
    }
  }
}

test('each new shard receives the RDB records of its own slots', () => {
  for (const seed of seeds(8)) {
    const file = new RdbFile(11).op(254, 0);
    for (const [i, sample] of drawSamples(new Prng(seed)).entries()) file.value(`key ${i}`, sample);
    expectSame(file.end());
  }
});

test('the files of all shards of a Redis Cluster become one backup part', async () => {
  const text = "#!lua name=mylib\nredis.register_function('f', function() end)";
  const files = [1, 2].map((seed) => {
    const file = new RdbFile(11).bytes(245).string(text);
    for (const [i, sample] of drawSamples(new Prng(seed)).entries()) {
      file.value(`key ${seed} ${i}`, sample);
    }
    return file.end();
  });
  const sources = files.map(
    (bytes) =>
      async function* () {
        yield await Promise.resolve(bytes);
      },
  );
  const plan = await planImport(sources, { databases: 1, nowMs: 1_000_000, shifts: false });
  const pieces: Uint8Array[] = [];
  for await (const piece of importRdb(sources, plan)) pieces.push(piece);
  const part = Buffer.concat(pieces);
  expect(part.length).toBe(plan.sizeBytes);
  const { driver, records } = load(part);
  expect(records).toBe(plan.files[0].records + plan.files[1].records);
  expect([...driver.keyspace.libraries.all.keys()]).toEqual(['mylib']);
  const expected = files.flatMap((file) => [...loadRdb(file).driver.describeAll()]);
  expect(driver.describeAll()).toEqual(new Map(expected));
});

for (const [seed, keys, elements] of [
  [1, 6, 3000],
  [2, 300, 100],
]) {
  test(`large values and streams in an RDB file are split between new shards (seed ${seed})`, async () => {
    const driver = new Driver('primary');
    const changes = new RandomChanges(driver, new Prng(seed), { keys, elements, drops: false });
    for (let i = 0; i < 20 * keys + 2 * elements; i++) changes.change();
    driver.set('long', 'xyz'.repeat(30_000));
    driver.hashSet('of long ones', 'f'.repeat(20_000), 'v'.repeat(50_000));
    expectSame(await exportRdb(driver.keyspace, 12));
  });
}
