/** Tests the life cycle of a Snapshot against a fake API server, including an operator that crashes midway. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parseDefaultLocation } from '#api/default-location.ts';
import { CONTAINERS } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { KubeClient } from '#kube/client.ts';
import { pathOf } from '#kube/kinds.ts';
import type { KindName } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import { fieldAt, listAt, stringAt } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import { emptyCaches } from '#operator/controllers/caches.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { viewCluster } from '#operator/controllers/memorycluster/cluster-view.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { Authorities } from '#operator/controllers/memorycluster/security/authorities.ts';
import { envWithClient } from '#operator/controllers/memorycluster/testing/context.ts';
import { NOW, serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import { inspect } from '#control/pki/inspect.ts';
import { SnapshotController } from './controller.ts';

const BACKUP_JOB = 'monday-backup-12345678';
const KEY = 'app/monday';

let server: FakeApiServer;
let client: KubeClient;
let env: ControllerEnv;
let controller: SnapshotController;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  client = new KubeClient({ config: server.config() });
  env = { ...envWithClient(client), caches: emptyCaches() };
  const observed = serving({ spec: { backups: { volumeClaim: { name: 'backups' } } } });
  controller = new SnapshotController(env, observed.operator);
  for (const name of ['backups', 'far-away'])
    server.put('/api/v1/namespaces/app/persistentvolumeclaims', {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name },
    });
  put('MemoryCluster', { ...observed.object, status: plan(observed, NOW).status });
  const context = viewCluster(observed, NOW)?.context;
  if (context === undefined) throw new Error('the spec cannot be read');
  await new Authorities(env).make(context, 'peer', '');
  put('Snapshot', {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'Snapshot',
    metadata: { name: 'monday', namespace: 'app', uid: '12345678-9abc', generation: 1 },
    spec: { clusterName: 'shop' },
  });
});

afterEach(async () => {
  client.close();
  await server.stop();
});

/** Stores an object in the API server and in the cache. */
function put(kind: KindName, object: KubeObject): void {
  server.put(pathOf(kind, 'app'), object);
  see(kind, object.metadata.name);
}

function at(kind: KindName, name: string): KubeObject | undefined {
  return server.object(pathOf(kind, 'app', name));
}

/** Copies an object from the API server to the cache, as a watch would. */
function see(kind: KindName, name: string): void {
  const cache = env.caches[kind as keyof ControllerEnv['caches']] as
    | ControllerEnv['caches']['Pod']
    | undefined;
  const object = at(kind, name);
  if (object === undefined) cache?.remove(`app/${name}`);
  else cache?.set(object);
}

async function reconcile(): Promise<number | null> {
  const next = await controller.reconcile(KEY);
  see('Snapshot', 'monday');
  see('NetworkPolicy', BACKUP_JOB);
  return next;
}

function ready(): string {
  const { conditions = [] } = (at('Snapshot', 'monday')?.['status'] ?? {}) as {
    conditions?: { type: string; reason: string; message: string }[];
  };
  const found = conditions.find(({ type }) => type === 'Ready');
  return `${found?.reason}: ${found?.message}`;
}

/** Creates the Job's pod with the given `status`, as Kubernetes would. */
function pod(name: string, status: object, jobName = BACKUP_JOB): void {
  const job = at('Job', jobName);
  const uid = job?.metadata.uid ?? '';
  put('Pod', {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: 'app',
      creationTimestamp: `2026-01-01T00:00:0${name.at(-1)}Z`,
      labels: { 'holdfast.dev/courier': jobName },
      ownerReferences: [{ apiVersion: 'batch/v1', kind: 'Job', name: jobName, uid }],
    },
    status,
  });
}

function ended(exitCode: number, reason: string, message: string): object {
  const state = { terminated: { exitCode, reason, message } };
  return {
    phase: exitCode === 0 ? 'Succeeded' : 'Failed',
    containerStatuses: [{ name: CONTAINERS.backupJob, state }],
  };
}

function endJob(type: string): void {
  const job = at('Job', BACKUP_JOB);
  if (job === undefined) throw new Error('there is no Job');
  const conditions = [{ type, status: 'True', lastTransitionTime: NOW, message: 'backoff limit' }];
  put('Job', { ...job, status: { conditions } });
}

/** Makes the API server return `text` as the log of every pod. */
function writeLog(text: string): void {
  server.fault = ({ path }, response) => {
    if (!path.endsWith('/log')) return null;
    response.writeHead(200, { 'content-type': 'text/plain' });
    response.end(text);
    return 'handled';
  };
}

const RUNNING = {
  phase: 'Running',
  containerStatuses: [{ name: CONTAINERS.backupJob, state: { running: {} } }],
};

/** Returns the status of a pod whose sidecar keeps running after the job's container has ended. */
function endedWithSidecar(field: string, exitCode: number, report: object): object {
  const proxy = { name: 'a-proxy', state: { running: {} } };
  const state = { terminated: { exitCode, message: JSON.stringify(report) } };
  const own = { name: CONTAINERS.backupJob, state };
  return field === 'containerStatuses'
    ? { phase: 'Running', containerStatuses: [proxy, own] }
    : { phase: 'Running', containerStatuses: [own], [field]: [proxy] };
}

const REPORT = {
  type: 'backup',
  object: 'shop/id/monday-12345678.json',
  manifest: { source: 'manual', startedAt: NOW, completedAt: NOW, parts: [] },
};

test('the backup job gets its task and its own short-lived certificate', async () => {
  await reconcile();
  expect(ready()).toContain('Creating');
  const secret = at('Secret', BACKUP_JOB);
  const file = (name: string): string => atob(stringAt(secret, 'data', name));
  expect(JSON.parse(file('task.json'))).toMatchObject({
    task: 'backup',
    backup: 'monday-12345678',
  });
  const { uris, notAfter } = inspect(file('tls.crt'));
  expect(uris).toEqual([expect.stringMatching(/^holdfast:\/\/[-0-9a-f]{36}\/courier$/)]);
  expect(notAfter.getTime() - Date.now()).toBeLessThan(3 * 86_400_000);
  expect(at('Job', BACKUP_JOB)?.metadata.ownerReferences?.[0]).toMatchObject({
    kind: 'Snapshot',
    name: 'monday',
  });
});

test.each([
  ['lost', true],
  ['incomplete', undefined],
])('a status that is %s is rebuilt from the annotation, with verify: %s', async (state, verify) => {
  await reconcile();
  const creating = at('Snapshot', 'monday')?.['status'];
  pod('pod-1', ended(0, 'Completed', JSON.stringify(REPORT)));
  writeLog(JSON.stringify(REPORT));
  await reconcile();
  const status = state === 'lost' ? undefined : creating;
  put('Snapshot', { ...(at('Snapshot', 'monday') as KubeObject), status });
  await reconcile();
  expect(fieldAt(at('Snapshot', 'monday'), 'status', 'manifest')).toBe(REPORT.object);
  expect(fieldAt(at('Snapshot', 'monday'), 'spec', 'verify')).toBe(verify);
});

test("a cluster without a backup location uses the operator's default", async () => {
  const observed = serving();
  put('MemoryCluster', { ...observed.object, status: plan(observed, NOW).status });
  await reconcile();
  expect(ready()).toContain('NoPlace');
  const location = parseDefaultLocation({ s3: { bucket: 'for-all' } });
  const backups = location.ok ? location.value : null;
  controller = new SnapshotController(env, { ...observed.operator, backups });
  await reconcile();
  expect(atob(stringAt(at('Secret', BACKUP_JOB), 'data', 'task.json'))).toContain('"for-all"');
  expect(stringAt(at('Snapshot', 'monday'), 'status', 'backups', 's3', 'bucket')).toBe('for-all');
});

test("the job's progress is reported, and its objects are deleted after the result is in the status", async () => {
  await reconcile();
  pod('pod-1', RUNNING);
  writeLog('{"type":"progress","doneBytes":5,"totalBytes":10}\n');
  await reconcile();
  expect(at('Snapshot', 'monday')?.['status']).toMatchObject({ progressPercentage: 50 });
  pod('pod-1', ended(0, 'Completed', JSON.stringify(REPORT)));
  endJob('Complete');
  await reconcile();
  expect(ready()).toContain('Complete');
  expect(at('Job', BACKUP_JOB)).toBeDefined();
  await reconcile();
  for (const kind of ['Job', 'Secret', 'NetworkPolicy'] as const) {
    expect(at(kind, BACKUP_JOB)).toBeUndefined();
  }
  const { length } = server.requests;
  expect(await reconcile()).toBe(60_000);
  expect(server.requests.slice(length)).toMatchObject([
    { method: 'GET', path: '/api/v1/namespaces/app/persistentvolumeclaims/backups' },
  ]);
});

test('a report that is too long for the termination message is read from the log', async () => {
  await reconcile();
  const text = JSON.stringify(REPORT);
  pod('pod-1', ended(0, 'Completed', text.slice(0, 60)));
  writeLog(`{"type":"progress","doneBytes":1,"totalBytes":1}\n${text}\n`);
  endJob('Complete');
  await reconcile();
  expect(ready()).toContain('Complete');
});

test('a reconcile with a stale cache does not start a second backup job', async () => {
  await reconcile();
  pod('pod-1', ended(0, 'Completed', JSON.stringify(REPORT)));
  endJob('Complete');
  await controller.reconcile(KEY);
  await expect(controller.reconcile(KEY)).rejects.toMatchObject({ status: 409 });
  expect(at('Job', BACKUP_JOB)?.['status']).toBeDefined();
});

test('the status reports the error of the last attempt, however it ended', async () => {
  await reconcile();
  const failure = {
    type: 'failed',
    code: 'Denied',
    message: 's3://b: the keys have no right to this',
  };
  pod('pod-1', ended(137, 'OOMKilled', ''));
  await reconcile();
  expect(ready()).toBe(
    'Retrying: container terminated with OOMKilled, exit code 137; raise spec.backupPods.resources.limits.memory',
  );
  pod('pod-2', ended(1, 'Error', JSON.stringify(failure)));
  endJob('Failed');
  await reconcile();
  expect(ready()).toBe(`Failed: ${failure.message}`);
  await reconcile();
  expect(at('Job', BACKUP_JOB)).toBeUndefined();
  expect(ready()).toBe(`Failed: ${failure.message}`);
});

test.each(['containerStatuses', 'initContainerStatuses'])(
  'a backup completes and its Job is deleted while a sidecar in %s is running',
  async (field) => {
    await reconcile();
    pod('pod-1', endedWithSidecar(field, 0, REPORT));
    await reconcile();
    expect(ready()).toContain('Complete');
    await reconcile();
    expect(at('Job', BACKUP_JOB)).toBeUndefined();
  },
);

test('a sidecar that makes the Job fail does not fail a complete backup', async () => {
  await reconcile();
  pod('pod-1', { ...endedWithSidecar('containerStatuses', 0, REPORT), phase: 'Failed' });
  endJob('Failed');
  await reconcile();
  expect(ready()).toContain('Complete');
});

test('the pod of a failed attempt is stopped once if a sidecar keeps it running', async () => {
  await reconcile();
  const failure = { type: 'failed', code: 'Denied', message: 'access denied' };
  pod('pod-1', endedWithSidecar('containerStatuses', 1, failure));
  await reconcile();
  see('Pod', 'pod-1');
  await reconcile();
  expect(ready()).toBe('Retrying: access denied');
  expect(at('Pod', 'pod-1')?.['spec']).toEqual({ activeDeadlineSeconds: 1 });
  expect(server.requests.filter(({ path }) => path.endsWith('/pod-1'))).toHaveLength(1);
});

test("the status reports why the job's pod cannot start", async () => {
  await reconcile();
  const message = 'secret "bucket-keys" not found';
  const state = { waiting: { reason: 'CreateContainerConfigError', message } };
  pod('pod-1', { phase: 'Pending', containerStatuses: [{ name: CONTAINERS.backupJob, state }] });
  await reconcile();
  expect(ready()).toBe(`Retrying: ${message}`);
});

test('a copy needs only the source Snapshot and the two backup locations, not the cluster', async () => {
  const backups = { volumeClaim: { name: 'backups' } };
  const done = { completedAt: NOW, manifest: REPORT.object, backups, clusterName: 'shop' };
  const monday = at('Snapshot', 'monday');
  if (monday === undefined) throw new Error('it was put there');
  put('Snapshot', { ...monday, status: { ...done, phase: 'available', conditions: [] } });
  put('Snapshot', {
    ...monday,
    metadata: { name: 'far', namespace: 'app', uid: '87654321-9abc', generation: 1 },
    spec: { copyOf: 'monday', backups: { volumeClaim: { name: 'far-away' } } },
  });
  env.caches.MemoryCluster.remove('app/shop');
  await controller.reconcile('app/far');
  const job = at('Job', 'far-copy-87654321');
  const volumes = fieldAt(job, 'spec', 'template', 'spec', 'volumes');
  expect(volumes).toEqual(
    expect.arrayContaining([
      { name: 'backups', persistentVolumeClaim: { claimName: 'far-away' } },
      { name: 'source-backups', persistentVolumeClaim: { claimName: 'backups' } },
    ]),
  );
  expect(at('Snapshot', 'far')?.['status']).toMatchObject({ clusterName: 'shop' });
  see('Snapshot', 'far');
  expect(env.caches.Snapshot.by('refers', 'app/shop')).toHaveLength(2);
});

test('the status reports that the operator may not create Jobs', async () => {
  server.fault = ({ method, path }, response) => {
    if (method !== 'POST' || !path.endsWith('/jobs')) return null;
    response.writeHead(403, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ kind: 'Status', message: 'cannot create resource "jobs"' }));
    return 'handled';
  };
  expect(await reconcile()).toBeGreaterThan(0);
  expect(ready()).toBe('Refused: cannot create resource "jobs"');
});

test("deleting a backup job keeps another owner's object of the same name", async () => {
  const metadata = { name: BACKUP_JOB, namespace: 'app', uid: 'foreign' };
  put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata });
  await new BackupJobs(env).delete('app', BACKUP_JOB);
  expect(at('Secret', BACKUP_JOB)).toBeDefined();
});

function setBackupPods(backupPods: object, others: object = {}): void {
  const backups = { volumeClaim: { name: 'backups' } };
  const observed = serving({ spec: { backups, backupPods, ...others } });
  put('MemoryCluster', { ...observed.object, status: plan(observed, NOW).status });
}

function podTemplate(job: string): unknown {
  return fieldAt(at('Job', job), 'spec', 'template');
}

const LIMITED = { resources: { limits: { cpu: '1' } } };
const HAS_LIMIT = { spec: { containers: [{ resources: { limits: { cpu: '1' } } }] } };

test('changed pod settings replace a job only if it has a problem', async () => {
  await reconcile();
  const uid = at('Job', BACKUP_JOB)?.metadata.uid;
  const state = { waiting: { reason: 'ErrImagePull' } };
  const stuck = { phase: 'Pending', containerStatuses: [{ name: CONTAINERS.backupJob, state }] };
  pod('pod-1', stuck);
  await reconcile();
  pod('pod-1', RUNNING);
  setBackupPods(LIMITED);
  await reconcile();
  expect(at('Job', BACKUP_JOB)?.metadata.uid).toBe(uid);
  pod('pod-1', stuck);
  await reconcile();
  await reconcile();
  expect(podTemplate(BACKUP_JOB)).toMatchObject(HAS_LIMIT);
});

test('a delayed job is replaced when it starts after a resharding, but not once it has captured the shards', async () => {
  const setSlots = (slots: string): void => {
    const shop = JSON.stringify(at('MemoryCluster', 'shop'));
    put('MemoryCluster', JSON.parse(shop.replace(/"slots":\[[^\]]*\]/, `"slots":["${slots}"]`)));
  };
  const jobUid = () => at('Job', BACKUP_JOB)?.metadata.uid;
  await reconcile();
  const first = jobUid();
  const state = { waiting: { reason: 'ErrImagePull' } };
  pod('pod-1', { phase: 'Pending', containerStatuses: [{ name: CONTAINERS.backupJob, state }] });
  setSlots('0-99');
  await reconcile();
  expect(jobUid()).toBe(first);
  pod('pod-1', RUNNING);
  await reconcile();
  await reconcile();
  const second = jobUid();
  expect([first, undefined]).not.toContain(second);
  pod('pod-2', RUNNING);
  await reconcile();
  writeLog('{"type":"progress","doneBytes":1,"totalBytes":2}\n');
  setSlots('0-199');
  await reconcile();
  expect(jobUid()).toBe(second);
});

test("a Snapshot keeps the cluster's pod settings after the cluster is deleted", async () => {
  const imagePullSecrets = [{ name: 'registry' }];
  const tolerations = [{ key: 'database', operator: 'Exists' }];
  setBackupPods(LIMITED, { imagePullSecrets, scheduling: { tolerations } });
  await reconcile();
  pod('pod-1', ended(0, 'Completed', JSON.stringify(REPORT)));
  await reconcile();
  env.caches.MemoryCluster.remove('app/shop');
  const monday = at('Snapshot', 'monday');
  if (monday === undefined) throw new Error('there is no Snapshot');
  put('Snapshot', { ...monday, spec: { clusterName: 'shop', verify: true } });
  await reconcile();
  expect(podTemplate('monday-verify-12345678')).toMatchObject({
    spec: { ...HAS_LIMIT.spec, imagePullSecrets, tolerations },
  });
});

const [PLAN_JOB, REPLAY_JOB] = ['monday-plan-12345678', 'monday-replay-12345678'];

/** Gives the Snapshot a past time, and lets the first attempt of its plan job end with `report`. */
async function planPastTime(exitCode: number, report: object, more: object = {}): Promise<void> {
  const spec = { clusterName: 'shop', time: '2025-12-31T12:00:00+01:00', ...more };
  put('Snapshot', { ...(at('Snapshot', 'monday') as KubeObject), spec });
  await reconcile();
  see('NetworkPolicy', PLAN_JOB);
  pod('plan-1', ended(exitCode, '', JSON.stringify(report)), PLAN_JOB);
  await reconcile();
}

test("a Snapshot of a past time replays its plan from the cluster's location into its own", async () => {
  const timeMs = Date.parse('2025-12-31T11:00:00Z');
  const cuts = [{ shard: '0001', index: 41, timeMs }];
  const backups = { s3: { bucket: 'other' } };
  await planPastTime(
    0,
    { type: 'plan', clusterId: 'id', timeMs, base: 'base-1', cuts },
    { backups },
  );
  expect(stringAt(at('Snapshot', 'monday'), 'status', 'place')).toBe('s3://other');
  await reconcile();
  expect(at('Job', PLAN_JOB)).toBeUndefined();
  const memoryBytes = Number(
    fieldAt(at('MemoryCluster', 'shop'), 'status', 'effective', 'maxmemoryBytes'),
  );
  expect(JSON.parse(atob(stringAt(at('Secret', REPLAY_JOB), 'data', 'task.json')))).toMatchObject({
    from: { store: { path: '/source/backups' } },
    store: backups.s3,
    target: { time: timeMs, base: 'base-1', indexes: { '0001': 41 } },
    memoryBytes,
  });
  const [container] = listAt(at('Job', REPLAY_JOB), 'spec', 'template', 'spec', 'containers');
  expect(parseQuantity(stringAt(container, 'resources', 'requests', 'memory'))).toBeGreaterThan(
    memoryBytes,
  );
  pod('replay-1', ended(0, '', JSON.stringify(REPORT)), REPLAY_JOB);
  await reconcile();
  expect(at('Snapshot', 'monday')?.['status']).toMatchObject({
    phase: 'available',
    backups,
    recoveryPoint: { base: 'base-1' },
  });
});

test('a time outside the archive fails the Snapshot after the first attempt', async () => {
  await planPastTime(1, { type: 'failed', code: 'NotRestorable', message: 'too early' });
  expect(ready()).toBe('Failed: too early');
  await reconcile();
  expect([at('Job', PLAN_JOB), at('Job', REPLAY_JOB)]).toEqual([undefined, undefined]);
});

test('a Snapshot records that its cluster has data tiering, and keeps that after the cluster is gone', async () => {
  const recorded = () => fieldAt(at('Snapshot', 'monday'), 'status', 'dataTiering');
  await reconcile();
  expect(recorded()).toBeUndefined();
  const cluster = structuredClone(at('MemoryCluster', 'shop')) as KubeObject;
  Object.assign(fieldAt(cluster, 'status', 'effective') as object, { maxResidentBytes: 2 ** 28 });
  put('MemoryCluster', cluster);
  await reconcile();
  expect(recorded()).toBe(true);
  env.caches.MemoryCluster.remove('app/shop');
  await reconcile();
  expect(recorded()).toBe(true);
});
