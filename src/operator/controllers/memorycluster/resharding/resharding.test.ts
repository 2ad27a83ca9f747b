/** Tests adding and removing shards. */
import { expect, test } from 'vitest';
import { SLOT_COUNT } from '#base/slot.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import {
  Cluster,
  condition,
  IDLE,
} from '#operator/controllers/memorycluster/testing/resharding.ts';
import { parseMemberName } from '#control/topology/members.ts';

function shardsOfSets(cluster: Cluster): readonly string[] {
  return [
    ...new Set(cluster.names('StatefulSet').map((name) => parseMemberName(name)?.shard ?? '')),
  ];
}

test('scaling from one shard to three, two and three serves all slots throughout and leaves no objects behind', () => {
  const cluster = new Cluster(1);
  cluster.settle();
  expect(cluster.names('Service')).toContain('shop-primary');
  cluster.desiredShards(3);
  expect(cluster.settle()).toEqual([
    'Resharding: shard 0002, 0003 is being formed',
    'Resharding: slots are migrating between shards',
  ]);
  expect(cluster.sizes()).toEqual({ '0001': 5462, '0002': 5461, '0003': 5461 });
  expect(cluster.names('Service')).not.toContain('shop-primary');
  expect(cluster.last.status.effective?.numShards).toBe(3);

  cluster.desiredShards(2);
  expect(cluster.settle()).toEqual([
    'Resharding: shard 0003 is being emptied',
    'Resharding: shard 0003 is being removed',
  ]);
  expect(cluster.sizes()).toEqual({ '0001': 8192, '0002': 8192 });
  expect(shardsOfSets(cluster)).toEqual(['0001', '0002']);
  expect(cluster.names('PodDisruptionBudget')).toEqual(['shop-0001', 'shop-0002']);
  expect(cluster.names('ConfigMap')).toContain('shop-0003-identity');

  expect(cluster.events).toEqual([
    'Resharding',
    'ShardFormed',
    'ShardFormed',
    'Resharded',
    'Resharding',
    'ShardRemoved',
    'Resharded',
  ]);

  cluster.desiredShards(3);
  cluster.settle();
  expect(Object.keys(cluster.sizes()), 'a shard name is never reused').toEqual([
    '0001',
    '0002',
    '0004',
  ]);
});

test('slots of unequal size are assigned by size once, and the assignment survives an operator restart', () => {
  const cluster = new Cluster(2, { moves: IDLE, memoryBytes: 2 ** 29, maxmemoryBytes: 2 ** 30 });
  cluster.slotBytes.fill(10, 0, 4096);
  cluster.desiredShards(3);
  expect(cluster.settle()).toEqual([
    'Resharding: shard 0003 is being formed',
    'Resharding: slots are migrating between shards',
    'Resharding: measuring slot sizes',
  ]);
  const sizes = cluster.sizes();
  const { '0001': first, '0002': second, '0003': third } = sizes;
  expect(first).toBeLessThan(2000);
  expect(first + second + third).toBe(SLOT_COUNT);
  // Later writes cause no migration, even without the previous status.
  cluster.slotBytes.fill(1);
  cluster.observed = { ...cluster.observed, previous: undefined };
  for (let round = 0; round < 5; round++) {
    expect(cluster.reconcile().actions.map(({ type }) => type)).not.toContain('put-moves');
  }
  expect(cluster.sizes()).toEqual(sizes);
  cluster.desiredShards(2);
  cluster.settle();
  expect(Object.keys(cluster.sizes())).toEqual(['0001', '0002']);
});

test('the assignment of a scale-in is replaced if it is reverted before any slot migrates', () => {
  const cluster = new Cluster(3, { moves: IDLE, memoryBytes: 2 ** 28, maxmemoryBytes: 2 ** 30 });
  const sizes = cluster.sizes();
  for (let attempt = 0; attempt < 2; attempt++) {
    cluster.desiredShards(2);
    expect(cluster.reconcile().actions).toContainEqual(
      expect.objectContaining({ type: 'divide-slots', survey: 2 * attempt + 1 }),
    );
    cluster.desiredShards(3);
    expect(cluster.settle()).toEqual([]);
    expect(cluster.sizes()).toEqual(sizes);
  }
});

test('progress is reported as a percentage of the slots to migrate', () => {
  const cluster = new Cluster(2);
  cluster.desiredShards(4);
  const reported: number[] = [];
  for (let round = 0; round < 12; round++) {
    const { pendingUpdates } = cluster.reconcile().status;
    const progress = pendingUpdates?.resharding?.progressPercentage;
    if (progress !== undefined) reported.push(progress);
  }
  expect(reported).toEqual(reported.toSorted((one, other) => one - other));
  expect(reported.length).toBeGreaterThan(3);
  expect(cluster.last.status.pendingUpdates).toBeUndefined();
});

test('reverting a scale-out midway migrates the slots back and removes the new shard', () => {
  const cluster = new Cluster(2);
  cluster.desiredShards(3);
  for (let round = 0; round < 6; round++) cluster.reconcile();
  expect(cluster.sizes()['0003']).toBeGreaterThan(0);
  cluster.desiredShards(2);
  cluster.settle();
  expect(cluster.sizes()).toEqual({ '0001': 8192, '0002': 8192 });
  expect(shardsOfSets(cluster)).toEqual(['0001', '0002']);
});

test('a scale-in that the data does not fit is rejected before any migration, with the sizes in the message', () => {
  const full = { moves: IDLE, memoryBytes: 600 * 2 ** 20, maxmemoryBytes: 1000 * 2 ** 20 };
  const cluster = new Cluster(2, full);
  cluster.desiredShards(1);
  const { status, actions } = cluster.reconcile();
  expect(condition(status, 'Accepted')).toMatchObject({
    reason: 'DataTooLarge',
    message:
      'numShards stays 2: with numShards 1, each shard needs 1200 MiB for data, which exceeds 80% of maxmemory (1000 MiB); add memory, or delete data',
  });
  expect(actions.some(({ type }) => type === 'put-moves')).toBe(false);
});

test('resharding continues while a shard briefly has no primary', () => {
  for (const desiredShards of [2, 4]) {
    const cluster = new Cluster(3);
    cluster.desiredShards(desiredShards);
    for (let round = 0; round < 2; round++) cluster.reconcile();
    const before = cluster.last.status.shards.map(({ name }) => name);
    const observedMember = changed(cluster.observed, 'shop-0001-001', { lease: false });
    cluster.observed = withMember(cluster.observed, observedMember);
    const { status } = cluster.reconcile();
    expect(status.shards.map(({ name }) => name)).toEqual(before);
    expect(condition(status, 'Accepted')?.status).toBe('True');
  }
});

test('an operator without the previous status continues the resharding', () => {
  const cluster = new Cluster(3);
  cluster.desiredShards(1);
  for (let round = 0; round < 60; round++) {
    cluster.reconcile();
    if (round % 3 === 0) cluster.observed = { ...cluster.observed, previous: undefined };
  }
  expect(cluster.sizes()).toEqual({ '0001': 16_384 });
  expect(shardsOfSets(cluster)).toEqual(['0001']);
});

test('a cluster that adopts volumes gets the shards that those volumes belong to', () => {
  const cluster = new Cluster(3);
  cluster.desiredShards(2);
  cluster.settle();
  cluster.desiredShards(3);
  cluster.settle();
  const sizes = cluster.sizes();
  cluster.remake(3);
  for (let round = 0; round < 6; round++) cluster.reconcile();
  expect(cluster.sizes()).toEqual(sizes);
  cluster.settle();
  expect(shardsOfSets(cluster)).toEqual(['0001', '0002', '0004']);
  // The removed shard, which only the other shards know about, is not recreated.
  cluster.desiredShards(3);
  cluster.settle();
  expect(shardsOfSets(cluster)).toEqual(['0001', '0002', '0004']);
});

test('the slots of a lost shard are unowned until a new shard is formed with them', () => {
  const cluster = new Cluster(3);
  cluster.desiredShards(2);
  cluster.settle();
  cluster.lose('0002');
  cluster.reconcile();
  expect(condition(cluster.last.status, 'Ready')?.status).toBe('False');
  for (let round = 0; round < 12; round++) cluster.reconcile();
  expect(cluster.sizes()).toEqual({ '0001': 8192, '0002': 8192 });
  expect(condition(cluster.last.status, 'Ready')?.status).toBe('True');
});

test('an added shard starts empty, even if the cluster was restored from a backup', () => {
  const cluster = new Cluster(2);
  const restore: Observed['restore'] = {
    origin: null,
    problem: 'the Snapshot is gone',
    backupJob: { job: { state: 'absent' }, taskHash: '' },
    hasBackupJob: false,
  };
  cluster.desiredShards(3, { snapshotName: 'monday' });
  cluster.observed = { ...cluster.observed, restore };
  for (let round = 0; round < 20; round++) {
    cluster.reconcile();
    cluster.observed = { ...cluster.observed, previous: undefined };
  }
  expect(cluster.sizes()).toEqual({ '0001': 5462, '0002': 5461, '0003': 5461 });
});

test('a shard whose bootstrap record was deleted keeps its members', () => {
  const cluster = new Cluster(2);
  for (const count of [1, 2]) {
    cluster.desiredShards(count);
    cluster.settle();
  }
  expect(Object.keys(cluster.sizes())).toEqual(['0001', '0003']);
  const live = new Map([...cluster.observed.live].filter(([, { kind }]) => kind !== 'ConfigMap'));
  const { actions, events } = plan(
    { ...cluster.observed, live, records: new Map(), retired: new Map() },
    NOW,
  );
  expect(actions.filter(({ type }) => ['remove-member', 'mark-retired'].includes(type))).toEqual(
    [],
  );
  expect(events.map(({ reason }) => reason)).not.toContain('ShardRemoved');
});
