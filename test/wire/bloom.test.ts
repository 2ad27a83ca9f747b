/** Checks on real processes that a Bloom filter never loses an acknowledged item. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { afterAll, expect, test, vi } from 'vitest';
import { run } from '#backup/job/run-task.ts';
import { parseSlotRange } from '#base/slot.ts';
import { type Endpoint, urlEndpoint } from '#clients/redis/endpoint.ts';
import { compareEndpoints } from '#copy/compare.ts';
import { copyEndpoints } from '#copy/copy.ts';
import { LocalCluster, type LocalClusterOptions } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import type { Access, Report, Task } from '#protocol/backup/task.ts';
import { blockOf } from '../docs/excerpts.ts';

vi.setConfig({ testTimeout: 240_000 });

const POLL = { timeout: 60_000 };
const BATCH = 100;
/** One filter keeps adding layers. The other is too large for `holdfast copy` to use DUMP. */
const CAPACITIES = { '{b}scaling': 50, '{b}large': 10_000_000 };
const KEYS = Object.keys(CAPACITIES);

const folder = mkdtempSync(join(tmpdir(), 'holdfast-bloom-'));
const access: Access = { store: { kind: 'folder', path: folder }, encryptionKeyFile: '' };
const cleanups: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
afterAll(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup();
});

async function start(
  name: string,
  spec: string,
  options: Pick<LocalClusterOptions, 'bringContent'> = {},
): Promise<[LocalCluster, Cluster]> {
  const manifest = `{apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster, metadata: {name: ${name}},
    spec: {${spec}, aclName: open-access, tlsEnabled: false, parameters: {notify-keyspace-events: EA}}}`;
  const [definition] = defineClusters(parseManifests('test', manifest));
  const directory = join(folder, name);
  const cluster = new LocalCluster({ definition, directory, basePort: 0, ...options });
  cleanups.push(() => cluster.stop());
  await cluster.start();
  const client = new Cluster(cluster.endpoints.map(({ host, port }) => ({ host, port })));
  client.on('error', () => undefined);
  cleanups.push(() => client.disconnect());
  return [cluster, client];
}

function endpointOf({ endpoints: [{ host, port }] }: LocalCluster): Endpoint {
  return urlEndpoint(`redis://${host}:${port}`, {});
}

async function lastReportOf(task: Task): Promise<Report> {
  const reports: Report[] = [];
  await run(task, (report) => reports.push(report));
  return reports[reports.length - 1];
}

function itemsOf(batch: number): string[] {
  return Array.from({ length: BATCH }, (_, i) => `${batch}:${i}`);
}

/** The batches that both filters have acknowledged. */
const batches: number[] = [];

async function expectAllItems(client: Cluster): Promise<void> {
  for (const key of KEYS) {
    for (const batch of batches)
      expect(await client.call('BF.MEXISTS', key, ...itemsOf(batch))).toEqual(Array(BATCH).fill(1));
  }
}

async function addUntil(client: Cluster, signal: AbortSignal): Promise<void> {
  for (let batch = 0; !signal.aborted; batch++) {
    const adding = KEYS.map((key) => client.call('BF.MADD', key, ...itemsOf(batch)));
    const results = await Promise.allSettled(adding);
    if (results.every(({ status }) => status === 'fulfilled')) batches.push(batch);
  }
}

async function moreBatches(): Promise<void> {
  const before = batches.length;
  await expect.poll(() => batches.length, POLL).toBeGreaterThan(before + 20);
}

test('the commands of the manual', async () => {
  const [cluster, client] = await start('manual', 'numShards: 1, numReplicasPerShard: 0');
  const replies: unknown[] = [];
  for (const line of blockOf('docs/reference/bloom-filters.md', 'BF.RESERVE').trim().split('\n')) {
    const [name, ...args] = line.split(' ');
    replies.push(await client.call(name, ...args));
  }
  expect(replies).toEqual(['OK', 1, 1]);
  await cluster.stop();
});

test('no item is lost in a failover, a slot migration, a restore or a copy', async () => {
  const [cluster, client] = await start('source', 'numShards: 2, numReplicasPerShard: 1');
  for (const [key, capacity] of Object.entries(CAPACITIES))
    await client.call('BF.RESERVE', key, 0.01, capacity);
  const end = new AbortController();
  cleanups.push(() => end.abort());
  const adding = addUntil(client, end.signal);
  await moreBatches();
  expect(cluster.kill((await cluster.primaryOf('0001')) ?? '', 'SIGKILL')).toBe(true);
  await moreBatches();
  await cluster.ready();

  // The filters are in slot 3300. The supervisor later migrates the slot back.
  const hasExported = async (): Promise<boolean> => {
    const primary = await cluster.primaryOf('0001');
    if (primary === null) return false;
    const { slots } = await cluster.statusOf(primary);
    const ranges = slots.map(parseSlotRange);
    if (!ranges.some(([first, last]) => first <= 3300 && 3300 <= last)) return true;
    await cluster
      .clientOf(primary)
      .putMigrations({ to: [{ shard: '0002', slots: [[3300, 3300]] }] });
    return false;
  };
  await expect.poll(hasExported, POLL).toBe(true);
  await moreBatches();
  end.abort();
  await adding;
  await cluster.settled();
  await expectAllItems(client);

  const source = cluster.backupSource;
  if (source === null) throw new Error('the cluster is not formed');
  const task = { ...access, ...source, task: 'backup', source: 'manual', backup: 'one' } as const;
  const backup = await lastReportOf(task);
  if (backup.type !== 'backup') throw new Error(JSON.stringify(backup));
  const single = 'numShards: 1, numReplicasPerShard: 0';
  const [restored, reader] = await start('restored', single, {
    bringContent: (target) =>
      lastReportOf({
        ...access,
        task: 'restore',
        manifest: backup.object,
        cluster: target,
        clusterMode: true,
        maxmemoryBytes: 1 << 30,
        expiry: 'keep',
        nowMs: Date.now(),
      }),
  });
  await expectAllItems(reader);

  const [from, to] = [endpointOf(cluster), endpointOf(restored)];
  await reader.call('BF.ADD', '{b}large', 'only in the target');
  expect((await compareEndpoints(from, to)).examples).toMatchObject([{ kind: 'value' }]);
  await reader.del(...KEYS);
  const result = await copyEndpoints(from, to, {
    stateFile: join(folder, 'copy.state'),
    parallel: 4,
    existing: 'refuse',
    onProgress: () => undefined,
    onWarning: () => undefined,
    untilWritesStop: () => Promise.resolve(),
  });
  expect(result).toMatchObject({ isComplete: true, examples: [] });
  expect(await reader.call('INFO', 'commandstats')).toContain('bf.loadchunk');
  await expectAllItems(reader);
});
