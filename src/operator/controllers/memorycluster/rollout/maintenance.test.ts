import { expect, test } from 'vitest';
import {
  summarizeActions,
  NOW,
  reasonOf,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  LOG,
  SimulatedCluster,
  PRIMARY,
  REPLICA,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

const WINDOW = { maintenanceWindow: 'sun:05:00-sun:06:00', storage: { size: '10Gi' } };
const OPENS = '2026-01-04T05:00:00.000Z';
const CLOSED = '2026-01-04T06:00:00.000Z';
const LARGER = { resources: { limits: { memory: '2Gi' } } };
const ROLLOUT = [`restart-pod ${REPLICA}-0`, `switchover ${PRIMARY}`, `restart-pod ${PRIMARY}-0`];

test('a change that restarts members is deferred, and the status lists the members and the start time', () => {
  const simulation = new SimulatedCluster(WINDOW).write(LARGER);
  expect(simulation.reconcile().events).toMatchObject([{ reason: 'ChangeWaits' }]);
  const { status, events } = simulation.reconcile();
  expect([simulation.disruptions, events]).toEqual([[], []]);
  expect(status.pendingUpdates).toEqual({
    members: [PRIMARY, REPLICA],
    waitingFor: 'MaintenanceWindow',
    notBefore: OPENS,
  });
  expect(status.effective?.resources.limits.memory).toBe('512Mi');
  expect([status.phase, reasonOf(status, 'Reconciling')]).toEqual(['available', '']);
});

test('a rollout that starts in the window continues after it, and the next change waits for the next window', () => {
  const simulation = new SimulatedCluster(WINDOW).write(LARGER);
  simulation.now = OPENS;
  simulation.reconcile();
  simulation.now = CLOSED;
  expect(simulation.settle().pendingUpdates).toBeUndefined();
  expect(simulation.write({}).settle().pendingUpdates?.notBefore).toBe('2026-01-11T05:00:00.000Z');
  expect(simulation.disruptions).toEqual(ROLLOUT);
});

test('a rollout that could not start in the window does not start after it', () => {
  const simulation = new SimulatedCluster(WINDOW).write(LARGER).setPod(LOG, { ready: false });
  simulation.now = OPENS;
  expect(simulation.settle().pendingUpdates?.waitingFor).toBe('MembersHealthy');
  simulation.now = CLOSED;
  simulation.setPod(LOG, { ready: true }).settle();
  expect(simulation.disruptions).toEqual([]);
});

test.each([-1, 0, 1, 2, 3])('apply-now releases only one change (crash in reconcile %i)', (at) => {
  const simulation = new SimulatedCluster(WINDOW).write(LARGER, { 'apply-now': '@1' });
  expect(simulation.settle(at).commands).toMatchObject([{ result: 'Done' }]);
  simulation.write({}, { 'apply-now': '@1' }).settle();
  expect(simulation.disruptions).toEqual(ROLLOUT);
});

test('apply-now for a spec change does not upgrade a cluster that has disabled upgrades', () => {
  const simulation = new SimulatedCluster({ ...WINDOW, autoMinorVersionUpgrade: false });
  const { observed } = simulation;
  simulation.observed = { ...observed, operator: { ...observed.operator, image: 'holdfast:2' } };
  expect(simulation.write(LARGER, { 'apply-now': '@1' }).settle().effective?.image).toBe(
    'holdfast:1',
  );
  expect(simulation.write(LARGER, { 'apply-now': '@2' }).settle().effective?.image).toBe(
    'holdfast:2',
  );
});

test('reverting a deferred change restores the previous status', () => {
  const simulation = new SimulatedCluster(WINDOW);
  const before = simulation.settle();
  simulation.write({ image: 'mine:2', engineVersion: '7.3' }).settle();
  expect(simulation.write({}).settle()).toEqual(before);
});

test('a lower memory limit is rejected if the data grew while the change was deferred', () => {
  const simulation = new SimulatedCluster({ ...WINDOW, ...LARGER }).write({ resources: {} });
  expect(reasonOf(simulation.settle(), 'Accepted')).toBe('Accepted');
  simulation.setStatus(PRIMARY, { memoryBytes: 2 ** 30, maxmemoryBytes: 2 ** 31 }).now = OPENS;
  expect(reasonOf(simulation.settle(), 'Accepted')).toBe('DataTooLarge');
  expect(simulation.disruptions).toEqual([]);
});

test.each([
  ['cannot be scheduled', { unschedulable: 'Insufficient memory' }, false, 1],
  ['has long been unready', { readySince: '2025-12-31T23:55:00Z' }, false, 1],
  ['crashes', {}, true, 1],
  ['is still starting', {}, false, 0],
])(
  'a member that %s is updated immediately only if the update may repair it',
  (_, pod, fails, count) => {
    const simulation = new SimulatedCluster(WINDOW).write(LARGER);
    simulation.setPod(REPLICA, { ready: false, readySince: NOW, ...pod });
    const podFailure = {
      member: REPLICA,
      reason: 'ContainerFailing',
      message: 'OOMKilled',
    } as const;
    simulation.observed = { ...simulation.observed, podFailures: fails ? [podFailure] : [] };
    simulation.settle();
    expect(simulation.disruptions).toEqual([`restart-pod ${REPLICA}-0 force`].slice(0, count));
  },
);

test.each([{ memoryBytes: 1e8 }, { memoryBytes: 6e7, reservedBytes: 4e7 }])(
  'more memory for a full shard does not wait (%o)',
  (fill) => {
    const simulation = new SimulatedCluster(WINDOW).write(LARGER);
    simulation.setStatus(PRIMARY, { ...fill, maxmemoryBytes: 1e8 }).settle();
    expect(simulation.disruptions).toEqual(ROLLOUT);
  },
);

test.each(['restart', 'rebuild'])(
  'a %s is not deferred, and does not release the updates of other members',
  (name) => {
    const status = new SimulatedCluster(WINDOW).write(LARGER, { [name]: `${REPLICA}@1` }).settle();
    expect(status.commands).toMatchObject([{ result: 'Done' }]);
    expect(status.pendingUpdates).toMatchObject({ members: [PRIMARY], notBefore: OPENS });
  },
);

test.each([{ tls: { secretName: 'mine' } }, { clusterMode: false }])('%j does not wait', (spec) => {
  const simulation = new SimulatedCluster(WINDOW).write(spec);
  simulation.settle();
  expect(simulation.disruptions).toEqual(ROLLOUT);
});

test('changes that restart no member are not deferred', () => {
  const spec = { numReplicasPerShard: 2, parameters: { 'slowlog-max-len': '64' } };
  expect(summarizeActions(new SimulatedCluster(WINDOW).write(spec).reconcile())).toEqual(
    expect.arrayContaining(['store-settings 2', 'apply StatefulSet shop-0001-003']),
  );
});
