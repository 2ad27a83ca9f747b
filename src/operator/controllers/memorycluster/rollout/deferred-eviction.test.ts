/** Tests the rule that a changed eviction policy waits for pending restarts and slot migrations. */
import { expect, test } from 'vitest';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  reasonOf,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  PRIMARY,
  REPLICA,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';
import { Cluster, IDLE } from '#operator/controllers/memorycluster/testing/resharding.ts';

const MIB = 2 ** 20;
const SMALL = { resources: { limits: { memory: '320Mi' } } };
const LARGER = { resources: { limits: { memory: '512Mi' } } };
const EVICTS = { parameters: { 'maxmemory-policy': 'allkeys-lru', timeout: '30' } };

function filled(dataMib: number): SimulatedCluster {
  const fill = { memoryBytes: dataMib * MIB, maxmemoryBytes: 48 * MIB };
  return new SimulatedCluster(SMALL)
    .setStatus(REPLICA, fill)
    .setStatus(PRIMARY, { ...fill, reservedBytes: 20 * MIB });
}

function storedParameters({ observed, now }: SimulatedCluster): object | undefined {
  return plan(observed, now).actions.find((one) => one.type === 'store-settings')?.settings
    .parameters;
}

function annotated<T extends SimulatedCluster | Cluster>(cluster: T, token: string): T {
  const { object } = cluster.observed;
  const metadata = { ...object.metadata, annotations: { 'holdfast.dev/apply-now': token } };
  cluster.observed = { ...cluster.observed, object: { ...object, metadata } };
  return cluster;
}

test.each([1, 37])('with %i MiB of data, the policy applies after the last restart', (dataMib) => {
  const cluster = filled(dataMib).write({ ...LARGER, ...EVICTS });
  expect(storedParameters(cluster)).toEqual({ timeout: '30' });
  const { status } = plan(cluster.observed, cluster.now);
  expect(reasonOf(status, 'Accepted')).toBe('EvictionRefused');
  expect(status.conditions).not.toContainEqual(expect.objectContaining({ type: 'Stalled' }));
  expect(reasonOf(cluster.settle(), 'Accepted')).toBe('Accepted');
  expect(cluster.disruptions).toContainEqual(expect.stringMatching(`^restart.*${PRIMARY}`));
  expect(storedParameters(cluster)).toEqual(EVICTS.parameters);
});

test('the policy applies at once if no restart is pending', () => {
  expect(storedParameters(filled(37).write({ ...SMALL, ...EVICTS }))).toEqual(EVICTS.parameters);
});

test('less memory for a full shard is accepted only after its new policy has applied', () => {
  const fill = { memoryBytes: 150 * MIB, maxmemoryBytes: 192 * MIB };
  const cluster = new SimulatedCluster(LARGER).setStatus(REPLICA, fill).setStatus(PRIMARY, fill);
  cluster.write({ ...SMALL, ...EVICTS });
  expect(plan(cluster.observed, cluster.now).status.effective?.resources).toMatchObject(
    LARGER.resources,
  );
  expect(storedParameters(cluster)).toEqual(EVICTS.parameters);
});

test('the apply-now that starts the restarts keeps the policy, and the next one applies it', () => {
  const window = { maintenanceWindow: 'wed:03:00-wed:04:00' };
  const cluster = filled(1).write({ ...LARGER, ...EVICTS, ...window });
  expect(cluster.settle().pendingUpdates?.waitingFor).toBe('MaintenanceWindow');
  expect(storedParameters(annotated(cluster, '1'))).toEqual({ timeout: '30' });
  cluster.observed = { ...cluster.observed, previous: plan(cluster.observed, cluster.now).status };
  expect(storedParameters(cluster)).toEqual({ timeout: '30' });
  expect(storedParameters(annotated(cluster, '2'))).toEqual(EVICTS.parameters);
  expect(plan(cluster.observed, cluster.now).status.commands.at(-1)?.result).toBe('Done');
});

test('an apply-now in the same write as the spec change keeps the policy', () => {
  const cluster = annotated(filled(1).write({ ...LARGER, ...EVICTS }), '1');
  const { object } = cluster.observed;
  const metadata = { ...object.metadata, generation: 2 };
  cluster.observed = { ...cluster.observed, object: { ...object, metadata } };
  expect(storedParameters(cluster)).toEqual({ timeout: '30' });
});

/** Reconciles a change of the shards and the policy, and returns the slot counts at which the policy is stored. */
function slotsWhenPolicyApplies(from: number, to: number, fill: number): number[] {
  const cluster = new Cluster(from, {
    moves: IDLE,
    maxmemoryBytes: 2 ** 30,
    memoryBytes: fill * 2 ** 30,
  });
  cluster.settle();
  cluster.desiredShards(to, EVICTS);
  for (let round = 0; round < 100; round++) {
    const { status } = cluster.reconcile();
    expect(status.conditions).not.toContainEqual(expect.objectContaining({ type: 'Stalled' }));
    if (cluster.observed.settings?.parameters['maxmemory-policy'] !== undefined)
      return Object.values(cluster.sizes());
  }
  throw new Error('the policy never applies');
}

const SCALE_OUTS = [1, 2, 3].flatMap((from) => [1, 2].map((added) => [from, from + added]));

test.each(SCALE_OUTS)(
  'from %i to %i shards, the policy waits for the slots however full the shards are',
  (from, to) => {
    for (const fill of [0.1, 0.79, 0.99]) {
      const sizes = slotsWhenPolicyApplies(from, to, fill);
      expect(sizes).toHaveLength(to);
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    }
  },
);

test.each([1, 2, 3])('the policy applies to %i shards without a scale-out', (count) => {
  expect(slotsWhenPolicyApplies(count, count, 0.5)).toHaveLength(count);
});

test.each([0.1, 0.79, 1])('the policy waits for a blocked scale-out at a fill of %d', (fill) => {
  const cluster = new Cluster(1, {
    maxmemoryBytes: 2 ** 30,
    memoryBytes: fill * 2 ** 30,
    following: { epoch: 0, isFollowing: true },
  });
  cluster.settle();
  cluster.desiredShards(2, EVICTS);
  expect(reasonOf(cluster.reconcile().status, 'Accepted')).toBe('ShardsWait');
  expect(cluster.observed.settings?.parameters).toEqual({ timeout: '30' });
});

test('a migration between full shards defers the policy until apply-now', () => {
  const cluster = new Cluster(1, { moves: IDLE, maxmemoryBytes: 2 ** 30, memoryBytes: 2 ** 30 });
  cluster.settle();
  cluster.desiredShards(2, EVICTS);
  while (!cluster.sizes()['0002']) cluster.reconcile();
  const full = changed(cluster.observed, 'shop-0002-001', { memoryBytes: 2 ** 30 });
  cluster.observed = withMember(cluster.observed, full);
  const { actions } = plan(cluster.observed, NOW);
  expect(actions.map(({ type }) => type)).not.toContain('store-settings');
  annotated(cluster, '1').reconcile();
  expect(cluster.sizes()['0002']).toBeLessThan(8192);
  expect(cluster.observed.settings?.parameters).toEqual(EVICTS.parameters);
});
