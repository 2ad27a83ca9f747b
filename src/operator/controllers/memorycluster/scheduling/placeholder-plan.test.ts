/** Tests that no member is stopped and no volume grows until the members' new pods are known to fit. */
import { expect, test } from 'vitest';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import type { PlaceholderRequest } from '#operator/controllers/memorycluster/actions.ts';
import type { ObservedPod, PodRefusal } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import { containerOf } from '#operator/controllers/memorycluster/pod-template.ts';
import { claimsOf } from '#operator/controllers/memorycluster/storage/claims.ts';
import { sizeOf } from '#operator/controllers/memorycluster/storage/unbound-claims.ts';
import {
  changed,
  reasonOf,
  SCHEDULED,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import type { Scheduler } from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  LOG,
  NO_ROOM,
  PRIMARY,
  REPLICA,
  SimulatedCluster,
  unschedulable,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

const LARGER = { resources: { limits: { memory: '32Gi' } }, storage: { size: '55Gi' } };
const ROLLED = [`restart-pod ${REPLICA}-0`, `switchover ${PRIMARY}`, `restart-pod ${PRIMARY}-0`];

function changing(spec: object, scheduler: Scheduler = () => NO_ROOM): SimulatedCluster {
  const simulation = new SimulatedCluster().write(spec);
  simulation.scheduler = scheduler;
  return simulation;
}

function sizes({ observed }: SimulatedCluster): readonly string[] {
  return [...new Set(claimsOf(observed).map(sizeOf))];
}

function placeholders({ observed }: SimulatedCluster): readonly string[] {
  return [...observed.placeholders.pods.keys()].map((name) => name.slice(0, -9)).toSorted();
}

function requestsOf({ actions }: Plan): readonly PlaceholderRequest[] {
  return actions.flatMap((action) =>
    action.type === 'create-placeholders' ? action.requests : [],
  );
}

function stalled({ conditions }: Plan['status']): string {
  return conditions.find(({ type }) => type === 'Stalled')?.message ?? '';
}

/** Runs two reconciles in which the API server rejects the placeholders of the given kinds. */
function refuse(simulation: SimulatedCluster, kinds: RegExp, refusal: PodRefusal): void {
  const refusals = new Map<string, PodRefusal>();
  for (let at = 0; at < 2; at++) {
    const before = simulation.observed;
    const names = requestsOf(simulation.reconcile()).map(({ name }) => name);
    for (const name of names.filter((one) => kinds.test(one))) refusals.set(name, refusal);
    const pods = [...simulation.observed.placeholders.pods].filter(([name]) => !refusals.has(name));
    const observed = { ...before.placeholders, pods: new Map(pods), refusals };
    simulation.observed = { ...simulation.observed, placeholders: observed };
  }
}

test('a change that fits no node stops no member and grows no volume, and a revert leaves no trace', () => {
  const simulation = changing(LARGER);
  const before = simulation.observed.previous?.effective;
  // A limit that is lowered to the old value would be rejected for this much data.
  simulation.setStatus(PRIMARY, { memoryBytes: before?.maxmemoryBytes ?? 0 });
  const status = simulation.settle();
  expect(reasonOf(status, 'Stalled')).toBe('ChangeBlocked');
  expect(stalled(status)).toMatch(`${REPLICA} fits no node: 0/3 nodes are available`);
  expect(status).toMatchObject({ effective: before, pendingUpdates: { waitingFor: 'Capacity' } });
  expect(placeholders(simulation)).toContain(`${PRIMARY}-move`);
  const reverted = simulation.write({}).settle();
  expect([reverted.phase, reasonOf(reverted, 'Accepted'), stalled(reverted)]).toEqual([
    'available',
    'Accepted',
    '',
  ]);
  expect([simulation.disruptions, placeholders(simulation), sizes(simulation)]).toEqual([
    [],
    [],
    ['1Gi'],
  ]);
});

test.for<[string, Scheduler]>([
  ['on the same nodes', (name) => (name.includes('resize') ? SCHEDULED : NO_ROOM)],
  ['on nodes that an autoscaler adds', (name) => (name.includes('move') ? SCHEDULED : NO_ROOM)],
  ["in the old pods' slots", () => unschedulable('0/3 nodes are available: 1 Too many pods.')],
])('the change proceeds once the new pods fit %s', ([, scheduler]) => {
  const simulation = changing(LARGER);
  simulation.settle();
  simulation.scheduler = scheduler;
  expect(simulation.settle().effective).toMatchObject({
    resources: LARGER.resources,
    storageSize: '55Gi',
  });
  expect([simulation.disruptions, placeholders(simulation), sizes(simulation)]).toEqual([
    ROLLED,
    [],
    ['55Gi'],
  ]);
});

test('a placeholder first requests only the increase on the same node, and then everything near the volume', () => {
  const simulation = changing({ resources: { limits: { memory: '2Gi' } } });
  expect(requestsOf(simulation.reconcile())[0]).toMatchObject({
    resources: { requests: { cpu: '0m', memory: '1536Mi' } },
    nodeTerms: [{ matchFields: [{ values: ['node-b'] }] }],
  });
  expect(requestsOf(simulation.reconcile())[0].resources.requests).toEqual({
    cpu: '100m',
    memory: '2Gi',
  });
});

test('if one replica does not fit, its primary is not restarted and no volume grows', () => {
  const simulation = changing(LARGER, (name) => (name.startsWith(REPLICA) ? NO_ROOM : SCHEDULED));
  simulation.settle();
  expect([simulation.disruptions, sizes(simulation)]).toEqual([[], ['1Gi']]);
});

test.for([
  { scheduling: { nodeSelector: { pool: 'other' } } },
  { scheduling: { tolerations: [{ key: 'gpu', operator: 'Exists' }] } },
  { scheduling: { priorityClassName: 'high' } },
  { podMetadata: { annotations: { 'sidecar.example/inject': 'true' } } },
  { serviceAccountName: 'other' },
])('%j waits for the scheduler, and its placeholders cannot preempt members', (spec) => {
  const simulation = changing(spec);
  const requests = requestsOf(simulation.reconcile());
  expect(requests.map(({ priorityClassName }) => priorityClassName)).toEqual(['', '', '']);
  expect(reasonOf(simulation.settle(), 'Stalled')).toBe('ChangeBlocked');
  expect(simulation.disruptions).toEqual([]);
});

test('a new image and larger volumes need no placeholder', () => {
  const simulation = changing({ image: 'holdfast:2', storage: { size: '2Gi' } });
  expect(requestsOf(simulation.reconcile())).toEqual([]);
  expect([simulation.disruptions, sizes(simulation)]).toEqual([[`restart-pod ${LOG}-0`], ['2Gi']]);
});

test('a change that waits for the maintenance window reserves capacity only until the volumes grow', () => {
  const simulation = changing({ ...LARGER, maintenanceWindow: 'sun:05:00-sun:06:00' });
  simulation.settle();
  expect(sizes(simulation)).toEqual(['1Gi']);
  simulation.scheduler = () => SCHEDULED;
  simulation.settle();
  expect([simulation.disruptions, placeholders(simulation), sizes(simulation)]).toEqual([
    [],
    [],
    ['55Gi'],
  ]);
});

test.for<[string, Partial<ObservedPod> | null]>([
  ['terminating', { deleting: true, ready: false }],
  ['gone', null],
  ['not scheduled yet', { node: '', ready: false }],
])('members whose pods are %s during a blocked change keep their templates', ([, pod]) => {
  const simulation = changing(LARGER);
  const { effective } = simulation.settle();
  const templates = (): readonly unknown[] =>
    [PRIMARY, REPLICA].map((name) => simulation.observed.live.get(`StatefulSet/${name}`));
  const before = templates();
  for (const name of [PRIMARY, REPLICA]) {
    const member = changed(simulation.observed, name, {});
    if (pod === null) simulation.observed = withMember(simulation.observed, { ...member, pod });
    else simulation.setPod(name, pod);
  }
  expect(simulation.settle().effective).toEqual(effective);
  expect([templates(), simulation.disruptions, sizes(simulation)]).toEqual([before, [], ['1Gi']]);
});

test('a revert is accepted if the only data member loses its room during the restart', () => {
  const simulation = new SimulatedCluster({ numReplicasPerShard: 0 });
  simulation.write({ resources: LARGER.resources });
  const { pod } = changed(simulation.observed, PRIMARY, {});
  while (simulation.disruptions.length === 0) simulation.reconcile();
  // The operator observes the new template beside the old pod, and then the new pod without a node.
  const member = changed(simulation.observed, PRIMARY, {});
  simulation.observed = withMember(simulation.observed, { ...member, pod });
  const { status } = plan(simulation.observed, simulation.now);
  const pending = member.pod && { ...member.pod, node: '', unschedulable: 'no room' };
  const observed = { ...simulation.write({}).observed, previous: status };
  const reverted = plan(
    withMember(observed, { ...member, pod: pending, status: null }),
    simulation.now,
  );
  expect(reasonOf(reverted.status, 'Accepted')).toBe('Accepted');
});

test('unschedulable members get the new template at once, and volumes grow when one is scheduled', () => {
  const simulation = changing(LARGER);
  for (const name of [PRIMARY, REPLICA]) {
    simulation.setPod(name, { node: '', ready: false, unschedulable: 'no room' });
  }
  simulation.settle();
  expect(simulation.disruptions).toHaveLength(2);
  expect(sizes(simulation)).toEqual(['1Gi']);
  simulation.setPod(PRIMARY, { node: 'node-a' }).reconcile();
  expect(sizes(simulation)).toEqual(['55Gi']);
});

test('a member that is added by a blocked change gets a volume of the old size', () => {
  const simulation = changing({ ...LARGER, numReplicasPerShard: 2 });
  simulation.reconcile();
  expect(claimsOf(simulation.observed).map(sizeOf)).toEqual(['1Gi', '1Gi', '1Gi', '1Gi']);
});

test('a pod that admission would reject blocks the change', () => {
  const simulation = changing(LARGER, () => SCHEDULED);
  refuse(simulation, /resize/, { of: 'member', message: 'maximum memory usage is 1Gi' });
  expect(stalled(simulation.settle())).toMatch('would be rejected: maximum memory usage is 1Gi');
  expect([simulation.disruptions, sizes(simulation)]).toEqual([[], ['1Gi']]);
});

test.for([
  ['64Gi', /resize|move/, ROLLED],
  ['16Gi', /resize|move/, []],
  // The scheduler has reported that the member's node is full.
  ['64Gi', /move/, []],
] as const)(
  'with nodes of %s and rejected placeholders (%s), the restarts are %j',
  ([memory, kinds, restarts]) => {
    const simulation = changing(LARGER);
    const nodes = ['zone-a', 'zone-b'].map((zone) => ({
      zone,
      labels: {},
      taints: [],
      unschedulable: false,
      allocatable: { cpu: '4', memory },
    }));
    const { observed } = simulation;
    simulation.observed = { ...observed, placeholders: { ...observed.placeholders, nodes } };
    refuse(simulation, kinds, { of: 'placeholder', message: 'exceeded quota: pods' });
    expect(stalled(simulation.settle()) === '').toBe(restarts.length > 0);
    expect(simulation.disruptions).toEqual(restarts);
  },
);

test('a placeholder that the kubelet has ended proves nothing and is replaced', () => {
  const simulation = changing(LARGER, () => ({ ...SCHEDULED, status: { phase: 'Failed' } }));
  simulation.reconcile();
  simulation.reconcile();
  expect([simulation.disruptions, placeholders(simulation)]).toEqual([[], []]);
  expect(requestsOf(simulation.reconcile())).toHaveLength(2);
});

function memoryLimits({ observed }: SimulatedCluster): readonly unknown[] {
  return [PRIMARY, REPLICA].map((name) =>
    fieldAt(containerOf(observed.live.get(`StatefulSet/${name}`)), 'resources', 'limits', 'memory'),
  );
}

function replicaCounts({ observed }: SimulatedCluster): readonly unknown[] {
  return [PRIMARY, REPLICA, LOG].map((name) =>
    fieldAt(observed.live.get(`StatefulSet/${name}`), 'spec', 'replicas'),
  );
}

/** Suspends the cluster with `spec`, and resumes it with `resumed`. The members then return as they were. */
function suspendAndResume(simulation: SimulatedCluster, spec: object, resumed = spec): void {
  const { members } = simulation.observed;
  simulation.write({ ...spec, suspend: true }).reconcile();
  for (const member of members.values())
    simulation.observed = withMember(simulation.observed, { ...member, pod: null, status: null });
  simulation.write({ ...resumed, suspend: true }).settle();
  expect(replicaCounts(simulation)).toEqual([0, 0, 0]);
  simulation.write(resumed).settle();
  expect(replicaCounts(simulation)).toEqual([1, 1, 1]);
  simulation.observed = { ...simulation.observed, members };
}

test.for<[string, object]>([
  ['before', LARGER],
  ['during', {}],
])('a limit that fits no node and is set %s a suspension stays held', ([, spec]) => {
  const simulation = new SimulatedCluster();
  const [limits, effective] = [memoryLimits(simulation), simulation.observed.previous?.effective];
  simulation.scheduler = () => NO_ROOM;
  simulation.write(spec).settle();
  suspendAndResume(simulation, spec, LARGER);
  expect([memoryLimits(simulation), sizes(simulation)]).toEqual([limits, ['1Gi']]);
  const status = simulation.settle();
  expect([reasonOf(status, 'Stalled'), status.effective]).toEqual(['ChangeBlocked', effective]);
  expect(simulation.disruptions).toEqual([]);

  simulation.scheduler = () => SCHEDULED;
  simulation.settle();
  expect([memoryLimits(simulation), sizes(simulation)]).toEqual([['32Gi', '32Gi'], ['55Gi']]);
});

test('a lower limit that a suspension holds is not effective, so that it is validated again', () => {
  const simulation = new SimulatedCluster({ ...LARGER, maintenanceWindow: 'sun:05:00-sun:06:00' });
  const smaller = { resources: { limits: { memory: '16Gi' } } };
  simulation.write(smaller).settle();
  suspendAndResume(simulation, smaller);
  expect(simulation.settle().effective?.resources).toMatchObject(LARGER.resources);
  expect(memoryLimits(simulation)).toEqual(['32Gi', '32Gi']);
});

test('a StatefulSet that was scaled by hand during a blocked change returns with its template', () => {
  const simulation = changing(LARGER);
  simulation.settle();
  const limits = memoryLimits(simulation);
  const live = new Map(simulation.observed.live);
  const set = live.get(`StatefulSet/${REPLICA}`) as KubeObject;
  live.set(`StatefulSet/${REPLICA}`, { ...set, spec: { ...(set.spec as object), replicas: 0 } });
  simulation.observed = { ...simulation.observed, live };
  simulation.settle();
  expect([replicaCounts(simulation), memoryLimits(simulation)]).toEqual([[1, 1, 1], limits]);
});
