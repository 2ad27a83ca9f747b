import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { HistoryTask } from '#protocol/backup/archive-tasks.ts';
import type { Report } from '#protocol/backup/task.ts';
import { folderAt, lastReport } from '#backup/job/testing/made-backup.ts';
import {
  ALL,
  expectReport,
  failureOf,
  RecordedCluster,
  UPPER,
} from '#backup/replay/testing/recorded-cluster.ts';
import { rangeName } from '#backup/timeline/names.ts';
import { latin1, utf8 } from '#base/bytes.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';

function history(
  { folder }: RecordedCluster,
  query: Partial<HistoryTask> = {},
): Promise<Report | undefined> {
  const defaults = { key: btoa('a'), database: 0, period: { fromMs: 0, toMs: 1e15 }, limit: 100 };
  return lastReport({
    ...folderAt(folder),
    task: 'history',
    cluster: 'shop',
    clusterId: '',
    ...defaults,
    ...query,
  });
}

async function events(
  cluster: RecordedCluster,
  query: Partial<HistoryTask> = {},
): Promise<string[]> {
  const report = expectReport('history', await history(cluster, query));
  return report.events.map(({ timeMs, type, detail }) => `${timeMs} ${type}: ${detail}`);
}

test('the history of a key follows it across shards, and omits migrations, reads and other keys', async () => {
  const cluster = await RecordedCluster.create();
  const source = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1);
  const target = await cluster.addShard('0002');
  source.write(10, (keys) => [keys.hashSet('a', 'f', '1'), keys.hashSet('a', 'g', '2')]);
  source.write(20, (keys) => keys.copy('a', '{a}copy'));
  source.write(30, ({ keyspace }) => keyspace.libraries.put({ name: 'a', source: utf8('x') }));
  Array.from(source.migrate(target, UPPER));
  target.write(40, (keys) => keys.rename('a', '{a}old'));
  target.write(50, (keys) => keys.copy('{a}copy', 'a'));
  target.write(60, (keys) => [keys.rename('{a}old', 'a'), keys.setExpiry('a', 65)]);
  target.write(70, (keys) => keys.get('a'));
  target.write(80, ({ keyspace }) => keyspace.flushAll());
  await cluster.store(100);
  expect(await events(cluster)).toEqual([
    '10 change: hash fields set',
    '40 delete: renamed or moved away',
    '50 change: copied from another key',
    '60 change: renamed or moved from another key',
    '60 change: expiry changed',
    '70 delete: expired',
    '80 flush: all keys deleted',
  ]);
  expect(await events(cluster, { key: null })).toEqual(['80 flush: all keys deleted']);
  expect(await events(cluster, { period: { fromMs: 40, toMs: 50 } })).toHaveLength(2);
  expect(await history(cluster, { limit: 7 })).toMatchObject({
    isTruncated: false,
    windows: [{ fromMs: 1, toMs: 99 }],
  });
  expect(await failureOf(history(cluster, { database: 16 }))).toContain('from 0 to 15');
  expect(await failureOf(history(cluster, { limit: 0 }))).toContain('the limit must be');
});

test('the history follows MOVE and SWAPDB, including a swap before the base', async () => {
  const cluster = await RecordedCluster.create();
  cluster.clusterMode = false;
  const shard = await cluster.addShard('0001', ALL);
  const stored = `${latin1(prefixOf(3))}a`;
  shard.write(1, ({ keyspace }) => keyspace.databaseMap.swap(0, 3));
  await cluster.takeBase(1);
  shard.write(10, (keys) => keys.set(stored, '1'));
  shard.write(20, (keys) => keys.rename(stored, 'a'));
  shard.write(30, ({ keyspace }) => keyspace.databaseMap.swap(5, 6));
  await cluster.takeBase(30);
  shard.write(40, ({ keyspace }) => keyspace.databaseMap.swap(0, 3));
  shard.write(50, (keys) => keys.delete('a'));
  shard.write(60, ({ keyspace }) => keyspace.flush(3));
  await cluster.store(100);
  expect(await events(cluster)).toEqual([
    '10 change: string set',
    '20 delete: renamed or moved away',
    '40 change: database swapped',
    '50 delete: deleted',
  ]);
  const flush = '60 flush: all keys of one database deleted';
  expect(await events(cluster, { database: 3 })).toEqual([
    '20 change: renamed or moved from another key',
    '40 change: database swapped',
    flush,
  ]);
  expect(await events(cluster, { key: null })).toEqual([flush]);
});

test('units that span segments count once, and a limited search reads only the newest ranges', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1);
  for (let timeMs = 1; timeMs <= 6; timeMs++) shard.write(timeMs, (keys) => keys.set('a', 'x'), 4);
  await cluster.store(100, 1);
  expect(await events(cluster)).toEqual(
    [1, 2, 3, 4, 5, 6].map((timeMs) => `${timeMs} change: string set`),
  );
  writeFileSync(join(cluster.folder, rangeName(cluster.archive, shard.chain, 6)), '');
  expect(await history(cluster, { limit: 2 })).toMatchObject({
    isTruncated: true,
    events: [{ timeMs: 5 }, { timeMs: 6 }],
  });
  expect(await failureOf(history(cluster))).toMatch(/^Damaged/);
});

test('the history warns if the end of the archive is unreadable', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1);
  const index = shard.write(10, (keys) => keys.set('a', 'x'));
  await cluster.store(100, 1);
  expect(await history(cluster, {})).not.toHaveProperty('warning');
  const last = rangeName(cluster.archive, shard.chain, index + 1);
  writeFileSync(join(cluster.folder, last), '');
  expect(await history(cluster, {})).toMatchObject({ warning: expect.stringContaining(last) });
});

test('a mass deletion spans entries and segments, and has the time of its first deletion', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1);
  const remove = (timeMs: number, length: number): number =>
    shard.write(timeMs, (keys) =>
      Array.from({ length }, (_, i) => [keys.set(`${i}`, 'x'), keys.delete(`${i}`)]),
    );
  remove(10_000, 999);
  remove(20_000, 1);
  for (let step = 0; step < 20; step++) remove(21_000 + 500 * step, 250);
  remove(60_000, 1000);
  await cluster.store(99_000, 1);
  expect(await events(cluster, { key: null })).toEqual([
    '20000 massDeletion: 5,001 keys deleted',
    '60000 massDeletion: 1,000 keys deleted',
  ]);
});
