/** Runs a default standalone shard in memory cgroups for one test. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { onTestFinished, vi } from 'vitest';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { MemoryCgroups } from '../memory-cgroups.ts';
import { RawClient } from '../raw-client.ts';
import { MIB } from './loads.ts';

export type Shard = Awaited<ReturnType<typeof startShard>>;

const DATA_MEMBER_BYTES = 512 * MIB;

/** On a busy machine the default timeouts would cause elections, which close connections. */
const nodeOptions = {
  electionTimeoutMs: 1500,
  diskStallMs: 30_000,
  maxStallMs: 30_000,
  peerSilenceMs: 40_000,
};

export async function startShard(spec: object) {
  const cgroups = new MemoryCgroups();
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-limits-'));
  const names = ['001', '002', 'l01'].map((name) => `shop-0001-${name}`);
  const dataNames = names.filter((name) => !name.includes('-l'));
  for (const name of names)
    cgroups.add(name, dataNames.includes(name) ? DATA_MEMBER_BYTES : 192 * MIB);
  vi.stubEnv('NODE_OPTIONS', `${process.env['NODE_OPTIONS'] ?? ''} ${cgroups.nodeOptions}`);
  const manifest = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: 'shop' },
    spec: { numReplicasPerShard: 1, clusterMode: false, engineVersion: '8.0', ...spec },
  };
  const [definition] = defineClusters(parseManifests('test', JSON.stringify(manifest)));
  const cluster = new LocalCluster({ definition, directory, basePort: 0, nodeOptions });
  const clients: RawClient[] = [];
  const closeClients = () => {
    for (const { socket } of clients.splice(0)) socket.destroy();
  };
  onTestFinished(async () => {
    closeClients();
    await cluster.stop();
    vi.unstubAllEnvs();
    cgroups.remove();
    rmSync(directory, { recursive: true, force: true });
  }, 120_000);
  await cluster.start();
  const tls = cluster.ca === null ? null : createSecureContext({ ca: cluster.ca });
  return {
    cluster,
    closeClients,
    restarts: () => names.map((name) => cluster.restartsOf(name)),
    takePeaksMib: () => names.map((name) => Math.round(cgroups.takePeakBytes(name) / MIB)),
    /** The free memory in the cgroup of the fuller data member. */
    freeBytes: () =>
      DATA_MEMBER_BYTES - Math.max(...dataNames.map((name) => cgroups.residentBytes(name))),
    async connectorTo(role: 'primary' | 'replica') {
      const primary = await cluster.primaryOf('0001');
      const [{ ports }] = cluster
        .members()
        .filter(({ name, kind }) => kind === 'data' && (name === primary) === (role === 'primary'));
      return async () => clients[clients.push(await RawClient.open(ports.client, tls)) - 1];
    },
  };
}

export async function infoOf(client: RawClient, section: string, field: string): Promise<number> {
  return Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(await client.call('INFO', section))?.[1]);
}
