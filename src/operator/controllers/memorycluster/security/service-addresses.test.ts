import { expect, test } from 'vitest';
import type { KubeObject } from '#kube/object.ts';
import { createCa, issue } from '#control/pki/certificate.ts';
import { renewalReason } from '#control/pki/inspect.ts';
import { type ServiceAddresses, serviceAddresses } from './service-addresses.ts';

const MEMBERS = [
  { name: 'shop-0001-001', kind: 'data' },
  { name: 'shop-0001-002', kind: 'data' },
  { name: 'shop-0001-log', kind: 'log' },
] as const;
const SHARED = {
  shop: ['10.0.0.1', 'fd00::1'],
  'shop-primary': ['10.0.0.2'],
  'shop-nodes': ['None'],
};

function addressesOf(services: Record<string, string[]>, uid = 'uid'): ServiceAddresses {
  const ownerReferences = [
    { apiVersion: 'v1', kind: 'MemoryCluster', name: 'shop', uid, controller: true },
  ];
  const live = Object.entries(services).map(([name, clusterIPs]): [string, KubeObject] => [
    `Service/${name}`,
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name, ownerReferences },
      spec: { clusterIPs },
    },
  ]);
  return serviceAddresses(new Map(live), { name: 'shop', uid: 'uid' }, MEMBERS);
}

test("the certificate gets the addresses of the cluster's own Services, in both IP families", () => {
  expect(addressesOf(SHARED).all).toEqual(['10.0.0.1', 'fd00::1', '10.0.0.2']);
  expect(addressesOf(SHARED, 'other').all).toEqual([]);
});

test('a certificate is renewed for a changed address, and once for the Services of all members', async () => {
  const ca = await createCa('test');
  const { certificate } = await issue({
    ca,
    commonName: 'shop',
    ipAddresses: addressesOf(SHARED).all,
  });
  const reasonWith = (services: Record<string, string[]>): string | null => {
    const { all, deferred } = addressesOf({ ...SHARED, ...services });
    const names = { ipAddresses: all, optionalAddresses: deferred };
    return renewalReason(certificate, names, ca.certificate, Date.now());
  };
  const first = { 'shop-0001-001': ['10.0.0.3'] };
  expect(reasonWith({})).toBeNull();
  expect(reasonWith({ shop: ['10.0.0.9'] })).toBe('NamesChanged');
  expect(reasonWith(first)).toBeNull();
  expect(reasonWith({ ...first, 'shop-0001-002': ['10.0.0.4'] })).toBe('NamesChanged');
});
