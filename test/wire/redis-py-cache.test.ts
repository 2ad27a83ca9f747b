import { expect, test } from 'vitest';
import { clusterForTests } from './cluster.ts';
import { PythonProgram } from './python.ts';

const shop = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {engineVersion: "8.0", clusterMode: false, tlsEnabled: false, numReplicasPerShard: 0}
`);

test("redis-py's built-in cache serves reads until the key changes", async () => {
  const program = new PythonProgram(shop, ['cached.py']);
  await expect.poll(() => program.lines).toEqual(['reads on the server: 1', 'invalidated']);
});
