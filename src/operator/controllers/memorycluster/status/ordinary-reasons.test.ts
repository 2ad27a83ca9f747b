import { expect, test } from 'vitest';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  reasonOf,
  withChangedClaims,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  LOG,
  PRIMARY,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';

function warningsOf({ events }: Plan): readonly string[] {
  return events.flatMap(({ type, reason }) => (type === 'Warning' ? [reason] : []));
}

function stop(cluster: SimulatedCluster, ...names: readonly string[]): SimulatedCluster {
  for (const name of names) {
    const member = { ...changed(cluster.observed, name, {}), pod: null, status: null };
    cluster.observed = withMember(cluster.observed, member);
  }
  return cluster;
}

test('a suspension and the start after it record no Warning, but a later outage does', () => {
  const cluster = new SimulatedCluster();
  const { members } = cluster.observed;
  const plans = [cluster.write({ suspend: true }).reconcile()];
  plans.push(stop(cluster, PRIMARY, REPLICA, LOG).reconcile(), cluster.write({}).reconcile());
  cluster.observed = { ...cluster.observed, members };
  plans.push(stop(cluster, PRIMARY, LOG).reconcile());
  cluster.observed = { ...cluster.observed, members };
  plans.push(cluster.reconcile());
  expect(plans.map(({ status }) => `${reasonOf(status, 'Ready')} ${status.phase}`)).toEqual([
    'Suspended unavailable',
    'Suspended unavailable',
    'Resuming unavailable',
    'Resuming unavailable',
    'AllSlotsServed available',
  ]);
  expect(plans.flatMap(warningsOf)).toEqual([]);
  expect(warningsOf(stop(cluster, PRIMARY, LOG).reconcile())).toEqual([
    'ShardUnavailable',
    'MajorityLost',
  ]);
});

test('a majority that lost its disks during a suspension is a Warning', () => {
  const cluster = new SimulatedCluster();
  cluster.write({ suspend: true }).reconcile();
  for (const name of [PRIMARY, LOG])
    cluster.setStatus(name, {
      role: 'unformed',
      memberId: `new-${name}`,
      quorum: false,
      lease: false,
    });
  cluster.setStatus(REPLICA, { quorum: false });
  expect(warningsOf(cluster.write({}).reconcile())).toContain('ShardUnavailable');
});

test('a rolling restart records no Warning', () => {
  const cluster = new SimulatedCluster().write({
    resources: { limits: { memory: '640Mi' } },
    storage: { size: '2Gi' },
  });
  expect(Array.from({ length: 16 }, () => cluster.reconcile()).flatMap(warningsOf)).toEqual([]);
  expect(cluster.disruptions).not.toEqual([]);
});

test.each([
  ['8Gi', 'Normal'],
  ['2Gi', 'Warning'],
])('volumes that are too small for more memory and grow to %s cause a %s Event', (size, type) => {
  const cluster = new SimulatedCluster();
  const status = { phase: 'Bound', capacity: { storage: '1Gi' } };
  cluster.observed = withChangedClaims(cluster.observed, (claim) => ({ ...claim, status }));
  cluster.write({ resources: { limits: { memory: '4Gi' } }, storage: { size } });
  expect(cluster.reconcile().events).toContainEqual(
    expect.objectContaining({ type, reason: 'TooSmall' }),
  );
});
