/** Tests two real clusters that read each other's backup location, under load. Each test continues the previous one. */
import { mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Cluster } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { Archive } from '#backup/archive/archive.ts';
import { loadTimeline } from '#backup/archive/load.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { chooseCluster } from '#backup/timeline/cluster-choice.ts';
import { type ArchiveSummary, summaryOf } from '#backup/timeline/lineage.ts';
import { LocalCluster } from '#local/cluster.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { ARCHIVED, holdfast, PATIENTLY, writeManifest } from './point-in-time/commands.ts';
import { clientOf, StandbyLoad } from './standby-load.ts';

const TIMEOUT_MS = 300_000;
const LIBRARY =
  "#!lua name=greetings\nredis.register_function('greet', function() return 'hello' end)";

const folder = mkdtempSync(join(tmpdir(), 'holdfast-standby-'));
const directory = join(folder, 'data');

/** Each cluster archives to a volume with its own name. */
function define(name: string, spec: object): ClusterDefinition {
  const backups = { volumeClaim: { name } };
  const manifest = writeManifest(folder, name, {
    ...ARCHIVED,
    numReplicasPerShard: 0,
    backups,
    ...spec,
  });
  return defineClusters(loadManifests([manifest]))[0];
}

function standbyOf(clusterName: string): object {
  return { follow: { archive: { clusterName, backups: { volumeClaim: { name: clusterName } } } } };
}

function create(name: string, spec: object): LocalCluster {
  return new LocalCluster({
    definition: define(name, spec),
    directory,
    basePort: 0,
    readyWithinMs: PATIENTLY.timeout,
  });
}

async function killReplicator({ following }: LocalCluster): Promise<void> {
  process.kill(await vi.waitUntil(() => following.pid, PATIENTLY), 'SIGKILL');
}

async function demote(cluster: LocalCluster, standby: LocalCluster): Promise<void> {
  await holdfast('demote', cluster.name, '--to', standby.name, '--yes', '--data', directory);
}

async function promote({ name }: LocalCluster, ...options: string[]): Promise<void> {
  await holdfast('promote', name, ...options, '--yes', '--data', directory);
}

async function summarize({ name, clusterId }: LocalCluster): Promise<ArchiveSummary> {
  const store = new FolderStore(join(directory, `volume.${name}`));
  return summaryOf(clusterId, await loadTimeline(new Archive(store, { cluster: name, clusterId })));
}

describe('a standby with another number of shards', { timeout: TIMEOUT_MS }, () => {
  const east = create('east', { numShards: 1 });
  const west = create('west', { numShards: 2, ...standbyOf('east') });
  let eastClient: Cluster;
  let westClient: Cluster;
  let load: StandbyLoad;

  afterAll(async () => {
    await Promise.all([east.stop(), west.stop()]);
    rmSync(folder, { recursive: true, force: true });
  }, TIMEOUT_MS);

  beforeAll(async () => {
    await east.start();
    eastClient = clientOf(east);
    load = new StandbyLoad(eastClient);
    await west.start();
    westClient = clientOf(west);
    load.clients.push(westClient);
    return () => {
      load.stop();
      for (const client of load.clients) client.disconnect();
    };
  }, TIMEOUT_MS);

  test('serves reads and searches, and refuses writes', async () => {
    await eastClient.function('LOAD', LIBRARY);
    await eastClient.call('FT.CREATE', 'prices', 'SCHEMA', 'price', 'NUMERIC');
    await eastClient.hset('item', 'price', 5);
    await load.untilWritten();
    await load.untilReadable(westClient);
    await expect(westClient.set('key', 'value')).rejects.toThrow('READONLY');
    const search = (): Promise<unknown> => westClient.call('FT.SEARCH', 'prices', '@price:[5 5]');
    await vi.waitFor(
      async () => expect(JSON.stringify(await search())).toContain('item'),
      PATIENTLY,
    );
  });

  test('follows resharding while its replicator is killed', async () => {
    for (const numShards of [2, 1]) {
      await east.follow(define('east', { numShards }));
      await east.settled();
      await killReplicator(west);
      await load.untilWritten();
    }
    await load.untilReadable(westClient);
  });

  test('switches over and back without losing a write', async () => {
    await east.follow(define('east', { numShards: 1, ...standbyOf('west') }));
    // The new location restarts the archiver, and a demotion is refused until it is healthy again.
    const isDemoted = (): Promise<boolean> =>
      demote(east, west).then(
        () => true,
        (error: Error) =>
          error.message.includes('needs a healthy archive') ? false : Promise.reject(error),
      );
    await vi.waitUntil(isDemoted, PATIENTLY);
    await killReplicator(east);
    await promote(west);
    await expect(promote(east, '--force')).rejects.toThrow(/has been promoted|is writable/);
    await load.untilWritten();
    expect(await westClient.fcall('greet', 1, 'a')).toBe('hello');
    await load.untilReadable(eastClient);
    await demote(west, east);
    await promote(east);
    await load.untilWritten();
    await load.untilReadable(westClient);
  });

  test('the archives record both switchovers as one line of descent', async () => {
    const summaries = await Promise.all([east, west].map(summarize));
    expect(summaries).toMatchObject([
      { sourceId: null, writes: [{ parentId: '' }, { parentId: west.clusterId }] },
      { sourceId: east.clusterId, writes: [{ parentId: east.clusterId, isPromotion: true }] },
    ]);
    const times = [summaries[0].writes[0].toMs, summaries[1].writes[0].toMs, Infinity];
    expect(
      times.map((timeMs) => chooseCluster(summaries, { namespace: 'default', timeMs })),
    ).toEqual([east, west, east].map(({ clusterId }) => clusterId));
  });

  test('is not promoted after a cancellation that has not reached the archive', async () => {
    await demote(east, west);
    const demotedAt = new Date().toISOString();
    await vi.waitUntil(
      () => west.following.status?.streams?.every(({ time }) => time > demotedAt),
      PATIENTLY,
    );
    const archiver = await vi.waitUntil(() => east.archiving.pid, PATIENTLY);
    process.kill(archiver, 'SIGSTOP');
    try {
      await promote(east, '--force');
      await expect(promote(west)).rejects.toThrow('the source has canceled the switchover');
    } finally {
      process.kill(archiver, 'SIGCONT');
    }
    await load.untilWritten();
    await load.untilReadable(westClient);
    await vi.waitUntil(() => east.archiving.health()?.condition.status === 'True', PATIENTLY);
  });

  test('reports its positions after a forced promotion, which stops the demoted source', async () => {
    await demote(east, west);
    await load.untilReadable(westClient);
    load.stop();
    await promote(west, '--force');
    expect(await westClient.set('key', 'value')).toBe('OK');
    expect(west.following.status).toMatchObject({ epoch: 2, streams: [{ name: '0001' }] });
    await vi.waitFor(
      () => expect(east.following.status?.stopReason).toMatchObject({ code: 'ForcedPromotion' }),
      PATIENTLY,
    );
    expect(await eastClient.get('key')).toBeNull();
    await expect(promote(east, '--force')).rejects.toThrow('the standby has been promoted');
  });

  test('reports a split on both sides after a forced promotion without the store', async () => {
    const path = join(directory, 'volume.west', '_switchovers');
    renameSync(path, `${path}.away`);
    symlinkSync(path, path);
    await promote(east, '--force');
    expect(await eastClient.set('key', 'other')).toBe('OK');
    await expect(holdfast('status', east.name, '--data', directory)).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringContaining('has not checked the switchover record'),
    });
    rmSync(path);
    renameSync(`${path}.away`, path);
    for (const { name, following } of [east, west]) {
      await expect.poll(() => following.condition?.reason, PATIENTLY).toBe('SplitBrain');
      await expect(holdfast('status', name, '--data', directory)).rejects.toMatchObject({
        code: 1,
        stdout: expect.stringContaining('both clusters'),
      });
    }
  });
});
