/** Backs up a cluster of real processes and restores the backup into new clusters with fewer and with more shards. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { afterAll, expect, test } from 'vitest';
import type { Access, ClusterAccess, Report, Task } from '#protocol/backup/task.ts';
import { run } from '#backup/job/run-task.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-backups-'));
const access: Access = { store: { kind: 'folder', path: folder }, encryptionKeyFile: '' };
const cleanups: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
afterAll(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup();
});

const KEYS = 3000;

async function start(
  name: string,
  numShards: number,
  bringContent?: (cluster: ClusterAccess) => Promise<unknown>,
): Promise<LocalCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  const [definition] = defineClusters(
    parseManifests(
      'test',
      JSON.stringify({
        apiVersion: 'holdfast.dev/v1alpha1',
        kind: 'MemoryCluster',
        metadata: { name },
        spec: {
          numShards,
          numReplicasPerShard: 0,
          aclName: 'open-access',
          tlsEnabled: false,
          transactionLog: { copies: 3 },
        },
      }),
    ),
  );
  const cluster = new LocalCluster({
    definition,
    directory,
    basePort: 0,
    ...(bringContent === undefined ? {} : { bringContent }),
  });
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  cleanups.push(() => cluster.stop());
  await cluster.start();
  return cluster;
}

/** Runs a backup job task and returns its last report. */
async function send<T extends Report['type']>(
  task: Task,
  type: T,
): Promise<Extract<Report, { type: T }>> {
  let last: Report | null = null;
  await run(task, (report) => {
    last = report;
  });
  expect(last).toMatchObject({ type });
  return last as unknown as Extract<Report, { type: T }>;
}

/** Returns a digest of all the cluster's data that does not depend on how the data is sharded. */
async function contentOf(cluster: LocalCluster): Promise<string> {
  const words = new Uint32Array(4);
  const shards = new Set(cluster.members().map(({ shard }) => shard));
  for (const shard of shards) {
    const { digest } = await cluster.digestOf((await cluster.primaryOf(shard)) ?? '');
    for (let i = 0; i < 4; i++) words[i] ^= Number.parseInt(digest.slice(8 * i, 8 * i + 8), 16);
  }
  return words.join(' ');
}

function clientOf({ endpoints }: LocalCluster): Cluster {
  const client = new Cluster(endpoints.map(({ host, port }) => ({ host, port })));
  cleanups.push(() => client.disconnect());
  return client;
}

test('a backup taken under load can be restored into a different number of shards', async () => {
  const shop = await start('shop', 2);
  const client = clientOf(shop);
  for (let i = 0; i < KEYS; i += 100) {
    const batch = Array.from({ length: 100 }, (_, at) => i + at);
    await Promise.all(batch.map((n) => client.set(`key:${n}`, `${n}:${'x'.repeat(n % 997)}`)));
  }
  for (let i = 0; i < 500; i++) await client.zadd('board', i, `member ${i}`);
  const over = new AbortController();
  const writing = (async () => {
    for (let i = 0; !over.signal.aborted; i++) await client.set(`later:${i % 100}`, i);
  })();
  await client.set('session', 'v', 'EX', 3600);
  const source = shop.backupSource;
  if (source === null) throw new Error('the cluster is not formed');
  const task = { ...access, ...source, task: 'backup', source: 'manual' } as const;
  const first = await send({ ...task, backup: 'first' }, 'backup');
  over.abort();
  await writing;
  expect(first.manifest.parts.length).toBe(2);
  const { object, manifest } = await send({ ...task, backup: 'second' }, 'backup');
  const session = await client.pexpiretime('session');
  await client.del('session');
  const content = await contentOf(shop);
  const keys = manifest.parts.reduce((sum, { records }) => sum + records, 0);
  const listed = await send({ ...access, task: 'list' }, 'list');
  expect(listed.backups.map((one) => one.object)).toEqual([first.object, object]);
  const verified = await send({ ...access, task: 'verify', manifest: object }, 'verified');
  expect(verified.records).toBe(keys);

  const early = await send({ ...access, task: 'verify', manifest: first.object }, 'verified');
  expect(early.records).toBeGreaterThan(KEYS);

  const exported = await send(
    { ...access, task: 'export', manifest: object, version: 11 },
    'exported',
  );

  const nowMs = Date.now() + 86_400_000;
  const sinceBackupMs = [manifest.completedAt, manifest.startedAt].map(
    (at) => nowMs - Date.parse(at),
  );
  for (const [name, numShards, from, time, [minLaterMs, maxLaterMs]] of [
    ['fewer', 1, exported.object, { expiry: 'keep', nowMs: Date.now() }, [0, 0]],
    ['more', 3, object, { expiry: 'shift', nowMs }, sinceBackupMs],
  ] as const) {
    const restored = await start(name, numShards, async (target) => {
      const capacity = { clusterMode: true, maxmemoryBytes: 1 << 30 };
      const restore = { ...access, ...capacity, ...time, task: 'restore', manifest: from } as const;
      await send({ ...restore, cluster: target }, 'restored');
    });
    const reader = clientOf(restored);
    expect(await reader.get('key:996')).toBe(`996:${'x'.repeat(996)}`);
    expect(await reader.zcard('board')).toBe(500);
    const laterMs = (await reader.pexpiretime('session')) - session;
    expect(laterMs).toBeGreaterThanOrEqual(minLaterMs);
    expect(laterMs).toBeLessThanOrEqual(maxLaterMs);
    await reader.del('session');
    expect(await contentOf(restored)).toBe(content);
    await reader.set('key:0', 'new');
    expect(await reader.get('key:0')).toBe('new');
    reader.disconnect();
    await restored.stop();
  }
  client.disconnect();
  await send({ ...access, task: 'remove', manifest: object }, 'removed');
  expect((await send({ ...access, task: 'list' }, 'list')).backups.length).toBe(1);
}, 240_000);
