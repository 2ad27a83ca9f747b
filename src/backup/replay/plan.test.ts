import { globSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { lastReport } from '#backup/job/testing/made-backup.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { StoreError } from '#backup/store/store.ts';
import { replay } from './replay.ts';
import {
  ALL,
  expectReport,
  failureOf,
  LOWER,
  RecordedCluster,
  UPPER,
} from './testing/recorded-cluster.ts';

test('a cut precedes the first later entry, and starts from the newest base before it', async () => {
  const cluster = await RecordedCluster.create();
  expect(await failureOf(cluster.plan('latest'))).toMatch(/^NoArchive: .* no log archive of shop/);
  const shard = await cluster.addShard('0001', ALL);
  expect(await failureOf(cluster.plan('latest'))).toMatch(/^NoArchive: .* no base backup/);
  const older = await cluster.takeBase(1000);
  const index = shard.write(2000);
  shard.write(3000);
  const newer = await cluster.takeBase(3000);
  await cluster.store(5000, 5);
  const early = { base: older.backup, cuts: [{ shard: '0001', index, timeMs: 2000 }] };
  expect(await cluster.plan(2000)).toMatchObject(early);
  expect(await cluster.plan(2999)).toMatchObject(early);
  expect(await cluster.plan('latest')).toMatchObject({ base: newer.backup, timeMs: 4999 });
  expect(await cluster.plan('latest', { indexes: { '0001': index } })).toMatchObject(early);
  for (const indexes of [{ '0001': 1 }, { '0001': 99 }, { '0001': 5.5 }, { '0002': 5 }]) {
    expect(await failureOf(cluster.plan(4000, { indexes }))).toMatch(/^NotRestorable: .* shard/);
  }
  expect(await failureOf(cluster.plan(999))).toMatch(/^NotRestorable: .*time is .*:01.000Z$/);
  expect(await failureOf(cluster.plan(5000))).toMatch(/^NotRestorable: .*time is .*:04.999Z$/);
  expect(await failureOf(cluster.plan(1e300))).toMatch(/^NotRestorable/);
  expect(await failureOf(cluster.plan(4000, { base: 'other' }))).toContain(newer.backup);
  expect(await failureOf(cluster.plan('beforeFlush'))).toMatch(/^NoFlush/);
});

test('a base is not used for a time before its last write', async () => {
  const cluster = await RecordedCluster.create();
  (await cluster.addShard('0001', ALL)).write(1005, (keys) => keys.set('a', '1'));
  await cluster.takeBase(1000);
  await cluster.store(2000, 3);
  expect(await failureOf(cluster.plan(1004))).toMatch(/time is .*:01.005Z$/);
  expect(await cluster.plan(1005)).toMatchObject({ type: 'plan' });
});

test('the sides of a fork are never spliced, and the base chooses between them', async () => {
  const cluster = await RecordedCluster.create();
  const lost = await cluster.addShard('0001', ALL);
  const first = await cluster.takeBase(1000);
  lost.write(1500, (keys) => keys.set('a', 'lost'));
  await cluster.store(3000);
  const recovered = await cluster.addShard('0001', ALL, 'Recovered');
  const second = await cluster.takeBase(2000, [recovered]);
  recovered.write(2200, (keys) => keys.set('b', 'new'));
  await cluster.store(5000, 100, [recovered]);
  expect(await failureOf(cluster.plan(2500))).toMatch(
    new RegExp(`^Ambiguous: .*${first.backup}, ${second.backup}`),
  );
  expect(await cluster.stringsAt(2500, { base: first.backup })).toEqual(['0001 a=lost']);
  expect(await cluster.stringsAt(2500, { base: second.backup })).toEqual(['0001 b=new']);
  expect(await failureOf(cluster.plan(4000, { base: first.backup }))).toMatch(/^NotRestorable/);
});

test('beforeFlush precedes the flush in every shard, and its plan is reproducible', async () => {
  const cluster = await RecordedCluster.create();
  const lower = await cluster.addShard('0001', LOWER);
  const upper = await cluster.addShard('0002', UPPER);
  const idle = await cluster.addShard('0003');
  await cluster.takeBase(1000);
  for (const shard of [lower, upper, idle])
    shard.write(2000, ({ keyspace }) => keyspace.flushAll());
  lower.write(90_000, (keys) => keys.set('b', 'same millisecond'));
  lower.write(90_000, ({ keyspace }) => keyspace.flushAll(), 2);
  upper.write(89_000, (keys) => keys.set('a', 'before'));
  upper.write(91_000, (keys) => keys.set('a', 'between'));
  upper.write(92_000, ({ keyspace }) => keyspace.flushAll());
  await cluster.store(99_000);
  const expected = ['0001 b=same millisecond', '0002 a=before'];
  expect(await cluster.stringsAt('beforeFlush')).toEqual(expected);
  const { timeMs, base, cuts } = expectReport('plan', await cluster.plan('beforeFlush'));
  const indexes = Object.fromEntries(cuts.map(({ shard, index }) => [shard, index]));
  expect(timeMs).toBe(89_999);
  expect(await cluster.stringsAt(timeMs, { base, indexes })).toEqual(expected);
});

/** Returns a cluster that was flushed at 1.5 s, and whose archive has a gap from 3 s to 4 s. */
async function withGap(): Promise<RecordedCluster> {
  const cluster = await RecordedCluster.create();
  const before = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  before.write(1500, ({ keyspace }) => keyspace.flushAll());
  await cluster.store(3000);
  const after = await cluster.addShard('0001', ALL, 'Recovered');
  await cluster.takeBase(4000, [after]);
  await cluster.store(5000, 1, [after]);
  await cluster.store(6000, 1, [after]);
  return cluster;
}

test('beforeFlush is refused if a later flush may be in a gap', async () => {
  const refusal = await failureOf((await withGap()).plan('beforeFlush'));
  expect(refusal).toMatch(/^Ambiguous: a gap .*:01.499Z .*:02.999Z/);
});

test('beforeFlush is refused if a gap follows the last window', async () => {
  const cluster = await RecordedCluster.create();
  const before = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  before.write(1500, ({ keyspace }) => keyspace.flushAll());
  await cluster.store(3000);
  await cluster.addShard('0001', ALL, 'Recovered');
  expect(await failureOf(cluster.plan('beforeFlush'))).toMatch(/^Ambiguous: a gap /);
});

test('beforeFlush is refused if the archiver was killed, or is behind a cluster that exists', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  shard.write(1500, ({ keyspace }) => keyspace.flushAll());
  await cluster.store(3000);
  const planAt = (existedAtMs: number): ReturnType<typeof lastReport> =>
    lastReport({ ...cluster.replayTask('beforeFlush'), task: 'plan', existedAtMs });
  const refusal = /^Ambiguous: the archive does not reach the present.*:01.499Z .*999Z/;
  expect(await planAt(3000)).toMatchObject({ timeMs: 1499 });
  expect(await failureOf(planAt(3001))).toMatch(refusal);
  cluster.nextRangeMs = 5000;
  await cluster.store(4000);
  expect(await failureOf(cluster.plan('beforeFlush'))).toMatch(refusal);
});

test('latest and beforeFlush need a time while the cluster has outlived its archive', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  shard.write(1500, ({ keyspace }) => keyspace.flushAll());
  for (const endMs of [3000, 4000]) {
    await cluster.store(endMs);
    expect(await cluster.plan('latest')).toMatchObject({ timeMs: endMs - 1 });
    await cluster.outliveArchive();
  }
  await cluster.outliveArchive();
  expect(globSync(`${cluster.folder}/**/*.outlived`)).toHaveLength(1);
  for (const time of ['latest', 'beforeFlush'] as const)
    expect(await failureOf(cluster.plan(time))).toMatch(/^Ambiguous: .*kept running.*:03.999Z/);
  expect(await cluster.plan(3999)).toMatchObject({ timeMs: 3999 });
});

test('latest works after a disaster, but not behind a cluster that serves', async () => {
  const cluster = await RecordedCluster.create();
  await cluster.addShard('0001', ALL);
  const endMs = Date.now() - 120_000;
  await cluster.takeBase(endMs - 2000);
  cluster.nextRangeMs = 5000;
  await cluster.store(endMs);
  expect(await cluster.plan('latest')).toMatchObject({ timeMs: endMs - 1 });
  const task = { ...cluster.replayTask('latest'), task: 'plan', existedAtMs: endMs + 1 } as const;
  expect(await failureOf(lastReport(task))).toMatch(/^Ambiguous: .*the present/);
});

test('latest refuses an archive that broke off long ago, unless a base backup is named', async () => {
  const cluster = await RecordedCluster.create();
  await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  cluster.nextRangeMs = 5000;
  await cluster.store(3000);
  const failure = await failureOf(cluster.plan('latest'));
  expect(failure).toMatch(/^Ambiguous: the archive breaks off.*:02.999Z/);
  const task = cluster.replayTask('latest');
  const target = { ...task.target, base: failure.split(' ').at(-1) ?? '' };
  expect(await lastReport({ ...task, target, task: 'plan' })).toMatchObject({ timeMs: 2999 });
});

test('a replay to a read-only location fails before it reads any data', async () => {
  const cluster = await RecordedCluster.create();
  await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  await cluster.store(3000);
  const readOnly = new (class extends FolderStore {
    override create(): Promise<void> {
      return Promise.reject(new StoreError('Denied', 'access denied'));
    }
  })(cluster.folder);
  const reports: string[] = [];
  await expect(
    replay(cluster.replayTask('latest'), readOnly, readOnly, ({ type }) => reports.push(type)),
  ).rejects.toMatchObject({ code: 'NotWritable' });
  expect(reports).toEqual(['plan']);
});

test('unreadable objects prevent latest only if they can hold a later time', async () => {
  const cluster = await withGap();
  const objects = (pattern: string): string[] =>
    globSync(`${cluster.folder}/shop/${pattern}`).sort();
  for (const path of [objects('id/*.json')[0], ...objects('*/id/0001-1{.chain,/*}')])
    writeFileSync(path, '');
  expect(await cluster.plan('latest')).toMatchObject({ timeMs: 5999 });
  writeFileSync(objects('*/id/0001-2/*').at(-1) ?? '', '');
  expect(await failureOf(cluster.plan('latest'))).toMatch(/^Damaged: .*:04.999Z$/);
});

test('a RELEASE whose import is not archived is refused, and the refusal names the time before it', async () => {
  const cluster = await RecordedCluster.create();
  const source = await cluster.addShard('0001', ALL);
  const target = await cluster.addShard('0002');
  await cluster.takeBase(1000);
  await cluster.store(9000, 100, [target]);
  source.write(2000);
  Array.from(source.migrate(target, UPPER));
  await cluster.store(4000, 100, [source]);
  expect(await failureOf(cluster.plan(3000))).toMatch(/lacks their import.*time is .*:01.999Z$/);
  expect(await failureOf(cluster.plan('latest'))).toMatch(/^Ambiguous: .*name the time .*:01.999Z/);
});
