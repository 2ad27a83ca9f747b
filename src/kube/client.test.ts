import { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import { KubeClient } from './client.ts';
import { FakeApiServer } from './testing/fake-api-server.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((addresses) =>
  addresses?.some(({ address }) => address === '::1'),
);

test.skipIf(!hasIpv6)('the client connects to an API server with an IPv6 address', async () => {
  const server = new FakeApiServer();
  await server.start('::1');
  const client = new KubeClient({ config: server.config() });
  try {
    const at = '/api/v1/namespaces/app/configmaps';
    server.put(at, { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'shop' } });
    expect((await client.get('ConfigMap', 'app', 'shop')).metadata.name).toBe('shop');
  } finally {
    client.close();
    await server.stop();
  }
});
