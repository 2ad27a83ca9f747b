/**
 * Tests Sentinel clients, configured as their documentation shows. They find the new primary after a failover or a
 * switchover, and no acknowledged write is lost.
 */
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { expect, test } from 'vitest';
import { clusterForTests } from './cluster.ts';
import { PythonProgram } from './python.ts';

const SHARD = '0001';
const cluster = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {clusterMode: false, numReplicasPerShard: 1, tlsEnabled: false}
`);

function sentinels(): { host: string; port: number }[] {
  return cluster
    .members()
    .filter(({ kind }) => kind === 'data')
    .map(({ ports }) => ({ host: '127.0.0.1', port: ports.sentinel }));
}

async function lose(): Promise<void> {
  const primary = await cluster.primaryOf(SHARD);
  if (!cluster.kill(primary ?? '', 'SIGKILL')) throw new Error('there is no primary');
}

interface Client {
  add(member: string): Promise<unknown>;
  all(): Promise<string[]>;
}

/**
 * Adds members to a set one at a time until 50 writes have succeeded after the change of primary. Every acknowledged
 * write must then be present. A write whose connection broke may or may not be present.
 */
async function writeThrough(client: Client, change: () => Promise<unknown>): Promise<void> {
  await cluster.ready();
  const acknowledged: string[] = [];
  let changed = false;
  let after = 0;
  for (let i = 0; after < 50; i++) {
    if (i === 50) void change().then(() => (changed = true));
    const isAfter = changed;
    try {
      await client.add(String(i));
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 10));
      continue;
    }
    acknowledged.push(String(i));
    if (isAfter) after++;
  }
  const found = new Set(await client.all());
  expect(acknowledged.filter((member) => !found.has(member))).toEqual([]);
}

for (const [what, change] of [
  ['is lost', lose],
  ['hands over', () => cluster.switchover(SHARD)],
] as const) {
  test(`ioredis finds the next primary when one ${what}`, async () => {
    const redis = new Redis({ sentinels: sentinels(), name: 'shop', failoverDetector: true });
    redis.on('error', () => undefined);
    const key = `ioredis:${what}`;
    const client = {
      add: (member: string) => redis.sadd(key, member),
      all: () => redis.smembers(key),
    };
    await writeThrough(client, change);
    redis.disconnect();
  });

  test(`node-redis finds the next primary when one ${what}`, async () => {
    const redis = createSentinel({ name: 'shop', sentinelRootNodes: sentinels() });
    redis.on('error', () => undefined);
    await redis.connect();
    const key = `node-redis:${what}`;
    const client = {
      add: (member: string) => redis.sAdd(key, member),
      all: () => redis.sMembers(key),
    };
    await writeThrough(client, change);
    await redis.destroy();
  });

  test(`redis-py finds the next primary when one ${what}`, async () => {
    await cluster.ready();
    const ports = sentinels().map(({ port }) => `${port}`);
    const program = new PythonProgram(cluster, ['sentinel_writes.py', ...ports]);
    const { lines } = program;
    await expect.poll(() => lines.length, { timeout: 20_000 }).toBeGreaterThan(50);
    await change();
    const before = lines.length;
    await expect.poll(() => lines.length, { timeout: 20_000 }).toBeGreaterThan(before + 50);
    await program.finish();
    expect(lines.at(-1)).toBe('lost: 0');
  });
}
