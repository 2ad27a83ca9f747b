import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Report } from '#protocol/backup/task.ts';
import { run } from '#backup/job/run-task.ts';
import { folderAt, lastReport } from '#backup/job/testing/made-backup.ts';
import { rangeName } from '#backup/timeline/names.ts';
import { utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { FIRST_PART, LAST_PART } from '#storage/feed/payload.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { jsonType } from '#storage/keyspace/types/json/declaration.ts';
import {
  ALL,
  expectReport,
  failureOf,
  LOWER,
  RecordedCluster,
  UPPER,
} from './testing/recorded-cluster.ts';

test('a replay has all content of its time, expires nothing, and is an ordinary backup', async () => {
  const cluster = await RecordedCluster.create();
  cluster.clusterMode = false;
  const shard = await cluster.addShard('0001', ALL);
  const { keyspace } = shard.driver;
  const changes = new RandomChanges(shard.driver, new Prng(1), {
    keys: 200,
    elements: 20,
    drops: false,
  });
  for (let timeMs = 1; timeMs <= 2000; timeMs++) {
    shard.write(timeMs, () => changes.change(), 1 + (timeMs % 2));
    if (timeMs === 500) await cluster.takeBase(500);
  }
  shard.write(2000, (keys) => {
    keys.set('expired', 'x', 2001);
    keys.hashSetUntil('timed', 'field', 2001, 'x');
    keys.set('long', 'x'.repeat(3_000_000));
    for (let i = 0; i < 9000; i++) keys.hashSet('large hash', `${i}`, 'x');
    for (let i = 0; i < 9000; i++) keys.push('large list', false, `${i}`);
    keyspace.databaseMap.swap(0, 1);
    for (const stored of [keyspace.libraries, keyspace.scripts, keyspace.indexCatalog])
      stored.put({ name: '1', source: utf8('x') });
  });
  shard.checkpoint();
  shard.write(2500);
  const digest = keyspace.digest();
  shard.write(3001, () =>
    keyspace
      .apiOf(jsonType)
      .patch(utf8('j'), 0, 1, { page: 0, start: 0, end: 0, bytes: utf8('x') }),
  );
  await cluster.store(4000, 1000);

  const { object, manifest, parts } = await cluster.replay(3000);
  expect(parts[0].keyspace.digest()).toBe(digest);
  expect(Date.parse(manifest.startedAt)).toBe(3000);
  expect(manifest.archive).toBeUndefined();
  expect(manifest.furtherKeys).toBe(keyspace.size - keyspace.sizeOf(0));
  expect(manifest.parts[0].memoryBytes / parts[0].keyspace.memoryBytes).toBeCloseTo(1, 1);
  expect(manifest.groupBytes.reduce((a, b) => a + b) / manifest.parts[0].sizeBytes).toBeCloseTo(
    1,
    1,
  );
  const backup = { ...folderAt(cluster.folder), manifest: object };
  expectReport('verified', await lastReport({ ...backup, task: 'verify' }));
  expectReport('exported', await lastReport({ ...backup, task: 'export', version: 12 }));
  expectReport(
    'backup',
    await lastReport({ ...backup, task: 'copy', from: backup, backup: 'copy' }),
  );
  const shape = {
    engineVersion: '7.2',
    clusterMode: false,
    shards: [{ name: '0001', slots: [ALL] }],
  };
  expectReport(
    'checked',
    await lastReport({
      ...backup,
      ...shape,
      task: 'check',
      maxmemoryBytes: 1 << 30,
      expiry: 'shift',
      nowMs: 9000,
    }),
  );
  expect((await cluster.replay('latest')).manifest.parts[0].digest).toBe(keyspace.digest());
});

test('a unit that the cut or a failover interrupts is omitted, and an index overrides a wrong clock', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  shard.write(2000, (keys) => keys.set('a', '1'));
  shard.logEffects(2000, FIRST_PART, Uint8Array.of(EFFECT.flushAll));
  shard.checkpoint();
  const index = shard.write(99_000, (keys) => [keys.set('b', '2'), keys.set('c', '3')], 2);
  await cluster.store(4000, 3);
  expect(await cluster.stringsAt(3000, { indexes: { '0001': index - 1 } })).toEqual(['0001 a=1']);
  expect(await cluster.stringsAt(3000, { indexes: { '0001': index } })).toHaveLength(3);
});

test('a conflict needs a later digest, and a differing digest fails', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  shard.logEffects(2000, FIRST_PART | LAST_PART, Uint8Array.of(EFFECT.delete, 1, 120));
  shard.write(3000, (keys) => keys.set('a', '1'));
  shard.checkpoint();
  shard.logEffects(4000, FIRST_PART | LAST_PART, Uint8Array.of(EFFECT.flushAll));
  shard.checkpoint();
  await cluster.store(5000);
  expect(await failureOf(lastReport(cluster.replayTask(2000)))).toMatch(
    /^Damaged: .*entry 5 cannot be applied/,
  );
  expect(await cluster.stringsAt(3000)).toEqual(['0001 a=1']);
  expect(await failureOf(lastReport(cluster.replayTask(4000)))).toMatch(
    /^Damaged: .*the primary logged/,
  );
});

test.each<[string, (path: string, bytes: Buffer) => void]>([
  ['missing', (path) => rmSync(path)],
  ['truncated', (path, bytes) => writeFileSync(path, bytes.subarray(0, -1))],
  ['altered at its start', (path, bytes) => writeFileSync(path, bytes.with(60, bytes[60] ^ 1))],
  ['altered at its end', (path, bytes) => writeFileSync(path, bytes.with(bytes.length - 1, 99))],
])('a range or base part that is %s yields no backup', async (_, damage) => {
  const cluster = await RecordedCluster.create();
  await cluster.addShard('0001', LOWER);
  const shard = await cluster.addShard('0002', UPPER);
  const base = await cluster.takeBase(1000);
  for (let i = 0; i < 4; i++) shard.write(2000, (keys) => keys.set('a', `${i}`));
  await cluster.store(4000, 4);
  const ranges = [1, 5, 9].map((index) => rangeName(cluster.archive, shard.chain, index));
  for (const name of [...ranges, base.parts[1].object]) {
    const path = join(cluster.folder, name);
    const bytes = readFileSync(path);
    damage(path, bytes);
    expect(await failureOf(lastReport(cluster.replayTask(3000))), `with damage to ${name}`).toMatch(
      /^(Damaged|Missing|NotRestorable)/,
    );
    writeFileSync(path, bytes);
  }
  expect(readdirSync(cluster.folder, { recursive: true }).join('\n')).not.toMatch(/replay-.*\./);
});

test('latest does not silently skip a damaged end of the archive', async () => {
  const cluster = await RecordedCluster.create();
  const { chain } = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  await cluster.store(2000);
  await cluster.store(3000);
  writeFileSync(join(cluster.folder, rangeName(cluster.archive, chain, 6)), '');
  expect(await failureOf(cluster.plan('latest'))).toMatch(/^Damaged: .*such as .*:01.999Z$/);
  expect(await cluster.plan(1999)).toMatchObject({ type: 'plan' });
});

test('the memory limit applies to the live keys of one shard at a time', async () => {
  const cluster = await RecordedCluster.create();
  const lower = await cluster.addShard('0001', LOWER);
  const upper = await cluster.addShard('0002', UPPER);
  await cluster.takeBase(1000);
  lower.write(2000, (keys) => keys.overwrite('b', 10 << 20, 'x'));
  upper.write(2000, (keys) => keys.overwrite('a', 10 << 20, 'x'));
  upper.write(2000, (keys) => [keys.keyspace.flushAll(), keys.overwrite('a', 10 << 20, 'y')]);
  lower.write(3000, (keys) => keys.copy('b', '{b}2'));
  await cluster.store(4000);
  const limited = (timeMs: number): Promise<Report | undefined> =>
    lastReport({ ...cluster.replayTask(timeMs), memoryBytes: 1 << 20 });
  expectReport('backup', await limited(2000));
  expect(await failureOf(limited(3000))).toMatch(/^DoesNotFit: the keys of shard 0001 .* 1 MiB/);
});

test('overlapping and repeated runs report the same plan and backup', async () => {
  const cluster = await RecordedCluster.create();
  await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  await cluster.store(2000);
  const task = cluster.replayTask('latest');
  const reportsOfRun = async (): Promise<Report[]> => {
    const reports: Report[] = [];
    await run(task, (report) => reports.push(report));
    return reports;
  };
  const [one, other] = await Promise.all([reportsOfRun(), reportsOfRun()]);
  expect([...new Set(one.map(({ type }) => type))]).toEqual(['plan', 'progress', 'backup']);
  expect(other.at(-1)).toEqual(one.at(-1));
  await cluster.store(3000);
  expect(await reportsOfRun()).toEqual([one[0], one.at(-1)]);
  expect(await failureOf(lastReport({ ...cluster.replayTask(1500), backup: task.backup }))).toMatch(
    /^Exists/,
  );
});
