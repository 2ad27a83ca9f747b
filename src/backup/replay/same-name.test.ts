/** Tests the choice among archives with one name, and the times of a standby's archive. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { folderAt, lastReport } from '#backup/job/testing/made-backup.ts';
import { findArchive } from '#replicator/standby/locate.ts';
import { ALL, expectReport, failureOf, RecordedCluster } from './testing/recorded-cluster.ts';
import type { RecordedShard } from './testing/recorded-shard.ts';

type Settings = Partial<Pick<RecordedCluster, 'namespace' | 'restoredFrom'>>;

/** Archives a cluster that sets the key `a` to its ID, and lives for two seconds. */
async function archived(
  id: string,
  fromMs: number,
  beside?: RecordedCluster,
  settings: Settings = {},
): Promise<RecordedCluster> {
  const cluster = Object.assign(await RecordedCluster.create(id, beside?.folder), settings);
  (await cluster.addShard('0001', ALL)).write(fromMs, (keys) => keys.set('a', id));
  await cluster.takeBase(fromMs);
  await cluster.store(fromMs + 2000);
  return cluster;
}

/** Returns a standby of `source` whose clock is 50 s ahead of the data that it receives. */
async function standby(beside?: RecordedCluster): Promise<[RecordedCluster, RecordedShard]> {
  const cluster = await RecordedCluster.create('standby', beside?.folder);
  const shard = await cluster.addShard('0001', ALL);
  shard.setFollowing(0, true);
  shard.receive(51_000, { clusterId: 'source', timeMs: 1000 }, (keys) => keys.set('a', '1'));
  await cluster.takeBase(51_000);
  shard.receive(52_000, { clusterId: 'source', timeMs: 2000 }, (keys) => keys.set('a', '2'), 3);
  shard.receive(53_000, { clusterId: 'source', timeMs: 3000 }, (keys) => keys.set('a', '3'));
  await cluster.store(60_000, 2);
  return [cluster, shard];
}

test("the restore's own namespace comes first, although another has a newer archive", async () => {
  const prod = await archived('prod', 1000, undefined, { namespace: 'prod' });
  const staging = await archived('staging', 2000, prod, { namespace: 'staging' });
  expect(await prod.plan('latest')).toMatchObject({ clusterId: 'prod', namespace: 'prod' });
  expect(await failureOf(prod.plan(3500))).toMatch(/^NotRestorable/);
  expect(await staging.stringsAt('latest')).toEqual(['0001 a=staging']);
  prod.namespace = 'third';
  expect(await failureOf(prod.plan('latest'))).toMatch(/^Ambiguous/);
});

test('a re-created cluster makes the name ambiguous, and the refusal describes each archive', async () => {
  const first = await archived('first', 1000);
  await archived('second', 7000, first);
  for (const time of ['latest', 'beforeFlush', 1500] as const) {
    expect(await failureOf(first.plan(time))).toMatch(
      /^Ambiguous: .*--cluster-id or restoreFrom.clusterId .*second .*; first \(namespace app, writable, \S+:01.000Z to \S+:02.999Z, 1 keys and \d+ bytes/,
    );
  }
  const task = { ...first.replayTask('latest'), task: 'plan', clusterId: 'first' } as const;
  expect(await lastReport(task)).toMatchObject({ clusterId: 'first', timeMs: 2999 });
});

test('in a line of descent, the time selects the cluster and beforeFlush searches only the newest', async () => {
  const first = await archived('first', 1000);
  first.shards[0].write(3500, ({ keyspace }) => keyspace.flushAll());
  await first.store(4000);
  await archived('second', 7000, first, { restoredFrom: 'first' });
  expect(await first.plan(1500)).toMatchObject({ clusterId: 'first' });
  expect(await first.stringsAt('latest')).toEqual(['0001 a=second']);
  expect(await failureOf(first.plan('beforeFlush'))).toMatch(/^NoFlush/);
  const source = { clusterName: 'shop', clusterId: '' };
  expect(await findArchive(first.archive.store, source, 'new')).toMatchObject({
    clusterId: 'second',
  });
  await first.store(7500);
  expect(await failureOf(first.plan('latest'))).toMatch(/^Ambiguous: .*restored from first/);
});

test('an archive without a lineage is restored by name only if it is the only candidate', async () => {
  const first = await archived('first', 1000);
  await archived('second', 7000, first, { restoredFrom: 'first' });
  await archived('other', 1000, first, { namespace: 'other' });
  for (const path of globSync(`${first.folder}/shop/*/*.json`))
    writeFileSync(path, readFileSync(path, 'utf8').replace('"lineage"', '"unknown"'));
  expect(await failureOf(first.plan('latest'))).toMatch(/^Ambiguous/);
  first.namespace = 'other';
  expect(await first.stringsAt('latest')).toEqual(['0001 a=other']);
});

test("a standby's archive has the times of its source", async () => {
  const [cluster] = await standby();
  expect(await cluster.plan('latest')).toMatchObject({ timeMs: 3000 });
  expect(await cluster.plan(2999)).toMatchObject({ timeMs: 2000 });
  for (const [time, value] of [
    [1999, 1],
    [2000, 2],
    [2999, 2],
    ['latest', 3],
  ] as const)
    expect(await cluster.stringsAt(time)).toEqual([`0001 a=${value}`]);
  expect(await failureOf(cluster.plan(55_000))).toMatch(/^NotRestorable: .*time is .*:03.000Z$/);
  const query = { key: btoa('a'), database: 0, period: { fromMs: 0, toMs: 1e15 }, limit: 9 };
  expect(
    await lastReport({
      ...folderAt(cluster.folder),
      ...query,
      task: 'history',
      cluster: 'shop',
      clusterId: '',
    }),
  ).toMatchObject({
    windows: [{ fromMs: 1000, toMs: 3000 }],
    events: [{ timeMs: 1000 }, { timeMs: 2000 }, { timeMs: 3000 }],
  });
});

test('latest keeps the streams that are ahead, and its plan is reproducible', async () => {
  const [cluster, shard] = await standby();
  shard.receive(61_000, { clusterId: 'source', timeMs: 4000, stream: '0002' }, (keys) =>
    keys.set('b', '4'),
  );
  await cluster.store(62_000);
  const { timeMs, base, cuts } = expectReport('plan', await cluster.plan('latest'));
  expect(timeMs).toBe(3000);
  const indexes = { '0001': cuts[0].index };
  expect(await cluster.stringsAt(timeMs, { base, indexes })).toEqual(['0001 a=3', '0001 b=4']);
  expect(await cluster.stringsAt(timeMs)).toEqual(['0001 a=3']);
});

test('the time between the last received write and a promotion is not restorable', async () => {
  const [cluster, shard] = await standby();
  shard.setFollowing(61_000, false);
  shard.write(62_000, (keys) => keys.set('a', 'own'));
  await cluster.store(63_000);
  expect(await failureOf(cluster.plan(30_000))).toMatch(
    /^NotRestorable: .*standby.*:03.000Z and .*:01:01.000Z$/,
  );
  expect(await cluster.stringsAt(61_000)).toEqual(['0001 a=3']);
  expect(await cluster.stringsAt('latest')).toEqual(['0001 a=own']);
});

test('a standby never wins over its source until it is promoted', async () => {
  const source = await archived('source', 1000);
  const [cluster, shard] = await standby(source);
  expect(await source.plan('latest')).toMatchObject({ clusterId: 'source' });
  shard.setFollowing(61_000, false);
  await cluster.store(63_000);
  expect(await source.plan('latest')).toMatchObject({ clusterId: 'standby' });
  await source.store(62_000);
  expect(await failureOf(source.plan('latest'))).toMatch(
    /^Ambiguous: .*promoted standby of source/,
  );
});
