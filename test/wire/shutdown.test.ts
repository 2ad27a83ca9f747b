/** A Service sends new connections to a stopping member until kube-proxy has removed its endpoint. */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

const manifest = {
  apiVersion: 'holdfast.dev/v1alpha1',
  kind: 'MemoryCluster',
  metadata: { name: 'stopping' },
  spec: { numReplicasPerShard: 1, tlsEnabled: false },
};
const cluster = clusterForTests(JSON.stringify(manifest), { farewellMs: 60_000 });

test('a member without clients accepts connections after SIGTERM', async () => {
  const primary = await cluster.primaryOf('0001');
  const replica = cluster.members().find(({ name }) => name !== primary && !name.endsWith('l01'));
  if (replica === undefined) throw new Error('the shard has no replica');
  const { name, ports } = replica;
  const readiness = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${ports.metrics}/readyz`)).text();
  cluster.kill(name, 'SIGTERM');
  await expect.poll(readiness, { timeout: 20_000 }).toContain('stopping');
  const client = new Redis({ host: '127.0.0.1', port: ports.client, retryStrategy: () => null });
  onTestFinished(() => client.disconnect());
  expect(await client.ping()).toBe('PONG');
  // Skip the grace period.
  for (const member of cluster.members()) cluster.kill(member.name, 'SIGKILL');
});
