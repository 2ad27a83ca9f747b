import { expect, test } from 'vitest';
import { Cache } from '#kube/cache.ts';
import type { KubeObject } from '#kube/object.ts';
import { clustersOfUser, INDEX, WATCHED } from './context.ts';
import type { Caches } from './context.ts';
import type { AppliedUsers } from '#control/access/acl-plan.ts';

function object(kind: string, name: string): KubeObject {
  return { apiVersion: 'holdfast.dev/v1alpha1', kind, metadata: { name, namespace: 'app' } };
}

test('a User affects the clusters of its ACLs, and clusters that still have it applied after their ACL is deleted', () => {
  const refers = { ACL: ['app/ada'], MemoryCluster: ['app/my-acl'] };
  const caches = Object.fromEntries(
    WATCHED.map((kind) => {
      const named = kind === 'ACL' || kind === 'MemoryCluster' ? refers[kind] : [];
      return [kind, new Cache({ [INDEX.refers]: () => named })];
    }),
  ) as Caches;
  caches.ACL.set(object('ACL', 'my-acl'));
  caches.MemoryCluster.set(object('MemoryCluster', 'shop'));
  const admits = (...userNames: string[]): AppliedUsers => {
    return { aclName: 'gone', applied: true, userNames, refused: {} };
  };
  const appliedUsers = new Map([
    ['app/shop', admits('ada')],
    ['app/orphan', admits('ada', 'bob')],
    ['app/others', admits('bob')],
    ['elsewhere/shop', admits('ada')],
  ]);
  expect(clustersOfUser({ caches, appliedUsers }, 'app/ada')).toEqual(['app/shop', 'app/orphan']);
});
