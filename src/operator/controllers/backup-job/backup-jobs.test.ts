/** Tests how the operator observes a backup job that does not advance, against a fake API server and a fake clock. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CONTAINERS, LABELS } from '#api/names.ts';
import { KubeClient } from '#kube/client.ts';
import { pathOf } from '#kube/kinds.ts';
import { fail, FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { emptyCaches } from '#operator/controllers/caches.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { envWithClient } from '#operator/controllers/memorycluster/testing/context.ts';
import { BackupJobs } from './backup-jobs.ts';
import type { ObservedBackupJob } from './job-state.ts';
import { LOST_AFTER_MS } from './lost-pod.ts';
import { NO_PROGRESS_MS, STOP_AFTER_MS } from './progress-tracker.ts';

const START = '2026-01-01T00:00:00Z';
const REPLACE = { type: 'replace-job', job: 'job', uid: 'job-uid' };

let server: FakeApiServer;
let env: ControllerEnv;
let jobs: BackupJobs;
let elapsedMs: number;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  env = { ...envWithClient(new KubeClient({ config: server.config() })), caches: emptyCaches() };
  jobs = new BackupJobs(env, () => Date.parse(START) + elapsedMs);
  const metadata = { name: 'job', namespace: 'app', uid: 'job-uid', creationTimestamp: START };
  server.put(pathOf('Job', 'app'), { apiVersion: 'batch/v1', kind: 'Job', metadata });
  server.put(pathOf('Secret', 'app'), { apiVersion: 'v1', kind: 'Secret', metadata });
  env.caches.NetworkPolicy.set({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata,
  });
  putNode('True');
});

afterEach(async () => {
  env.client.close();
  await server.stop();
});

function observeAt(ms: number): Promise<ObservedBackupJob> {
  elapsedMs = ms;
  return jobs.observe('app', 'job');
}

function putNode(status: string): void {
  const conditions = [{ type: 'Ready', status, lastTransitionTime: START }];
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'a' }, status: { conditions } };
  server.put(pathOf('Node'), node);
}

function putPod(phase: string, state: object, metadata: object = {}, init: object[] = []): void {
  env.caches.Pod.set({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: 'pod',
      namespace: 'app',
      uid: 'pod-uid',
      creationTimestamp: START,
      labels: { [LABELS.backupJob]: 'job' },
      ownerReferences: [{ apiVersion: 'batch/v1', kind: 'Job', name: 'job', uid: 'job-uid' }],
      ...metadata,
    },
    spec: { nodeName: 'a' },
    status: {
      phase,
      containerStatuses: [{ name: CONTAINERS.backupJob, state }],
      initContainerStatuses: init,
    },
  });
}

test.each([
  ['Running', { running: {} }],
  ['Pending', { waiting: { reason: 'ContainerCreating' } }],
])('a Job whose pod is %s on a failed node is replaced', async (phase, state) => {
  putPod(phase, state);
  expect((await observeAt(LOST_AFTER_MS)).repair).toBeUndefined();
  putNode('Unknown');
  expect((await observeAt(LOST_AFTER_MS - 1)).repair).toBeUndefined();
  const { job, repair } = await observeAt(LOST_AFTER_MS);
  expect(job).toMatchObject({ problem: 'pod pod is being replaced: its node a is not ready' });
  expect(repair).toEqual(REPLACE);
  if (repair !== undefined) await jobs.repair('app', repair);
  const deleted = server.requests.filter(({ method }) => method === 'DELETE');
  expect(deleted.map(({ path }) => path)).toEqual([pathOf('Job', 'app', 'job')]);
});

const CRASHED = { terminated: { reason: 'Error', exitCode: 3 } };

test.each([
  ['an init container', 'Failed', { state: CRASHED }],
  ['a native sidecar', 'Pending', { state: CRASHED }],
  ['a restarting native sidecar', 'Pending', { state: { running: {} }, lastState: CRASHED }],
])('the failure of %s is reported', async (_what, phase, container) => {
  const done = { name: 'setup', state: { terminated: { exitCode: 0 } } };
  putPod(phase, { waiting: { reason: 'PodInitializing' } }, {}, [
    done,
    { name: 'proxy', ...container },
  ]);
  const { job, repair } = await observeAt(0);
  expect(job).toMatchObject({ problem: 'init container proxy terminated with Error, exit code 3' });
  expect(repair).toBeUndefined();
});

test('a Job whose node was deleted is replaced', async () => {
  putPod('Running', { running: {} });
  server.remove(pathOf('Node'), 'a');
  expect((await observeAt(LOST_AFTER_MS)).repair).toEqual(REPLACE);
});

test('without permission to read nodes, a Job is replaced when its pod does not terminate', async () => {
  server.fault = ({ path }, response) => {
    if (!path.includes('/nodes/')) return null;
    fail(response, 403, 'Forbidden');
    return 'handled';
  };
  putPod('Running', { running: {} });
  expect((await observeAt(LOST_AFTER_MS)).repair).toBeUndefined();
  putPod('Running', { running: {} }, { deletionTimestamp: START });
  expect((await observeAt(LOST_AFTER_MS)).repair).toEqual(REPLACE);
});

test('a result counts even if the node fails afterwards', async () => {
  putPod('Running', { terminated: { exitCode: 0, message: '{"type":"removed"}' } });
  putNode('Unknown');
  const { job, repair } = await observeAt(LOST_AFTER_MS);
  expect([job.state, repair]).toEqual(['done', undefined]);
});

/** Sets the last line of the pod's log. Until then, the log cannot be read. */
function reportProgress(doneBytes: number): void {
  server.fault = ({ path }, response) => {
    if (!path.endsWith('/log')) return null;
    response.end(JSON.stringify({ type: 'progress', doneBytes, totalBytes: 100 }));
    return 'handled';
  };
}

test('a running job is reported and later stopped if its log does not change', async () => {
  putPod('Running', { running: {} });
  reportProgress(1);
  await observeAt(0);
  expect((await observeAt(NO_PROGRESS_MS - 1)).job).toMatchObject({ problem: '' });
  const silent = await observeAt(NO_PROGRESS_MS);
  expect(silent.job).toMatchObject({ reason: 'NoProgress', percentage: 1 });
  expect(silent.repair).toBeUndefined();
  reportProgress(2);
  expect((await observeAt(STOP_AFTER_MS)).job).toEqual({
    state: 'busy',
    percentage: 2,
    problem: '',
  });
  expect((await observeAt(2 * STOP_AFTER_MS)).repair).toMatchObject({
    type: 'stop-pod',
    reason: 'pod pod has reported no progress for 30 minutes',
  });
});

test('a job whose log cannot be read is reported but never stopped', async () => {
  putPod('Running', { running: {} });
  await observeAt(0);
  const { job, repair } = await observeAt(STOP_AFTER_MS);
  expect(job).toMatchObject({
    reason: 'NoProgress',
    problem: expect.stringContaining('cannot be read'),
  });
  expect(repair).toBeUndefined();
});

function warn(note: string): void {
  const event = { apiVersion: 'events.k8s.io/v1', kind: 'Event', metadata: { name: 'e' }, note };
  server.put(pathOf('Event', 'app'), event);
}

const QUOTA = 'Error creating: pods "job-x" is forbidden: failed quota: must specify limits.cpu';

test("a refused pod is explained by the Job's last Warning", async () => {
  warn(QUOTA);
  expect((await observeAt(0)).job).toMatchObject({ problem: '' });
  expect((await observeAt(10_000)).job).toMatchObject({ reason: 'Refused', problem: QUOTA });
  expect(server.requests.at(-1)?.query.get('fieldSelector')).toContain('regarding.kind=Job');
});

test('a refused retry is reported once it is overdue', async () => {
  warn(QUOTA);
  const message = '{"type":"failed","code":"Denied","message":"denied"}';
  putPod('Failed', { terminated: { exitCode: 1, message, finishedAt: START } });
  expect((await observeAt(80_000)).job).toMatchObject({ problem: 'denied' });
  expect((await observeAt(120_000)).job).toMatchObject({ reason: 'Refused', problem: QUOTA });
});

test("a missing Secret is explained by the pod's last Warning", async () => {
  const problem = 'MountVolume.SetUp failed for volume "encryption" : secret "key" not found';
  warn(problem);
  putPod('Pending', { waiting: { reason: 'ContainerCreating' } });
  expect((await observeAt(10_000)).job).toMatchObject({ problem: '' });
  expect((await observeAt(30_000)).job).toMatchObject({ problem });
});

test('a Job or pod that does not start for no known reason has made no progress', async () => {
  expect((await observeAt(NO_PROGRESS_MS - 1)).job).toMatchObject({ problem: '' });
  const of = (what: string) => ({
    reason: 'NoProgress',
    problem: `${what} has not started within 5 minutes`,
  });
  expect((await observeAt(NO_PROGRESS_MS)).job).toMatchObject(of('Job job'));
  putPod('Pending', { waiting: { reason: 'ContainerCreating' } });
  expect((await observeAt(NO_PROGRESS_MS)).job).toMatchObject(of('Pod pod'));
});

test.each(['Secret', 'NetworkPolicy'])(
  'a pending Job whose %s was deleted is replaced',
  async (kind) => {
    putPod('Pending', { waiting: { reason: 'ContainerCreating' } });
    if (kind === 'Secret') server.remove(pathOf(kind, 'app'), 'job');
    else env.caches.NetworkPolicy.remove('app/job');
    expect(await observeAt(30_000)).toMatchObject({
      repair: REPLACE,
      job: { problem: `${kind} job was deleted` },
    });
  },
);
