/**
 * Takes a tiered shard with several times more data than memory through a failover, a restart, resharding, a backup and
 * a restore. Each member runs in a memory cgroup. With TIERING_FULL=1 the shard holds 4 GB in 1 GiB, which needs 60 GB
 * of disk.
 */
import { mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runBackupJob } from '#bench/servers/backup-job.ts';
import { LocalCluster, type LocalClusterOptions } from '#local/cluster.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import type { Access } from '#protocol/backup/task.ts';
import { tryCgroups } from '../wire/memory-cgroups.ts';
import { TieredData } from './tiered-data.ts';

const MIB = 2 ** 20;
const SIZE =
  process.env['TIERING_FULL'] === '1'
    ? { dataBytes: 4e9, memoryMib: 1024, capacityMib: 5120 }
    : { dataBytes: 8e8, memoryMib: 512, capacityMib: 1024 };
const LOG_MEMBER_MIB = 192;
const DISK_BYTES = 15 * SIZE.dataBytes;
/** The full size takes about half an hour on two CPUs, and up to three times as long on a busy machine. */
const TEST_MS = 6_000_000;
const cgroups = tryCgroups();

function definitionOf(name: string, numShards: number): ClusterDefinition {
  const spec = {
    numShards,
    tlsEnabled: false,
    aclName: 'open-access',
    resources: { limits: { memory: `${SIZE.memoryMib}Mi` } },
    dataTiering: { capacity: `${SIZE.capacityMib}Mi` },
  };
  const manifest = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'MemoryCluster', spec };
  const text = JSON.stringify({ ...manifest, metadata: { name } });
  return defineClusters(parseManifests('test', text))[0];
}

test.skipIf(cgroups === null)(
  `${SIZE.dataBytes / 1e9} GB in ${SIZE.memoryMib} MiB: no member is killed, and no value differs`,
  { timeout: TEST_MS },
  async () => {
    if (cgroups === null) return;
    const { bavail, bsize } = statfsSync(tmpdir());
    expect(bavail * bsize, 'free bytes in the temporary folder').toBeGreaterThan(DISK_BYTES);
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-tiering-'));
    const data = new TieredData(SIZE.dataBytes);
    const exits: string[] = [];
    let cluster!: LocalCluster;
    onTestFinished(async () => {
      data.disconnect();
      await cluster.stop();
      vi.unstubAllEnvs();
      cgroups.remove();
      rmSync(directory, { recursive: true, force: true });
    }, 300_000);
    vi.stubEnv('NODE_OPTIONS', `${process.env['NODE_OPTIONS'] ?? ''} ${cgroups.nodeOptions}`);
    for (const shard of ['source-0001', 'source-0002', 'restored-0001']) {
      for (const name of ['001', '002']) cgroups.add(`${shard}-${name}`, SIZE.memoryMib * MIB);
      cgroups.add(`${shard}-l01`, LOG_MEMBER_MIB * MIB);
    }
    const start = async (name: string, more: Partial<LocalClusterOptions> = {}): Promise<void> => {
      cluster = new LocalCluster({
        definition: definitionOf(name, 1),
        directory,
        basePort: 0,
        readyWithinMs: TEST_MS,
        // On a busy machine, the default timeouts would cause elections.
        nodeOptions: {
          electionTimeoutMs: 3000,
          diskStallMs: 60_000,
          maxStallMs: 60_000,
          peerSilenceMs: 80_000,
        },
        onEvent: (event) => {
          if (event.type === 'exited' && event.restartInMs !== null) exits.push(event.name);
        },
        ...more,
      });
      await cluster.start();
      data.connect(cluster);
    };
    const killed: string[] = [];
    const stage = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      const startMs = performance.now();
      await work();
      const seconds = Math.round((performance.now() - startMs) / 1000);
      expect(exits).toEqual(killed);
      const peaks = cluster
        .members()
        .map((one) => Math.round(cgroups.takePeakBytes(one.name) / MIB));
      console.log(`${name}: ${seconds} s; peaks ${peaks.join(' / ')} MiB`);
    };
    const compare = () =>
      stage('comparison', async () => {
        expect(await data.differences()).toEqual([]);
        const statuses = await Promise.all(
          cluster.members().map(({ name }) => cluster.statusOf(name)),
        );
        const primaries = statuses.filter(({ role }) => role === 'primary');
        expect(primaries.reduce((sum, { keys }) => sum + keys, 0)).toBe(data.keys);
      });
    const underWrites = (name: string, work: () => Promise<void>) =>
      stage(name, async () => expect(await data.underWrites(work)).toBeGreaterThan(0));

    await start('source');
    await stage(`fill with ${data.keys} keys`, () => data.fill());
    const coldBytes = Number(/tier_cold_bytes:(\d+)/.exec(await data.client.info('tiering'))?.[1]);
    expect(coldBytes).toBeGreaterThan(SIZE.dataBytes - SIZE.memoryMib * MIB);

    const primary = (await cluster.primaryOf('0001')) ?? '';
    await underWrites('failover and restart', async () => {
      killed.push(primary);
      cluster.kill(primary, 'SIGKILL');
      await expect.poll(() => cluster.restartsOf(primary), { timeout: 60_000 }).toBe(1);
      await cluster.ready();
    });
    await compare();

    // The restarted member is now the source of the migration, and of half of the next comparison.
    await underWrites('switchover', async () => {
      const { memberId, role } = await cluster.statusOf(primary);
      if (role !== 'primary') await cluster.switchover('0001', memberId);
    });
    await underWrites('resharding', async () => {
      await cluster.follow(definitionOf('source', 2));
      const keys = async () => (await cluster.statusOf(primary)).keys;
      await expect.poll(keys, { timeout: TEST_MS }).toBeLessThan(data.keys);
      // The source cannot free exported keys while it writes a snapshot.
      await cluster.clientOf(primary).checkpoint();
      await cluster.settled();
    });
    await compare();

    const store = { kind: 'folder', path: join(directory, 'backups') } as const;
    const access: Access = { store, encryptionKeyFile: '' };
    let manifest = '';
    await stage('backup', async () => {
      const source = cluster.backupSource;
      if (source === null) throw new Error('the cluster has no backup source');
      const task = {
        ...access,
        ...source,
        task: 'backup',
        backup: 'all',
        source: 'manual',
      } as const;
      const { report } = await runBackupJob(directory, task);
      expect(report?.type === 'failed' ? report.message : report?.type).toBe('backup');
      manifest = `source/${source.cluster.clusterId}/all.json`;
      await cluster.ready();
    });
    await stage('removal of the source and restore into one shard', async () => {
      await cluster.stop();
      rmSync(join(directory, 'source'), { recursive: true });
      await start('restored', {
        bringContent: async (target) => {
          const capacity = { clusterMode: true, maxmemoryBytes: SIZE.capacityMib * MIB };
          const time = { expiry: 'keep', nowMs: Date.now() } as const;
          const task = {
            ...access,
            ...capacity,
            ...time,
            task: 'restore',
            manifest,
            cluster: target,
          } as const;
          expect((await runBackupJob(directory, task)).report).toMatchObject({ type: 'restored' });
        },
      });
    });
    await compare();
  },
);
