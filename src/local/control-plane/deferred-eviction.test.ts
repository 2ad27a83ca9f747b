/** Tests the rule that a local cluster reports an eviction policy that waits for added shards. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { beforeEach, expect, test, vi } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { LocalControlPlane } from './control-plane.ts';

const PATIENTLY = { timeout: 90_000 };
const SCALE_OUT = { numShards: 2, parameters: { 'maxmemory-policy': 'allkeys-lru' } };
const DEFERRAL = 'applies after the pending restarts and slot migrations';

let plane: LocalControlPlane;

beforeEach(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-eviction-'));
  plane = await LocalControlPlane.open({ directory, basePort: 0 });
  return async () => {
    await plane.stop();
    rmSync(directory, { recursive: true });
  };
}, PATIENTLY.timeout);

const cluster = () => plane.store.find('MemoryCluster', 'cache');
const accepted = () => cluster()?.status?.conditions.find(({ type }) => type === 'Accepted');

async function untilAvailable(): Promise<void> {
  await vi.waitFor(() => {
    const observedGeneration = cluster()?.metadata.generation;
    expect(cluster()?.status).toMatchObject({ phase: 'available', observedGeneration });
  }, PATIENTLY);
}

async function change(spec: object): Promise<void> {
  await plane.store.merge('MemoryCluster', 'default', 'cache', { spec });
  await untilAvailable();
}

async function withClient<T>(use: (client: Redis) => Promise<T>): Promise<T> {
  const client = new Redis({ port: cluster()?.status?.endpoint?.port ?? 0 });
  return await use(client).finally(() => client.disconnect());
}

const policy = () => withClient((client) => client.call('CONFIG', 'GET', 'maxmemory-policy'));

/** In standalone mode, the cluster also gets a key in database 1. */
async function createFull(clusterMode: boolean): Promise<void> {
  const resources = { limits: { memory: '320Mi' } };
  const spec = { clusterMode, resources, numReplicasPerShard: 0, tlsEnabled: false };
  const metadata = { name: 'cache' };
  await plane.store.create({ apiVersion: API_VERSION, kind: 'MemoryCluster', metadata, spec });
  await untilAvailable();
  await withClient(async (client) => {
    if (!clusterMode) await client.multi().select(1).set('hidden', 1).select(0).exec();
    for (let i = 0; i < 430; i++) await client.set(`key:${i}`, 'x'.repeat(100_000));
  });
}

test('Accepted reports the policy until the slots have migrated', async () => {
  await createFull(true);
  const writes = vi.spyOn(plane.store, 'writeStatus');
  await change(SCALE_OUT);
  await vi.waitUntil(() => accepted()?.status === 'True', PATIENTLY);
  const conditions = writes.mock.calls.flatMap(
    ([, status]) => (status as MemoryClusterStatus).conditions,
  );
  const message = expect.stringContaining(DEFERRAL);
  expect(conditions).toContainEqual(
    expect.objectContaining({ reason: 'EvictionRefused', message }),
  );
  expect(conditions).not.toContainEqual(expect.objectContaining({ type: 'Stalled' }));
  await expect.poll(policy, PATIENTLY).toContain('allkeys-lru');
});

test.each(['a revert', 'apply-now'])(
  'the policy waits for a scale-out that cannot begin, until %s',
  async (remedy) => {
    await createFull(false);
    await change({ clusterMode: true });
    await change(SCALE_OUT);
    expect(accepted()).toMatchObject({
      status: 'False',
      message: expect.stringContaining(DEFERRAL),
    });
    expect(await policy()).toContain('noeviction');
    const metadata = { annotations: { 'holdfast.dev/apply-now': '1' } };
    if (remedy === 'a revert') await change({ numShards: 1 });
    else await plane.store.merge('MemoryCluster', 'default', 'cache', { metadata });
    await expect.poll(() => accepted()?.message, PATIENTLY).not.toContain(DEFERRAL);
    await expect.poll(policy, PATIENTLY).toContain('allkeys-lru');
  },
);
