/** Tests reading Kubernetes nodes from the API server, page by page. */
import { expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { NodeReader, nodeAddressOf } from './nodes.ts';

const ZONE = 'topology.kubernetes.io/zone';

test("reads each node's zone, address, labels, taints and cordon, and returns no nodes without permission", async () => {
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
      status: {
        allocatable: { cpu: '2', memory: '8Gi', pods: '110' },
        addresses: [
          { type: 'InternalIP', address: '10.0.0.1' },
          { type: 'ExternalIP', address: '192.0.2.1' },
        ],
      },
    });
    server.put('/api/v1/nodes', { ...node, metadata: { name: 'two' }, spec: {} });
    const plain = { zone: '', address: '', labels: {}, taints: [], unschedulable: false };
    expect(Object.fromEntries(await new NodeReader(client).read())).toEqual({
      one: {
        zone: 'zone-a',
        address: '192.0.2.1',
        allocatable: { cpu: '2', memory: '8Gi' },
        labels: { [ZONE]: 'zone-a' },
        taints: [{ ...taint, value: '' }],
        unschedulable: true,
      },
      two: { ...plain, allocatable: { cpu: '', memory: '' } },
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

test("a pod's own host address is used only if nodes cannot be read", () => {
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'pod' },
    spec: { nodeName: 'one' },
    status: { hostIP: '10.0.0.1' },
  };
  const node = { zone: '', address: '192.0.2.1', labels: {}, taints: [], unschedulable: false };
  expect(nodeAddressOf(pod, new Map([['one', node]]))).toBe('192.0.2.1');
  expect(nodeAddressOf(pod, new Map([['other', node]]))).toBe('');
  expect(nodeAddressOf(pod, new Map())).toBe('10.0.0.1');
});
