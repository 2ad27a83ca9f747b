/** Checks that the memory which a change capture reserves is never reported as free. */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

const MIB = 2 ** 20;

const shop = clusterForTests(
  `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec:
  clusterMode: false
  tlsEnabled: false
  numReplicasPerShard: 0
  changeCaptures: [{name: orders, prefixes: ["order:"], maxBytes: 8Mi}]
`,
  { maxmemory: 16 * MIB },
);

test('a shard with an idle capture reports full memory when it refuses writes', async () => {
  const client = new Redis(shop.endpoints[0]);
  onTestFinished(() => client.disconnect());
  await expect.poll(() => client.xlen('__changes__:orders:0'), { timeout: 60_000 }).toBe(1);
  const fill = async () => {
    for (let i = 0; i < 100; i++) await client.set(`other:${i}`, 'v'.repeat(MIB / 10));
  };
  await expect(fill()).rejects.toThrow(/^OOM/);
  expect((await shop.statusOf('shop-0001-001')).reservedBytes).toBeGreaterThan(7 * MIB);
  const percentage = async () => {
    const reply = await fetch(`http://127.0.0.1:${shop.members()[0].ports.metrics}/metrics`);
    return Number(
      /^holdfast_database_memory_usage_percentage\S* (.*)/m.exec(await reply.text())?.[1],
    );
  };
  await expect.poll(percentage, { timeout: 30_000 }).toBeGreaterThanOrEqual(100);
}, 120_000);
