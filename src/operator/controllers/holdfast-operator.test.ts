/** Runs the assembled operator with two watched namespaces against the fake API server. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { API_VERSION, type Kind } from '#api/kinds.ts';
import { ANNOTATIONS, FINALIZERS } from '#api/names.ts';
import { isConflict } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import { listAt, stringAt } from '#kube/object.ts';
import { fail, FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { Metrics } from '#operator/runtime/metrics.ts';
import { HoldfastOperator } from './holdfast-operator.ts';
import { created, NOW } from './memorycluster/testing/observations.ts';

const SOON = { timeout: 20_000 };
const ignore = (): void => undefined;

let server: FakeApiServer;
let folder: string;
let operator: HoldfastOperator;
let metrics: Metrics;
/** If false, the operator has only its cluster-wide permissions in the namespace `lost`. */
let hasRole: boolean;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  hasRole = false;
  server.fault = ({ path }, response) => {
    const isClusterWide = /\/(memoryclusters|snapshots)(\/[^/]+)?$/.test(path);
    if (hasRole || isClusterWide || !path.includes('/namespaces/lost/')) return null;
    fail(response, 403, 'Forbidden');
    return 'handled';
  };
  folder = mkdtempSync(join(tmpdir(), 'holdfast-operator-'));
  writeFileSync(join(folder, 'config'), server.config().exportConfig());
  vi.stubEnv('KUBECONFIG', join(folder, 'config'));
  metrics = new Metrics();
  operator = new HoldfastOperator({
    log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    metrics,
    instance: 'test',
    namespaces: ['lost', 'app'],
    operator: { ...created().operator, subnets: { 'subnet-1': 'zone-a' } },
    election: null,
    onLost: ignore,
    onLeading: ignore,
  });
});

afterEach(async () => {
  await operator.shutDown();
  await server.stop();
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

function putAcl(namespace: string, name: string): void {
  const metadata = { name, namespace, generation: 1 };
  const acl = { apiVersion: API_VERSION, kind: 'ACL', metadata, spec: { userNames: [] } };
  server.put(pathOf('ACL', namespace), acl);
}

function isReconciled(namespace: string, name: string): boolean {
  return server.object(pathOf('ACL', namespace, name))?.['status'] !== undefined;
}

async function isServed(): Promise<boolean> {
  return (await metrics.registry.metrics()).includes('served{watched_namespace="lost"} 1');
}

function putNamespace(metadata: object): void {
  const namespace = {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'lost', ...metadata },
  };
  server.put(pathOf('Namespace'), namespace);
}

function putDeleted(
  kind: 'MemoryCluster' | 'Snapshot',
  name: string,
  finalizers: readonly string[],
  spec: object = {},
): () => readonly string[] | undefined {
  const metadata = { name, namespace: 'lost', deletionTimestamp: NOW, finalizers };
  server.put(pathOf(kind, 'lost'), { apiVersion: API_VERSION, kind, metadata, spec });
  return () => server.object(pathOf(kind, 'lost', name))?.metadata.finalizers;
}

/** Creates an object in the namespace `app`, or replaces its spec. Returns a function that reads its status. */
function putSpec(kind: Kind, name: string, spec: object): () => unknown {
  const path = pathOf(kind, 'app', name);
  const before = server.object(path);
  const metadata = {
    name,
    namespace: 'app',
    uid: name,
    generation: (before?.metadata.generation ?? 0) + 1,
  };
  server.put(pathOf(kind, 'app'), { ...before, apiVersion: API_VERSION, kind, metadata, spec });
  return () => server.object(path)?.['status'];
}

function storedSettings(cluster: string): string {
  const secret = server.object(pathOf('Secret', 'app', `${cluster}-settings`));
  return atob(stringAt(secret, 'data', 'settings.json'));
}

test('a forbidden namespace delays no other, and is served when it is allowed', async () => {
  putAcl('app', 'one');
  putAcl('lost', 'one');
  await operator.start();
  expect(operator.ready).toBe(true);
  await expect.poll(() => isReconciled('app', 'one'), SOON).toBe(true);
  expect(await isServed()).toBe(false);
  hasRole = true;
  await expect.poll(() => isReconciled('lost', 'one'), SOON).toBe(true);
  expect(await isServed()).toBe(true);
}, 60_000);

test('a namespace that becomes forbidden is not reconciled from its outdated caches', async () => {
  hasRole = true;
  await operator.start();
  hasRole = false;
  server.dropWatches('end');
  await expect.poll(isServed, SOON).toBe(false);
  const cluster = created().object;
  const metadata = { ...cluster.metadata, namespace: 'lost' };
  server.put(pathOf('MemoryCluster', 'lost'), { ...cluster, metadata });
  putAcl('app', 'later');
  await expect.poll(() => isReconciled('app', 'later'), SOON).toBe(true);
  await expect
    .poll(() => metrics.registry.metrics(), SOON)
    .toContain('reconcile_total{kind="MemoryCluster",result="success"}');
  expect(server.requests.filter(({ path }) => path.includes('/lost/secrets'))).toEqual([]);
}, 60_000);

test('a terminating namespace is released from all finalizers except deletion protection and foreign ones', async () => {
  const { deletionProtection, finalSnapshot, objectStore } = FINALIZERS;
  const both = [deletionProtection, finalSnapshot];
  putNamespace({ deletionTimestamp: NOW });
  const kept = putDeleted('MemoryCluster', 'kept', both, { deletionProtection: true });
  const cluster = putDeleted('MemoryCluster', 'shop', [...both, 'example.com/other']);
  const snapshot = putDeleted('Snapshot', 'nightly', [objectStore]);
  await operator.start();
  await expect.poll(cluster, SOON).toEqual(['example.com/other']);
  await expect.poll(snapshot, SOON).toEqual([]);
  expect(kept()).toEqual(both);
  putDeleted('MemoryCluster', 'kept', [deletionProtection], { deletionProtection: false });
  await expect.poll(kept, SOON).toEqual([]);
}, 60_000);

test('a namespace that is only forbidden keeps the finalizer of the final snapshot', async () => {
  putNamespace({});
  const cluster = putDeleted('MemoryCluster', 'shop', [FINALIZERS.finalSnapshot]);
  await operator.start();
  await expect
    .poll(() => metrics.registry.metrics(), SOON)
    .toContain('reconcile_total{kind="MemoryCluster",result="success"}');
  expect(cluster()).toEqual([FINALIZERS.finalSnapshot]);
}, 60_000);

test("a Snapshot's finalizer follows its deletion policy, and goes when nothing is left to delete", async () => {
  const path = pathOf('Snapshot', 'app', 'monday');
  const finalizers = () => server.object(path)?.metadata.finalizers;
  let generation = 0;
  const put = (deletionPolicy: string, changes: object = {}): void => {
    const kept = {
      name: 'monday',
      namespace: 'app',
      finalizers: finalizers() ?? ['example.com/keep'],
    };
    const metadata = { ...kept, generation: ++generation, ...changes };
    const spec = { clusterName: 'missing', deletionPolicy };
    server.put(pathOf('Snapshot', 'app'), {
      apiVersion: API_VERSION,
      kind: 'Snapshot',
      metadata,
      spec,
    });
  };
  const held = ['example.com/keep', FINALIZERS.objectStore];
  put('Delete');
  await operator.start();
  await expect.poll(finalizers, SOON).toEqual(held);
  put('Retain');
  await expect.poll(finalizers, SOON).toEqual(['example.com/keep']);
  put('Delete');
  await expect.poll(finalizers, SOON).toEqual(held);
  put('Delete', { deletionTimestamp: NOW });
  await expect.poll(finalizers, SOON).toEqual(['example.com/keep']);
});

test('a finalizer write from an outdated object fails and changes neither copy', async () => {
  const path = pathOf('Snapshot', 'app', 'monday');
  const metadata = { name: 'monday', namespace: 'app', finalizers: [] };
  const snapshot = { apiVersion: API_VERSION, kind: 'Snapshot', metadata };
  server.put(pathOf('Snapshot', 'app'), snapshot);
  const outdated = await operator.client.get('Snapshot', 'app', 'monday');
  server.put(pathOf('Snapshot', 'app'), snapshot);
  await expect(operator.advanceFinalizer('Snapshot', outdated, 'ours')).rejects.toSatisfy(
    isConflict,
  );
  expect(outdated.metadata.finalizers).toEqual([]);
  expect(server.object(path)?.metadata.finalizers).toEqual([]);
});

test('a ParameterGroup lists its clusters, and a change reaches all of them', async () => {
  const clusters = ['one', 'two'];
  const status = putSpec('ParameterGroup', 'tuned', { parameters: { activedefrag: 'yes' } });
  await operator.start();
  for (const name of clusters) putSpec('MemoryCluster', name, { parameterGroupName: 'tuned' });
  await expect.poll(status, SOON).toMatchObject({
    clusters,
    inactiveParameters: ['activedefrag'],
    conditions: [{ status: 'True' }],
  });
  putSpec('ParameterGroup', 'tuned', { parameters: { timeout: 60 } });
  for (const name of clusters)
    await expect.poll(() => storedSettings(name), SOON).toContain('"timeout":"60"');
  putSpec('ParameterGroup', 'tuned', { parameters: { timeout: 'soon' } });
  server.remove(pathOf('MemoryCluster', 'app'), 'two');
  await expect
    .poll(status, SOON)
    .toMatchObject({ clusters: ['one'], conditions: [{ reason: 'ParameterInvalid' }] });
}, 60_000);

test('a SubnetGroup reports its zones, and names the chart value for an unknown ID', async () => {
  const status = putSpec('SubnetGroup', 'east', { subnetIds: ['subnet-1', 'zone-b', 'subnet-2'] });
  await operator.start();
  await expect.poll(status, SOON).toMatchObject({
    display: { zones: 'zone-a,zone-b' },
    conditions: [{ reason: 'SubnetUnknown' }],
  });
  expect(JSON.stringify(status())).toContain('subnet-2: add it to the chart value subnets');
}, 60_000);

test.each([
  [403, 'Forbidden'],
  [404, 'NotFound'],
])(
  'clusters are reconciled if requests for groups fail with %i',
  async (code, reason) => {
    server.fault = ({ path }, response) => {
      if (!/(parameter|subnet)groups/.test(path)) return null;
      fail(response, code, reason);
      return 'handled';
    };
    const status = putSpec('MemoryCluster', 'shop', { parameterGroupName: 'any' });
    await operator.start();
    await expect
      .poll(status, SOON)
      .toMatchObject({ phase: 'creating', inactiveFields: ['parameterGroupName'] });
  },
  60_000,
);

test('only a Secret of the gateway that its User has stopped using is deleted', async () => {
  const names = ['old', 'manual', 'foreign', 'shared', 'current', 'next'];
  for (const name of names) {
    const owner = name === 'foreign' ? 'bob' : 'ann';
    const ownerReferences = [{ apiVersion: API_VERSION, kind: 'User', name: owner, uid: owner }];
    const annotations = name === 'manual' ? {} : { [ANNOTATIONS.managedBy]: 'gateway' };
    const metadata = { name, namespace: 'app', annotations, ownerReferences };
    server.put(pathOf('Secret', 'app'), {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata,
      data: { key: btoa('x'.repeat(16)) },
    });
  }
  const use = (user: string, name: string): (() => unknown) =>
    putSpec('User', user, {
      accessString: 'on',
      authenticationMode: { type: 'password', passwords: [{ name, key: 'key' }] },
    });
  use('bob', 'shared');
  await operator.start();
  for (const [at, name] of names.slice(0, -1).entries()) {
    await expect.poll(use('ann', name), SOON).toMatchObject({ observedGeneration: at + 1 });
  }
  expect(
    names.filter((name) => server.object(pathOf('Secret', 'app', name)) === undefined),
  ).toEqual(['old']);
  expect(listAt(server.object(pathOf('User', 'app', 'ann')), 'status', 'gatewaySecrets')).toEqual([
    'current',
    'shared',
  ]);
}, 60_000);

test('the missing Secret of a new User is reported only after a few seconds', async () => {
  await operator.start();
  const createdMs = Date.now();
  server.put(pathOf('User', 'app'), {
    apiVersion: API_VERSION,
    kind: 'User',
    metadata: {
      name: 'ann',
      namespace: 'app',
      creationTimestamp: new Date(createdMs).toISOString(),
    },
    spec: {
      accessString: 'on',
      authenticationMode: { type: 'password', passwords: [{ name: 'absent', key: 'key' }] },
    },
  });
  const status = (): unknown => server.object(pathOf('User', 'app', 'ann'))?.['status'];
  await expect.poll(status, SOON).toMatchObject({ phase: 'failed' });
  expect(Date.now() - createdMs).toBeGreaterThanOrEqual(5000);
}, 60_000);
