import { expect, test } from 'vitest';
import { lastCommands } from '#control/shards/commands.ts';
import { emptyCaches } from '#operator/controllers/caches.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  plannedChanges,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import type { ClusterInput } from '#operator/controllers/memorycluster/testing/observations.ts';
import { Fleet } from './fleet.ts';
import { decideImage } from './image.ts';

const IN_WINDOW = '2026-01-04T05:30:00.000Z';
const LATER = '2026-01-04T06:00:00.000Z';
const window = { maintenanceWindow: 'sun:05:00-sun:06:00' };

/** Returns a serving cluster that was created before the operator was upgraded. */
function upgraded(spec: object = window, input: ClusterInput = {}): Observed {
  const base = serving({ ...input, spec });
  return { ...base, operator: { ...base.operator, image: 'holdfast:2', version: '0.4.0' } };
}

test('outside its window a cluster keeps its image and reports the pending upgrade', () => {
  const observed = upgraded();
  const result = plan(observed, LATER);
  expect(plannedChanges(result)).toEqual([]);
  expect(result.status).toMatchObject({
    phase: 'available',
    effective: { image: 'holdfast:1', ...window },
    pendingUpdates: {
      members: ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01'],
      image: 'holdfast:2',
      waitingFor: 'MaintenanceWindow',
    },
  });
  expect(plan({ ...observed, previous: undefined }, LATER).status.effective?.image).toBe(
    'holdfast:1',
  );
});

test("in its window a cluster pins the operator's image, then restarts one member at a time", () => {
  const observed = upgraded();
  const first = plan(observed, IN_WINDOW);
  expect(plannedChanges(first)).toEqual([]);
  expect(first.status.effective?.image).toBe('holdfast:2');
  expect(first.upgradeState).toBe('updating');
  expect(first.events).toMatchObject([{ reason: 'ImageChanged' }]);
  const second = plan({ ...observed, previous: first.status, othersCalm: false }, LATER);
  expect(plannedChanges(second)).toEqual([
    'apply StatefulSet shop-0001-l01',
    'restart-pod shop-0001-l01-0',
  ]);
  expect(second.upgradeState).toBe('updating');
});

test('a cluster without a window gets a default one, so that an upgrade never restarts all clusters at once', () => {
  const { status } = plan(upgraded({}), LATER);
  expect(status.effective?.maintenanceWindow).toMatch(/^[a-z]{3}:\d\d:00-[a-z]{3}:\d\d:00$/);
});

test.each([
  ['autoMinorVersionUpgrade: false', { ...window, autoMinorVersionUpgrade: false }],
  ['an image of its own', { ...window, image: 'mine:1' }],
])('%s: the image is unchanged and no update is pending', (_, spec) => {
  const observed = upgraded(spec);
  const { status } = plan(observed, IN_WINDOW);
  expect(status.effective?.image).toBe(observed.previous?.effective?.image);
  expect(status.pendingUpdates).toBeUndefined();
});

test('a paused cluster keeps its image', () => {
  const { cluster, object } = serving({ spec: { ...window, paused: true } });
  const { status } = plan({ ...upgraded(), cluster, object }, IN_WINDOW);
  expect(status.effective?.image).toBe('holdfast:1');
});

test("a cluster is never downgraded to an older operator's image, even with apply-now", () => {
  const annotations = { 'holdfast.dev/apply-now': '@1' };
  for (const input of [{}, { annotations }]) {
    const observed = upgraded(window, input);
    const newer = changed(observed, 'shop-0001-002', { version: '0.10.0' });
    const { status } = plan(withMember(observed, newer), IN_WINDOW);
    expect(status.effective?.image).toBe('holdfast:1');
    expect(status.pendingUpdates).toBeUndefined();
  }
});

test('a cluster waits until its own members and all other clusters are healthy', () => {
  const observed = upgraded();
  const ill = withMember(observed, changed(observed, 'shop-0001-002', { ready: false }));
  expect(plan(ill, IN_WINDOW)).toMatchObject({
    status: { pendingUpdates: { waitingFor: 'MembersHealthy' } },
    upgradeState: 'unhealthy',
  });
  expect(plan({ ...observed, othersCalm: false }, IN_WINDOW)).toMatchObject({
    status: { effective: { image: 'holdfast:1' }, pendingUpdates: { waitingFor: 'OtherClusters' } },
    upgradeState: 'calm',
  });
});

test('a source waits until its standby has left the old image', () => {
  const statusWith = (standby: string) =>
    plan({ ...upgraded(), standbyImages: [standby] }, IN_WINDOW).status;
  expect(statusWith('holdfast:1')).toMatchObject({
    effective: { image: 'holdfast:1' },
    pendingUpdates: { waitingFor: 'StandbyUpgraded' },
  });
  expect(statusWith('holdfast:2').effective?.image).toBe('holdfast:2');
});

test('a standby with the name of its source does not wait for itself', () => {
  const base = upgraded();
  const previous = { ...base.previous, follow: { phase: 'following', epoch: 1 } };
  const observed = { ...base, previous, standbyImages: ['holdfast:1'] } as Observed;
  expect(plan(observed, IN_WINDOW).status.effective?.image).toBe('holdfast:2');
});

test.each([
  ['following', 1],
  ['demoted', 1],
  ['stopped', 0],
  ['promoted', 0],
])('a cluster in the phase %s counts as %i standbys', (phase, count) => {
  const { MemoryCluster: cache } = emptyCaches();
  cache.set({
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { namespace: 'west', name: 'copy' },
    spec: { follow: { archive: { clusterName: 'shop' } } },
    status: { follow: { phase } },
  });
  expect(cache.by(INDEX.standbyOf, 'shop')).toHaveLength(count);
});

test('the apply-now annotation upgrades immediately and runs once', () => {
  const annotations = { 'holdfast.dev/apply-now': '@42' };
  const observed = { ...upgraded(window, { annotations }), othersCalm: false };
  const before = { ...observed, previous: { ...observed.previous, commands: [] } } as Observed;
  const { status } = plan(before, LATER);
  expect(status.effective?.image).toBe('holdfast:2');
  expect(status.commands).toEqual([
    { name: 'apply-now', token: '42', result: 'Done', time: LATER },
  ]);
  const settled = plan({ ...observed, operator: serving().operator, previous: status }, LATER);
  expect(settled.status.commands).toEqual(status.commands);
});

test('apply-now without a pending update ends with NothingToApply and is not kept for the next upgrade', () => {
  const { status } = plan(serving({ annotations: { 'holdfast.dev/apply-now': '42' } }), LATER);
  expect(status.commands).toMatchObject([{ token: '42', result: 'NothingToApply' }]);
});

test('the last run of a command stays in the status, however many other commands follow', () => {
  const run = (name: string, token: string) => ({ name, token, result: 'Done', time: LATER });
  const failovers = Array.from({ length: 12 }, (_, at) => run('failover', String(at)));
  const kept = lastCommands([run('apply-now', '1'), ...failovers]);
  expect(kept.map(({ token }) => token)).toEqual([
    '1',
    '3',
    '4',
    '5',
    '6',
    '7',
    '8',
    '9',
    '10',
    '11',
  ]);
});

test('a cluster may upgrade only after every other cluster was observed to be idle', () => {
  const fleet = new Fleet();
  expect(fleet.isCalm([])).toBe(true);
  expect(fleet.isCalm(['app/a'])).toBe(false);
  fleet.record('app/a', 'calm');
  fleet.record('app/b', 'excluded');
  expect(fleet.isCalm(['app/a', 'app/b'])).toBe(true);
  fleet.record('app/b', 'updating');
  expect(fleet.isCalm(['app/a', 'app/b'])).toBe(false);
});

test.each(
  ['holdfast-operator', 'kubectl-create', 'velero-server'].flatMap((manager) => [
    ...[0, 2, 3].map((edited) => ({
      manager,
      edited,
      annotations: { 'holdfast.dev/image': 'kept' },
    })),
    { manager, edited: 0, annotations: {} },
  ]),
)(
  'without a status or running members, the image stays: created by $manager, $edited of 3 edited, $annotations',
  ({ manager, edited, annotations }) => {
    const fieldsV1 = { 'f:spec': { 'f:template': { 'f:spec': {} } } };
    const sets = [0, 1, 2].map((at) => ({
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: {
        name: `set-${at}`,
        managedFields: [manager, ...(at < edited ? ['kubectl-set'] : [])].map((one) => {
          return { manager: one, operation: 'Update', fieldsV1 };
        }),
      },
      spec: {
        template: {
          metadata: { annotations },
          spec: { containers: [{ name: 'holdfast', image: at < edited ? 'typo' : 'kept' }] },
        },
      },
    }));
    expect(decideImage(upgraded(), sets, undefined, '').image).toBe('kept');
  },
);
