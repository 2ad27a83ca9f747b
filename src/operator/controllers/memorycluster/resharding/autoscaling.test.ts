import { expect, test } from 'vitest';
import { NO_BACKUP_JOB } from '#operator/controllers/backup-job/backup-jobs.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  created,
  NOW,
  reasonOf,
  serving,
  summarizeActions,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const SPEC = { numShards: 2, autoscaling: { maxShards: 8 } };

/** Returns a cluster that is 90% full, and whose spec has just got `change`. */
function nearlyFull(change: object = {}): Observed {
  const observed = serving({ spec: SPEC });
  const moves = { slotsToGo: 0, importing: 0, moving: null, lastFailure: null };
  const members = [...observed.members].map(([name, member]) => {
    const status = member.status && {
      ...member.status,
      memoryBytes: 173 * 2 ** 20,
      maxmemoryBytes: 192 * 2 ** 20,
      moves,
    };
    return [name, { ...member, status }] as const;
  });
  const { object, cluster } = created({ spec: { ...SPEC, ...change } });
  return { ...observed, object, cluster, members: new Map(members) };
}

test('the target is stored before a shard is added, and stays while that shard is not formed', () => {
  const observed = nearlyFull();
  const first = plan(observed, NOW);
  expect(first.status.autoscaling).toEqual({ targetShards: 3 });
  expect(first.events.map(({ reason }) => reason)).toContain('ScalingOut');
  expect(summarizeActions(first).join()).not.toContain('0003');
  const second = plan({ ...observed, previous: first.status }, '2026-01-02T00:00:00.000Z');
  expect(summarizeActions(second).join()).toContain('0003');
  expect(second.status).toMatchObject({ ready: '2/3', autoscaling: { targetShards: 3 } });
  expect(reasonOf(second.status, 'Ready')).toBe('AllSlotsServed');
  expect(reasonOf(second.status, 'ScalingLimited')).toBe('ScalingDeferred');
});

test.each([
  [{ paused: true }, 'the cluster is paused'],
  [{ numReplicasPerShard: 2 }, 'members are being added or removed'],
  [{ autoscaling: { maxShards: 2 } }, 'autoscaling.maxShards is 2'],
])('%j prevents a step', (change, why) => {
  const { status } = plan(nearlyFull(change), NOW);
  expect(status.autoscaling?.targetShards).toBe(2);
  const limited = status.conditions.find(({ type }) => type === 'ScalingLimited');
  expect(limited?.message).toBe(`the data needs 3 shards, but ${why}`);
});

test.each([{ suspend: true }, { image: 'holdfast:2' }])('%j keeps the target', (change) => {
  expect(plan(nearlyFull(change), NOW).status.autoscaling?.targetShards).toBe(2);
});

test('a policy that evicts any key makes autoscaling inactive', () => {
  const { status } = plan(nearlyFull({ parameters: { 'maxmemory-policy': 'allkeys-lru' } }), NOW);
  expect(status).toMatchObject({
    autoscaling: { targetShards: 2 },
    inactiveFields: ['autoscaling'],
  });
});

test.each([
  [5, 5],
  [9, 8],
])('a Snapshot of %i shards is restored into %i', (shardCount, expected) => {
  const base = created({ spec: { ...SPEC, snapshotName: 'first' } });
  const origin = base.cluster.ok
    ? { backups: base.cluster.value.spec.backups, manifest: 'shop/id/first/manifest.json' }
    : null;
  const restore = {
    origin,
    shardCount,
    problem: '',
    backupJob: NO_BACKUP_JOB,
    hasBackupJob: false,
  };
  const previous = plan({ ...base, restore }, NOW).status;
  expect(plan({ ...base, restore, previous }, NOW).status.shards).toHaveLength(expected);
});

test('no shard is added while the volumes of some slots are missing', () => {
  const observed = nearlyFull();
  for (const { status } of observed.members.values())
    if (status?.shard === '0002') Object.assign(status, { slots: ['8192-12000'] });
  const { status } = plan(observed, NOW);
  expect(status.autoscaling?.targetShards).toBe(2);
  expect(reasonOf(status, 'ScalingLimited')).toBe('ScalingDeferred');
});

test('scheduled backups continue while a new shard is not formed', () => {
  const backups = { s3: { bucket: 'backups' } };
  const observed = nearlyFull({
    backups,
    snapshotRetentionLimit: 1,
    snapshotWindow: '03:00-04:00',
  });
  const previous = plan(observed, NOW).status;
  const result = plan({ ...observed, previous }, '2026-01-02T03:59:00.000Z');
  expect(result.status.ready).toBe('2/3');
  expect(summarizeActions(result).join()).toContain('create Snapshot');
});

test.each([
  [0, 3],
  [5461, 2],
])('just after a resharding of %i slots, the target is %i', (slots, expected) => {
  const { status } = plan(serving({ spec: SPEC }), NOW);
  const pendingUpdates = { members: [], resharding: { progressPercentage: 0, slots } };
  const observed = { ...nearlyFull(), previous: { ...status, pendingUpdates } };
  expect(plan(observed, NOW).status.autoscaling?.targetShards).toBe(expected);
});
