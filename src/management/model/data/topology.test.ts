import { expect, test } from 'vitest';
import { podName } from '#api/names.ts';
import { memberAt } from './topology.ts';

test('a redirect maps to a member by Service name, pod name or local port', () => {
  const members = [
    { name: 'shop-0001-001' },
    { name: 'shop-0001-002', externalEndpoint: { address: '127.0.0.1', port: 7000 } },
  ];
  const status = { shards: [{ members }] };
  const cluster = { apiVersion: '', kind: 'MemoryCluster', metadata: { name: 'shop' }, status };
  expect(memberAt(cluster, `${podName('shop-0001-001')}.shop-nodes:6379`)).toBe('shop-0001-001');
  expect(memberAt(cluster, 'shop-0001-001.app.svc.cluster.local:6379')).toBe('shop-0001-001');
  expect(memberAt(cluster, '127.0.0.1:7000')).toBe('shop-0001-002');
  expect(memberAt(cluster, '127.0.0.1:7001')).toBeUndefined();
});
