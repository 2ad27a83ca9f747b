/** Starts a default standalone cluster without TLS for a test file, and opens raw connections to its members. */
import { onTestFinished } from 'vitest';
import { clusterForTests } from './cluster.ts';
import { RawClient } from './raw-client.ts';

export const ROLES = ['primary', 'replica'] as const;

export function standaloneForTests(): (
  role: (typeof ROLES)[number],
) => Promise<() => Promise<RawClient>> {
  // On a busy machine, a script that copies 40 MB can exceed the default time limit.
  const cluster = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {clusterMode: false, tlsEnabled: false, engineVersion: "8.0", numReplicasPerShard: 1, maxStallMs: 20000}
`);
  return async (role) => {
    const primary = await cluster.primaryOf('0001');
    const [{ ports }] = cluster
      .members()
      .filter(({ name, kind }) => kind === 'data' && (name === primary) === (role === 'primary'));
    return async () => {
      const client = await RawClient.open(ports.client, null);
      onTestFinished(() => void client.socket.destroy());
      return client;
    };
  };
}
