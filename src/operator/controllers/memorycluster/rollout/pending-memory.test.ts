/** Tests the rule that a changed eviction policy evicts no key for which the specified memory has room. */
import { expect, test } from 'vitest';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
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

test('a full cluster gets an eviction policy after all data members have the added memory', () => {
  const cluster = filled(37).write({ ...LARGER, ...EVICTS });
  expect(storedParameters(cluster)).toEqual({ timeout: '30' });
  const status = cluster.settle();
  expect(reasonOf(status, 'Accepted')).toBe('EvictionRefused');
  expect(status.conditions).not.toContainEqual(expect.objectContaining({ type: 'Stalled' }));
  expect(cluster.disruptions).toContainEqual(expect.stringMatching(`^restart.*${PRIMARY}`));
  for (const name of [PRIMARY, REPLICA]) {
    expect(storedParameters(cluster)).toEqual({ timeout: '30' });
    cluster.setStatus(name, { maxmemoryBytes: 192 * MIB });
  }
  expect(storedParameters(cluster)).toEqual(EVICTS.parameters);
});

test('the policy waits for a member that has the old limit and does not respond', () => {
  const cluster = filled(1).setPod(REPLICA, { resources: { requests: {}, ...SMALL.resources } });
  const { observed } = cluster.write({ ...LARGER, ...EVICTS });
  cluster.observed = withMember(observed, { ...changed(observed, REPLICA, {}), status: null });
  expect(storedParameters(cluster)).toEqual({ timeout: '30' });
});

test.each([
  ['no memory is added', 37, SMALL],
  ['the shard has room', 1, LARGER],
])('the policy applies at once if %s', (_, dataMib, memory) => {
  expect(storedParameters(filled(dataMib).write({ ...memory, ...EVICTS }))).toEqual(
    EVICTS.parameters,
  );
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
  const cluster = new Cluster(1, { maxmemoryBytes: 2 ** 30, memoryBytes: fill * 2 ** 30 });
  cluster.settle();
  cluster.desiredShards(2, EVICTS);
  expect(reasonOf(cluster.reconcile().status, 'Accepted')).toBe('ShardsWait');
  expect(cluster.observed.settings?.parameters).toEqual({ timeout: '30' });
});

test.each([0.5, 0.81, 0.94, 0.96, 1])(
  'the policy applies during a migration only if every shard is full: usage %d',
  (usage) => {
    const cluster = new Cluster(1, { moves: IDLE, maxmemoryBytes: 2 ** 30, memoryBytes: 2 ** 30 });
    cluster.settle();
    cluster.desiredShards(2, EVICTS);
    while (!cluster.sizes()['0002']) cluster.reconcile();
    const { observed } = cluster;
    cluster.observed = withMember(
      observed,
      changed(observed, 'shop-0002-001', { memoryBytes: usage * 2 ** 30 }),
    );
    cluster.reconcile();
    expect(cluster.sizes()['0002']).toBeLessThan(8192);
    expect(cluster.observed.settings?.parameters).toEqual(
      usage > 0.95 ? EVICTS.parameters : { timeout: '30' },
    );
  },
);
