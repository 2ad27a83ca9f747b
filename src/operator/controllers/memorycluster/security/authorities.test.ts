/** Tests the CAs of a cluster that is deleted and recreated with the same name. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import type { KubeObject } from '#kube/object.ts';
import { stringAt } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { viewCluster } from '#operator/controllers/memorycluster/cluster-view.ts';
import { envWithClient } from '#operator/controllers/memorycluster/testing/context.ts';
import {
  CLUSTER_ID,
  created,
  NOW,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import { Authorities } from './authorities.ts';

const SECRETS = '/api/v1/namespaces/app/secrets';
const CLIENT_CA = `${SECRETS}/shop-client-ca`;
const PEER_CA = `${SECRETS}/shop-peer-ca`;
const CLAIM = { name: 'shop-0001-001-1', uid: 'uid-claim' };

let server: FakeApiServer;
let client: KubeClient;
let store: Authorities;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  client = new KubeClient({ config: server.config() });
  store = new Authorities(envWithClient(client));
});

afterEach(async () => {
  client.close();
  await server.stop();
});

function shop(uid: string): ClusterContext {
  const view = viewCluster(created(), NOW);
  if (view === null) throw new Error('the spec cannot be read');
  return { ...view.context, uid };
}

function secret(path: string): KubeObject {
  const found = server.object(path);
  if (found === undefined) throw new Error(`there is no ${path}`);
  return found;
}

function owners(path: string): readonly string[] {
  return (secret(path).metadata.ownerReferences ?? []).map(({ uid }) => uid);
}

/** Deletes the cluster like the garbage collector does: a Secret that has other owners is kept. */
function deleteCluster(): void {
  server.remove(SECRETS, 'shop-peer-ca');
  const { metadata, ...rest } = secret(CLIENT_CA);
  const left = metadata.ownerReferences?.filter(({ kind }) => kind !== 'MemoryCluster') ?? [];
  server.put(SECRETS, { ...rest, metadata: { ...metadata, ownerReferences: left } });
}

async function makeFirst(): Promise<void> {
  await store.make(shop('uid-1'), 'peer', CLUSTER_ID);
  await store.make(shop('uid-1'), 'client', '');
  await store.keepClientCa(shop('uid-1'), [CLAIM]);
}

test('a cluster that adopts the claims reuses the client CA, and the claims remain its owners', async () => {
  await makeFirst();
  const before = stringAt(secret(CLIENT_CA), 'data', 'tls.crt');
  expect(owners(CLIENT_CA)).toEqual(['uid-1', CLAIM.uid]);
  deleteCluster();
  await expect(store.make(shop('uid-2'), 'client', CLUSTER_ID)).rejects.toThrow(
    'adopts no objects',
  );
  server.put('/apis/holdfast.dev/v1alpha1/namespaces/app/memoryclusters', {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: 'shop', uid: 'uid-2' },
  });
  await store.make(shop('uid-2'), 'client', CLUSTER_ID);
  expect(stringAt(secret(CLIENT_CA), 'data', 'tls.crt')).toBe(before);
  expect(owners(CLIENT_CA)).toEqual(['uid-2', CLAIM.uid]);
});

test('a cluster that starts empty waits until the old client CA is deleted with its claims', async () => {
  await makeFirst();
  deleteCluster();
  await expect(store.make(shop('uid-2'), 'client', '')).rejects.toMatchObject({
    code: 'Leftover',
  });
  server.remove(SECRETS, 'shop-client-ca');
  await store.make(shop('uid-2'), 'client', '');
  expect(owners(CLIENT_CA)).toEqual(['uid-2']);
});

test('an existing peer CA is annotated with a cluster ID that is specified later', async () => {
  await store.make(shop('uid-1'), 'peer', '');
  const before = stringAt(secret(PEER_CA), 'data', 'tls.crt');
  await store.make(shop('uid-1'), 'peer', CLUSTER_ID);
  expect(secret(PEER_CA).metadata.annotations).toEqual({ 'holdfast.dev/cluster-id': CLUSTER_ID });
  expect(stringAt(secret(PEER_CA), 'data', 'tls.crt')).toBe(before);
});
