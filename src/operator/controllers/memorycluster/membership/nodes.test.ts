/** Tests reading Kubernetes nodes from the API server, page by page. */
import { expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { NodeReader } from './nodes.ts';

const ZONE = 'topology.kubernetes.io/zone';

test("reads each node's zone, labels, taints and cordon, and returns no nodes without permission", async () => {
  const server = new FakeApiServer();
  await server.start();
  const client = new KubeClient({ config: server.config() });
  try {
    const taint = { key: 'gpu', effect: 'NoSchedule' };
    const node = { apiVersion: 'v1', kind: 'Node' };
    server.put('/api/v1/nodes', {
      ...node,
      metadata: { name: 'one', labels: { [ZONE]: 'zone-a' } },
      spec: { taints: [taint], unschedulable: true },
    });
    server.put('/api/v1/nodes', { ...node, metadata: { name: 'two' }, spec: {} });
    const plain = { zone: '', labels: {}, taints: [], unschedulable: false };
    expect(Object.fromEntries(await new NodeReader(client).read())).toEqual({
      one: {
        zone: 'zone-a',
        labels: { [ZONE]: 'zone-a' },
        taints: [{ ...taint, value: '' }],
        unschedulable: true,
      },
      two: plain,
    });
    server.fault = (_, response) => {
      response.writeHead(403).end('{}');
      return 'handled';
    };
    expect((await new NodeReader(client).read()).size).toBe(0);
  } finally {
    client.close();
    await server.stop();
  }
});
