/** Tests that an object that the API server rejects blocks only the actions that depend on it. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import { type KindName, pathOf } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import { act } from './act.ts';
import type { Outcome } from './act.ts';
import { CompanionObjects } from './companions/objects.ts';
import { MemberPool } from './membership/member-pool.ts';
import type { Observed } from './observed.ts';
import { plan } from './plan.ts';
import { CertificateStore } from './security/certificates.ts';
import { PlaceholderStore } from './scheduling/placeholder-store.ts';
import { ApplyErrorTracker } from './status/apply-errors.ts';
import { envWithClient } from './testing/context.ts';
import {
  changed,
  CLUSTER_ID,
  created,
  NOW,
  running,
  serving,
  withMember,
  withPlaceholders,
} from './testing/observations.ts';

let server: FakeApiServer;
let client: KubeClient;
let applyErrors: ApplyErrorTracker;
let nowMs: number;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  client = new KubeClient({ config: server.config() });
  nowMs = 0;
  applyErrors = new ApplyErrorTracker(() => nowMs);
});

afterEach(async () => {
  client.close();
  await server.stop();
});

/** Fails writes to the paths that match `path`. */
function refuse(path: RegExp, status: number, message: string): void {
  server.fault = (request, response) => {
    if (request.method === 'GET' || !path.test(request.path)) return null;
    response.writeHead(status, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ kind: 'Status', code: status, message }));
    return 'handled';
  };
}

/** Returns the last two path segments of each write request. */
function written(): string[] {
  return server.requests
    .filter(({ method }) => method !== 'GET')
    .map(({ path }) => path.split('/').slice(-2).join('/'));
}

/** Runs one reconcile: plans from the observed state and executes the actions. */
async function reconcile(observed: Observed, refusedType = ''): Promise<Outcome> {
  server.requests.length = 0;
  const { context, actions } = plan({ ...observed, applyErrors: applyErrors.list() }, NOW);
  if (context === null) throw new Error('the spec cannot be read');
  const env = envWithClient(client);
  const certificates = new CertificateStore(env, 'cluster.local');
  const members = new MemberPool(
    () => Promise.resolve(null),
    () => undefined,
  );
  const backupJobs = new BackupJobs(env);
  const companions = new CompanionObjects(env, certificates);
  const placeholders = new PlaceholderStore(client);
  const tools = { env, certificates, members, backupJobs, companions, placeholders, applyErrors };
  return act(
    {
      ...tools,
      release: () => undefined,
      refused: (due) => Promise.resolve(due.filter(({ type }) => type === refusedType)),
    },
    context,
    observed,
    actions,
  );
}

/** Returns a cluster whose objects are in the API server and whose second data member is now the primary. */
function afterFailover(spec: object): Observed {
  const base = serving();
  for (const object of base.live.values()) store(object);
  const { cluster, object } = created({ spec, generation: 2 });
  const asked = { ...base, cluster, object };
  const old = withMember(asked, changed(asked, 'shop-0001-001', { role: 'replica', lease: false }));
  const status = { role: 'primary', lease: true, term: 5 } as const;
  return withMember(old, changed(old, 'shop-0001-002', status));
}

const COLLECTIONS: Readonly<Record<string, string>> = {
  StatefulSet: '/apis/apps/v1/namespaces/app/statefulsets',
  PersistentVolumeClaim: '/api/v1/namespaces/app/persistentvolumeclaims',
};

function store(object: KubeObject): void {
  const collection = COLLECTIONS[object.kind];
  if (collection !== undefined) server.put(collection, object);
}

const CANNOT_GROW = 'persistentvolumeclaims "shop-0001-001-1" is forbidden: only dynamic';
const BAD_PEER = 'NetworkPolicy.networking.k8s.io "shop" is invalid: spec.ingress[0].from[0]';

test.each([
  ['a claim that cannot be expanded', /persistentvolumeclaims/, 403, CANNOT_GROW],
  ['an invalid NetworkPolicy peer', /networkpolicies/, 422, BAD_PEER],
])('%s does not block role labels, and is reported', async (_, path, status, message) => {
  const observed = afterFailover({
    storage: { size: '2Gi' },
    access: { from: [{ podSelector: {} }] },
  });
  refuse(path, status, message);
  const outcome = await reconcile(observed);
  expect(outcome.failures).toEqual([]);
  expect(written()).toEqual(
    expect.arrayContaining(['pods/shop-0001-001-0', 'pods/shop-0001-002-0']),
  );
  const [first] = applyErrors.list();
  expect(first).toMatchObject({ reason: 'Refused', message });
  const conditions = plan({ ...observed, applyErrors: [first] }, NOW).status.conditions;
  expect(conditions.find(({ type }) => type === 'Stalled')).toMatchObject({
    reason: 'Refused',
    message,
  });
});

test('a rejected object is retried after a delay, or immediately if it has changed', async () => {
  const observed = afterFailover({ storage: { size: '2Gi' } });
  const claims = () => written().filter((path) => path.startsWith('persistentvolumeclaims'));
  refuse(/persistentvolumeclaims/, 403, CANNOT_GROW);
  await reconcile(observed);
  const { length } = claims();
  expect(length).toBeGreaterThan(0);
  await reconcile(observed);
  expect(claims()).toEqual([]);
  expect(applyErrors.list()).toHaveLength(length);
  nowMs = 30_000;
  await reconcile(observed);
  expect(claims()).toHaveLength(length);
  server.fault = () => null;
  await reconcile(afterFailover({ storage: { size: '3Gi' } }));
  expect(claims()).toHaveLength(length);
  expect(applyErrors.list()).toEqual([]);
});

test('no pod is created before its NetworkPolicy', async () => {
  const { certificates, settings } = running();
  const observed = { ...created(), certificates, settings };
  refuse(/networkpolicies/, 422, BAD_PEER);
  await reconcile(observed);
  expect(written()).toContain('persistentvolumeclaims/shop-0001-001-1');
  expect(written().filter((path) => path.startsWith('statefulsets'))).toEqual([]);
  server.fault = () => null;
  nowMs = 30_000;
  await reconcile(observed);
  expect(written().filter((path) => path.startsWith('statefulsets'))).toHaveLength(3);
});

test('a rejected claim blocks only its own member', async () => {
  const { certificates, settings } = running();
  refuse(/shop-0001-002-1$/, 403, 'exceeded quota: volumes');
  await reconcile({ ...created(), certificates, settings });
  expect(written().filter((path) => path.startsWith('statefulsets'))).toEqual([
    'statefulsets/shop-0001-001',
    'statefulsets/shop-0001-l01',
  ]);
});

test('a member is not restarted when its new template is refused', async () => {
  const observed = serving();
  for (const object of observed.live.values()) store(object);
  const { cluster, object } = created({ spec: { resources: { limits: { memory: '1Gi' } } } });
  refuse(/statefulsets/, 422, 'StatefulSet.apps "shop-0001-002" is invalid');
  for (const _ of ['at once', 'while it waits']) {
    await reconcile(withPlaceholders({ ...observed, cluster, object }));
    expect(written().filter((path) => path.endsWith('/eviction'))).toEqual([]);
  }
  server.fault = () => null;
  nowMs = 30_000;
  await reconcile(withPlaceholders({ ...observed, cluster, object }));
  expect(written()).toContain('shop-0001-002-0/eviction');
});

test("an eviction that two budgets forbid is reported on the second failure, with the pod's name", async () => {
  const observed = serving();
  for (const object of observed.live.values()) store(object);
  const { cluster, object } = created({ spec: { resources: { limits: { memory: '1Gi' } } } });
  const asked = withPlaceholders({ ...observed, cluster, object });
  refuse(/eviction$/, 500, 'This pod has more than one PodDisruptionBudget');
  expect((await reconcile(asked)).failures).toEqual([]);
  expect(applyErrors.list()).toEqual([]);
  nowMs = 2000;
  await reconcile(asked);
  const { conditions } = plan({ ...asked, applyErrors: applyErrors.list() }, NOW).status;
  expect(conditions.find(({ type }) => type === 'Stalled')?.message).toBe(
    'Eviction shop-0001-002-0: This pod has more than one PodDisruptionBudget',
  );
});

test('an overloaded API server stops the later phases', async () => {
  const observed = afterFailover({ storage: { size: '2Gi' } });
  refuse(/persistentvolumeclaims/, 503, 'try later');
  expect((await reconcile(observed)).failures).not.toEqual([]);
  expect(written().filter((path) => path.startsWith('pods'))).toEqual([]);
  expect(applyErrors.list()).toEqual([]);
});

test('the objects of a large cluster are written with limited concurrency', async () => {
  const spec = { numShards: 40, numReplicasPerShard: 0 };
  let open = 0;
  let most = 0;
  server.fault = (_, response) => {
    most = Math.max(most, ++open);
    response.on('finish', () => open--);
    return null;
  };
  const { certificates, settings } = running({ spec });
  await reconcile({ ...created({ spec }), certificates, settings });
  expect(written().filter((path) => path.startsWith('statefulsets'))).toHaveLength(120);
  expect(most).toBeLessThanOrEqual(50);
});

test("a removed member's StatefulSet is deleted last, and a member that the gate refuses is kept", async () => {
  const base = running();
  for (const object of base.live.values()) store(object);
  const spec = { numReplicasPerShard: 0, storage: { reclaimPolicy: 'Delete' } };
  const observed = { ...base, ...created({ spec, generation: 2 }) };
  const { live, members, certificates, settings } = base;
  const asked = { ...observed, live, members, certificates, settings };
  const deleted = (): string[] =>
    server.requests
      .filter(({ method }) => method === 'DELETE')
      .map(({ path }) => path.split('/').slice(-2).join('/'));
  const stored = new Map(
    [...live].map(([key, object]) => [
      key,
      server.object(pathOf(object.kind as KindName, 'app', object.metadata.name)) ?? object,
    ]),
  );
  await reconcile({ ...asked, live: stored }, 'remove-member');
  expect(deleted()).toEqual([]);
  await reconcile({ ...asked, live: stored });
  expect(deleted()).toEqual([
    'persistentvolumeclaims/shop-0001-002-1',
    'statefulsets/shop-0001-002',
  ]);
  const last = server.requests.findLast(({ method }) => method === 'DELETE');
  expect(last?.body).toMatchObject({ propagationPolicy: 'Foreground' });
});

test('verification sets spec.verify on the Snapshot, and a deleted Snapshot is not an error', async () => {
  const spec = { backups: { volumeClaim: { name: 'b' } }, snapshotRetentionLimit: 7 };
  const snapshots = [
    {
      name: 'nightly',
      uid: 'u-1',
      source: 'automated',
      clusterId: CLUSTER_ID,
      phase: 'available',
      createdAt: NOW,
      completedAt: NOW,
      reason: 'Complete',
      message: '',
      copyOf: '',
      isCut: false,
      verify: false,
      verifiedAt: '',
      verification: { reason: 'NotAsked', message: '' },
    },
  ] as const;
  const observed = { ...serving({ spec: { ...spec, snapshotVerifyDays: 1 } }), snapshots };
  const path = '/apis/holdfast.dev/v1alpha1/namespaces/app/snapshots';
  expect((await reconcile(observed)).failures).toEqual([]);
  server.put(path, {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'Snapshot',
    metadata: { name: 'nightly', namespace: 'app', uid: 'u-1' },
    spec: { clusterName: 'shop', deletionPolicy: 'Delete' },
  });
  expect((await reconcile(observed)).failures).toEqual([]);
  expect(server.object(`${path}/nightly`)?.['spec']).toEqual({
    clusterName: 'shop',
    deletionPolicy: 'Delete',
    verify: true,
  });
});
