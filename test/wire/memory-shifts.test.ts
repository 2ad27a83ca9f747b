/**
 * Default shards, with and without eviction, run a workload that shifts types, sizes and indexes in real 512 MiB
 * cgroups. MEMORY_SHIFT_MINUTES sets the duration, and SEED repeats a run.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { SEED } from '#base/testing/seeds.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { tryCgroups } from './memory-cgroups.ts';
import { encodeAll, RawClient } from './raw-client.ts';
import { ShiftingLoad } from './shifting-load.ts';

const MIB = 1024 * 1024;
const MAX_PEAK_MIB = 480;
const DURATION_MS = Number(process.env['MEMORY_SHIFT_MINUTES'] ?? 1) * 60_000;
/** A phase can replace the whole keyspace, unless it reaches its time limit first. */
const PHASE_BYTES = 250 * MIB;
const PHASE_MS = 40_000;
const PIPELINE_BYTES = 8 * MIB;

const cgroups = tryCgroups();
const directory = mkdtempSync(join(tmpdir(), 'holdfast-memory-shifts-'));
const clusters: LocalCluster[] = [];

afterAll(async () => {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  vi.unstubAllEnvs();
  cgroups?.remove();
  rmSync(directory, { recursive: true, force: true });
}, 60_000);

async function start(policy: string): Promise<LocalCluster> {
  const spec = {
    clusterMode: false,
    tlsEnabled: false,
    aclName: 'open-access',
    parameters: { 'maxmemory-policy': policy },
  };
  const manifest = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'MemoryCluster', spec };
  const text = JSON.stringify({ ...manifest, metadata: { name: policy } });
  const [definition] = defineClusters(parseManifests('test', text));
  for (const name of ['001', '002']) cgroups?.add(`${policy}-0001-${name}`, 512 * MIB);
  cgroups?.add(`${policy}-0001-l01`, 192 * MIB);
  // On a busy machine, the default timeouts would cause elections.
  const nodeOptions = {
    electionTimeoutMs: 3000,
    diskStallMs: 60_000,
    maxStallMs: 60_000,
    peerSilenceMs: 80_000,
  };
  const cluster = new LocalCluster({ definition, directory, basePort: 0, nodeOptions });
  clusters.push(cluster);
  await cluster.start();
  return cluster;
}

/** Sends writes until the phase ends or memory is full. Returns their bytes, and whether one was refused. */
async function runPhase(client: RawClient, load: ShiftingLoad): Promise<[number, boolean]> {
  const endMs = performance.now() + PHASE_MS;
  let sentBytes = 0;
  while (sentBytes < PHASE_BYTES && performance.now() < endMs) {
    const pipeline: Buffer[] = [];
    for (let bytes = 0; bytes < PIPELINE_BYTES; bytes += pipeline.at(-1)?.length ?? 0) {
      pipeline.push(encodeAll(load.write()));
    }
    const requests = Buffer.concat(pipeline);
    const { head, tail, closed } = await client.exchange([requests]);
    expect(closed).toBe(false);
    // The head can end in the middle of a reply.
    expect(head.match(/^-(?!OOM).*\r\n/gm)).toBeNull();
    sentBytes += requests.length;
    if (tail.includes('-OOM')) return [sentBytes, true];
  }
  return [sentBytes, false];
}

async function deleteMost(client: RawClient, load: ShiftingLoad): Promise<void> {
  let cursor = '0';
  do {
    const reply = await client.call(...load.deletion(cursor));
    expect(reply).toMatch(/^:\d+$/);
    cursor = reply.slice(1);
  } while (cursor !== '0');
}

if (cgroups !== null) {
  vi.stubEnv('NODE_OPTIONS', `${process.env['NODE_OPTIONS'] ?? ''} ${cgroups.nodeOptions}`);
}

test.skipIf(cgroups === null).concurrent.for(['allkeys-lru', 'noeviction'])(
  `with %s, no member is killed or exceeds ${MAX_PEAK_MIB} MiB (SEED=${SEED})`,
  { timeout: DURATION_MS + 300_000 },
  async (policy) => {
    const cluster = await start(policy);
    const primary = await cluster.primaryOf('0001');
    const members = cluster.members();
    const port = members.find(({ name }) => name === primary)?.ports.client ?? 0;
    const client = await RawClient.open(port, null);
    const load = new ShiftingLoad(SEED + policy.length);
    const endMs = performance.now() + DURATION_MS;
    let highestMib = 0;
    while (performance.now() < endMs) {
      for (const command of load.shift()) await client.call(...command);
      const [sentBytes, isFull] = await runPhase(client, load);
      const info = await client.call('INFO', 'memory');
      const memory = ['used_memory', 'allocator_allocated', 'mem_stranded'].map((name) => {
        const bytes = Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)?.[1]);
        return `${name} ${Math.round(bytes / MIB)}`;
      });
      if (isFull && policy === 'noeviction') await deleteMost(client, load);
      expect(members.map(({ name }) => cluster.restartsOf(name))).toEqual([0, 0, 0]);
      const peaks = members.map(({ name }) =>
        Math.round((cgroups?.takePeakBytes(name) ?? 0) / MIB),
      );
      const sent = `${Math.round(sentBytes / MIB)} MiB of ${load.kind}${isFull ? ', then OOM' : ''}`;
      console.log(`${policy}: ${sent}; ${memory.join(', ')}; peaks ${peaks.join(' / ')} MiB`);
      highestMib = Math.max(highestMib, ...peaks);
    }
    client.socket.destroy();
    expect(highestMib).toBeLessThan(MAX_PEAK_MIB);
  },
);
