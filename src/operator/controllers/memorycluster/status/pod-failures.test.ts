/** Tests that the status quotes Kubernetes' reason why a member is not running. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { KubeClient } from '#kube/client.ts';
import type { KubeObject } from '#kube/object.ts';
import { FakeApiServer } from '#kube/testing/fake-api-server.ts';
import { Warnings } from '#kube/warnings.ts';
import type {
  ObservedMember,
  Observed,
  PodFailure,
} from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  created,
  NOW,
  running,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { MOUNTED_MS, containerFailure, SETTLED_MS, PodFailureFinder } from './pod-failures.ts';

let server: FakeApiServer;
let client: KubeClient;
let nowMs: number;
let podFailures: PodFailureFinder;

beforeEach(async () => {
  server = new FakeApiServer();
  await server.start();
  client = new KubeClient({ config: server.config() });
  nowMs = 0;
  podFailures = new PodFailureFinder(new Warnings(client, () => nowMs), () => nowMs);
});

afterEach(async () => {
  client.close();
  await server.stop();
});

function waiting(reason: string, message: string): KubeObject {
  const terminated = { reason: 'Error', exitCode: 1 };
  const status = {
    name: 'holdfast',
    state: { waiting: { reason, message } },
    lastState: { terminated },
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'shop-0001-001-0' },
    status: { phase: 'Pending', containerStatuses: [status] },
  };
}

test.each([
  ['ErrImagePull', 'not found', 'ImageUnavailable', 'not found'],
  [
    'ImagePullBackOff',
    'Back-off pulling image "x"',
    'ImageUnavailable',
    'Back-off pulling image "x"',
  ],
  ['ErrImageNeverPull', '', 'ImageUnavailable', 'ErrImageNeverPull'],
  ['CreateContainerConfigError', 'no such user', 'ContainerFailing', 'no such user'],
  [
    'CrashLoopBackOff',
    'back-off 40s',
    'ContainerFailing',
    'the container keeps crashing: Error, exit code 1',
  ],
])(
  'a container that is waiting with %s is a pod failure',
  (word, kubernetesMessage, reason, message) => {
    expect(containerFailure(waiting(word, kubernetesMessage))).toEqual({ reason, message });
  },
);

test('a container that is being created is not a pod failure', () => {
  expect(containerFailure(waiting('ContainerCreating', ''))).toBeNull();
});

test.each(['initContainerStatuses', 'containerStatuses'])(
  'an injected container in %s is named, unless the member container fails too',
  (field) => {
    const state = { waiting: { reason: 'ErrImagePull', message: 'no proxy image' } };
    const withProxy = (pod: KubeObject): KubeObject => {
      const status = pod['status'] as Record<string, readonly object[] | undefined>;
      const containers = [{ name: 'a-proxy', state }, ...(status[field] ?? [])];
      return { ...pod, status: { ...status, [field]: containers } };
    };
    expect(containerFailure(withProxy(waiting('PodInitializing', '')))).toEqual({
      reason: 'ImageUnavailable',
      message: 'container a-proxy: no proxy image',
    });
    expect(containerFailure(withProxy(waiting('RunContainerError', 'ours')))?.message).toBe('ours');
  },
);

/** Stores an Event in the fake API server. */
function warn(name: string, note: string, eventTime: string): void {
  server.put('/apis/events.k8s.io/v1/namespaces/app/events', {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name: `${name}.${eventTime}` },
    eventTime,
    note,
  });
}

/** Checks that no failure is reported at first, and returns the failures after `SETTLED_MS`. */
async function found(
  observed: Observed,
  pods: ReadonlyMap<string, KubeObject>,
): Promise<readonly PodFailure[]> {
  const members = [...observed.members.values()].map(
    (observedMember): ObservedMember => ({ ...observedMember, status: null }),
  );
  const around = { cluster: 'app/shop', pods, live: observed.live };
  expect(await podFailures.find(members, around)).toEqual([]);
  expect(server.requests).toEqual([]);
  nowMs = SETTLED_MS;
  return podFailures.find(members, around);
}

test("a missing pod is explained by the StatefulSet's last Warning, for at most three members", async () => {
  warn('one', 'create Pod failed: exceeded quota: old', '2026-01-01T00:00:00.000000Z');
  warn('two', 'create Pod failed: exceeded quota: new', '2026-01-01T00:01:00.000000Z');
  const spec = { numShards: 5 };
  const all = await found(running({ spec }), new Map());
  expect(all).toHaveLength(3);
  expect(all[0]).toEqual({
    member: 'shop-0001-001',
    reason: 'PodRefused',
    message: 'create Pod failed: exceeded quota: new',
  });
  expect(server.requests.map(({ query }) => query.get('fieldSelector'))).toEqual(
    ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01'].map(
      (name) => `regarding.kind=StatefulSet,regarding.name=${name},type=Warning`,
    ),
  );
});

test("a pod whose claim is pending is explained by the claim's Warning", async () => {
  warn('one', 'storageclass "absent" not found', '2026-01-01T00:00:00.000000Z');
  const observed = running();
  const live = new Map(observed.live);
  const name = 'PersistentVolumeClaim/shop-0001-001-1';
  const claim = live.get(name);
  if (claim === undefined) throw new Error('there is no claim');
  const metadata = { ...claim.metadata, uid: 'second' };
  live.set(name, {
    ...claim,
    metadata,
    spec: { storageClassName: 'absent' },
    status: { phase: 'Pending' },
  });
  const volume = { persistentVolumeClaim: { claimName: 'shop-0001-001-1' } };
  const pod = { ...waiting('', ''), spec: { volumes: [volume] } };
  const [podFailure] = await found({ ...observed, live }, new Map([['shop-0001-001-0', pod]]));
  expect(podFailure).toEqual({
    member: 'shop-0001-001',
    reason: 'VolumeUnavailable',
    message:
      'claim shop-0001-001-1: storageclass "absent" not found; create the StorageClass, or correct spec.storage.storageClassName',
  });
  // The Warnings of an earlier claim with that name no longer apply.
  expect(server.requests[0].query.get('fieldSelector')).toContain('regarding.uid=second');
});

test('a mount failure is reported only if it persists', async () => {
  warn('one', 'MountVolume.SetUp failed: secret "x" not found', '2026-01-01T00:00:00.000000Z');
  const pod = { ...waiting('ContainerCreating', ''), spec: { nodeName: 'node-a' } };
  const pods = new Map([['shop-0001-001-0', pod]]);
  expect(await found({ ...running(), live: new Map() }, pods)).toEqual([]);
  nowMs = MOUNTED_MS;
  const members = [...running().members.values()].map((observedMember) => ({
    ...observedMember,
    status: null,
  }));
  const [podFailure] = await podFailures.find(members, {
    cluster: 'app/shop',
    pods,
    live: new Map(),
  });
  expect(podFailure).toMatchObject({
    reason: 'ContainerFailing',
    message: expect.stringContaining('secret'),
  });
});

test.each([
  ['scheduled late', 'new', ''],
  ['replaced', 'old', 'node-a'],
])('a pod that is %s has the whole time to mount its volumes', async (_, firstUid, firstNode) => {
  warn('one', 'Unable to attach or mount volumes', '2026-01-01T00:00:00.000000Z');
  const members = [...running().members.values()].map((one) => ({ ...one, status: null }));
  const find = (uid: string, nodeName: string) => {
    const metadata = { name: 'shop-0001-001-0', uid };
    const pod = { ...waiting('ContainerCreating', ''), metadata, spec: { nodeName } };
    const pods = new Map([[metadata.name, pod]]);
    return podFailures.find(members, { cluster: 'app/shop', pods, live: new Map() });
  };
  await find(firstUid, firstNode);
  for (nowMs of [MOUNTED_MS, 2 * MOUNTED_MS - 1]) expect(await find('new', 'node-a')).toEqual([]);
  nowMs++;
  expect(await find('new', 'node-a')).toHaveLength(1);
  expect(server.requests[0].query.get('fieldSelector')).toContain('regarding.uid=new');
});

test('without permission to read Events, no failure is reported and no error is thrown', async () => {
  server.fault = (_, response) => {
    response.writeHead(403).end('{}');
    return 'handled';
  };
  expect(await found(running(), new Map())).toEqual([]);
});

test('Stalled reports the pod failure and its member', () => {
  const message = 'pull access denied';
  const podFailure = { member: 'shop-0001-001', reason: 'ImageUnavailable', message } as const;
  const { status, events } = plan({ ...running(), podFailures: [podFailure] }, NOW);
  expect(status.conditions.find(({ type }) => type === 'Stalled')).toMatchObject({
    reason: 'ImageUnavailable',
    message: 'shop-0001-001 is not running: pull access denied',
  });
  expect(events.map(({ reason }) => reason)).toContain('ImageUnavailable');
});

test('a cluster without an enabled user is not Ready, whether its ACL is missing or empty', () => {
  const off = { name: 'default', on: false, passwordSha256: [], noPassword: false };
  const settings = { revision: 1, users: [{ ...off, accessString: 'off -@all' }], parameters: {} };
  const missing = { state: 'missing', name: 'gone', users: [] } as const;
  for (const acl of [missing, { state: 'found', name: 'none', users: [] } as const]) {
    const base = serving();
    const { cluster, object } = created({ spec: { aclName: acl.name }, generation: 2 });
    const { status } = plan({ ...base, cluster, object, acl, settings }, NOW);
    const ready = status.conditions.find(({ type }) => type === 'Ready');
    expect(ready).toMatchObject({ status: 'False', reason: 'NobodyAdmitted' });
    expect(ready?.message).toContain(`ACL ${acl.name}`);
    expect(status.phase).toBe('available');
  }
});

test.each([
  ["1 Insufficient memory, 2 node(s) didn't match Pod's node affinity/selector", 'Unschedulable'],
  ["3 node(s) didn't match Pod's node affinity/selector", 'ZoneUnavailable'],
])(
  "an unschedulable pod (%s) is reported as %s, with the scheduler's message",
  (kubernetesMessage, reason) => {
    const observed = running();
    const name = 'shop-0001-001';
    const observedMember = observed.members.get(name);
    const pod = observedMember?.pod ?? null;
    if (observedMember === undefined || pod === null) throw new Error('it has no pod');
    const full = {
      ...observedMember,
      status: null,
      pod: { ...pod, unschedulable: kubernetesMessage },
    };
    const members = new Map(observed.members).set(name, full);
    const { conditions } = plan({ ...observed, members }, NOW).status;
    const stalled = conditions.find(({ type }) => type === 'Stalled');
    expect(stalled).toMatchObject({ reason, message: expect.stringContaining(kubernetesMessage) });
  },
);
