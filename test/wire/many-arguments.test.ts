/** Checks that a command with more than a million arguments is logged and replicated by a shard of real processes. */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { clusterForTests } from './cluster.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: many}
spec:
  numReplicasPerShard: 1
  aclName: open-access
  tlsEnabled: false
  resources: {requests: {memory: 4Gi}, limits: {memory: 4Gi}}
`;
const COUNT = 1_100_000;
const TIMEOUT_MS = 300_000;

// On a loaded machine, one such command can exceed the default limits for a stalled or silent primary.
const cluster = clusterForTests(MANIFEST, { maxStallMs: 120_000, peerSilenceMs: 180_000 });

function connect(port: number): Redis {
  const client = new Redis({ port, enableReadyCheck: false, maxRetriesPerRequest: 0 });
  onTestFinished(() => client.disconnect());
  return client;
}

test(
  'a write with more than a million arguments is fully committed and replicated',
  async () => {
    const name = await cluster.primaryOf('0001');
    const data = cluster.members().filter(({ ports }) => ports.client > 0);
    const [primary, replica] = [true, false].map((isPrimary) => {
      const member = data.find((one) => (one.name === name) === isPrimary);
      if (member === undefined) throw new Error('a data member is missing');
      return connect(member.ports.client);
    });
    const members = Array.from({ length: COUNT }, (_, i) => `{t}${i}`);
    expect(await primary.call('SADD', ['s', ...members])).toBe(COUNT);
    expect(await primary.call('DEL', members)).toBe(0);
    expect(await primary.wait(1, 0)).toBe(1);
    await replica.call('READONLY');
    await expect.poll(() => replica.scard('s'), { timeout: TIMEOUT_MS }).toBe(COUNT);
  },
  TIMEOUT_MS,
);
