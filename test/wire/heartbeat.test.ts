/**
 * Tests the heartbeat thread in a shard of three real processes. A primary whose command thread is busy for seconds
 * stays primary, whatever the cause. A primary that is busy for longer than `maxStallMs` is replaced and does not
 * answer its outstanding commands.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterEach, expect, test } from 'vitest';
import { until } from '#base/testing/eventually.ts';
import { LocalCluster, type LocalMember } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import type { Options } from '#protocol/config/options.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: busy}
spec:
  numReplicasPerShard: 1
  aclName: open-access
  tlsEnabled: false
  resources: {requests: {memory: 4Gi}, limits: {memory: 4Gi}}
  storage: {size: 8Gi}
`;
const STALL_SECONDS = 2;
/** More than a peer link normally queues, and more than a disk may write within `diskStallMs`. */
const LARGE_BYTES = 200 * 1024 * 1024;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function startCluster(nodeOptions: Partial<Options>): Promise<LocalCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-heartbeat-'));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  const [definition] = defineClusters(parseManifests('busy', MANIFEST));
  const cluster = new LocalCluster({
    definition,
    directory,
    basePort: 0,
    nodeOptions: { enableTestCommands: 'yes', ...nodeOptions },
  });
  cleanups.push(() => cluster.stop());
  await cluster.start();
  for (const { ports } of cluster.members()) {
    await until(async () => (await heartbeatLinks(ports.metrics)) === 2, 'the members', 20);
  }
  return cluster;
}

/** Returns the number of peers that a member's heartbeat thread is connected to. */
async function heartbeatLinks(metricsPort: number): Promise<number> {
  const answer = await fetch(`http://127.0.0.1:${metricsPort}/metrics`);
  return (await answer.text()).split(/^holdfast_pulse_link_up\{.*\} 1$/m).length - 1;
}

async function primaryOf(cluster: LocalCluster): Promise<LocalMember> {
  const name = await cluster.primaryOf('0001');
  const found = cluster.members().find((member) => member.name === name);
  if (found === undefined) throw new Error('the shard has no primary');
  return found;
}

/** Connects to one member, without reconnects or retries. */
function connectTo({ ports }: LocalMember): Redis {
  const redis = new Redis({
    host: '127.0.0.1',
    port: ports.client,
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
    enableReadyCheck: false,
  });
  redis.on('error', () => undefined);
  cleanups.push(() => redis.disconnect());
  return redis;
}

test('a primary that stalls for two seconds stays primary and replies afterward', async () => {
  const cluster = await startCluster({});
  const primary = await primaryOf(cluster);
  const { term } = await cluster.statusOf(primary.name);
  const [client, other] = [connectTo(primary), connectTo(primary)];
  expect(await other.set('k', '1')).toBe('OK');
  const fromMs = performance.now();
  const slept = client.call('DEBUG', 'SLEEP', String(STALL_SECONDS));
  const written = client.incr('k');
  expect(await slept).toBe('OK');
  expect(await written).toBe(2);
  expect(await other.get('k')).toBe('2');
  expect(performance.now() - fromMs).toBeGreaterThan(STALL_SECONDS * 1000 - 1);
  for (const { name } of cluster.members()) {
    expect((await cluster.statusOf(name)).term).toBe(term);
  }
});

test('a primary that stalls for longer than maxStallMs is replaced, and its outstanding commands fail', async () => {
  const cluster = await startCluster({ maxStallMs: 500 });
  const stalled = await primaryOf(cluster);
  const others = cluster.members().filter(({ name }) => name !== stalled.name);
  const client = connectTo(stalled);
  expect(await client.set('k', 'old')).toBe('OK');
  const elected = async (): Promise<LocalMember | null> => {
    const roles = await Promise.all(others.map(({ name }) => cluster.statusOf(name)));
    return others.find((_, at) => roles[at].role === 'primary') ?? null;
  };
  let next: LocalMember | null = null;
  let answers: Promise<PromiseSettledResult<unknown>[]> = Promise.resolve([]);
  // On a slow machine the stall may end before a new primary is elected. In that case, retry with a longer stall.
  for (let seconds = STALL_SECONDS; next === null; seconds *= 2) {
    const stall = { isOver: false };
    answers = Promise.allSettled([
      client.call('DEBUG', 'SLEEP', String(seconds)).finally(() => (stall.isOver = true)),
      client.get('k'),
      client.set('k', 'lost'),
    ]);
    while (next === null && !stall.isOver) {
      await sleep(20);
      next = await elected();
    }
  }
  expect(await connectTo(next).set('k', 'new')).toBe('OK');
  const settled = await answers;
  expect(settled.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
  expect(await connectTo(next).get('k')).toBe('new');
});

test('a value of 200 MiB is written without an election', async () => {
  // On a loaded machine the write takes many times longer than usual.
  const cluster = await startCluster({ maxStallMs: 30_000 });
  const primary = await primaryOf(cluster);
  const { term } = await cluster.statusOf(primary.name);
  const client = connectTo(primary);
  expect(await client.set('k', Buffer.alloc(LARGE_BYTES, 'x'))).toBe('OK');
  expect(await client.strlen('k')).toBe(LARGE_BYTES);
  for (const { name, kind } of cluster.members()) {
    await until(
      async () => (await cluster.statusOf(name)).keys === (kind === 'log' ? 0 : 1),
      'the members',
      20,
    );
    expect((await cluster.statusOf(name)).term).toBe(term);
  }
});
