import { expect, test } from 'vitest';
import type { MigrationStatus } from '#protocol/admin/wire.ts';
import type { SlotTransfer } from '#control/topology/assignment/balance.ts';
import type { Observed, SnapshotSummary } from './observed.ts';
import { plan } from './plan.ts';
import {
  changed,
  NOW,
  running,
  serving,
  withApplied,
  withMember,
  created,
} from './testing/observations.ts';

const IDLE: MigrationStatus = { slotsToGo: 0, moving: null, importing: 0, lastFailure: null };
const MAKING: SnapshotSummary = {
  name: 'monday',
  uid: 'u',
  source: 'manual',
  clusterId: '',
  phase: 'creating',
  createdAt: NOW,
  completedAt: '',
  reason: 'Creating',
  message: '',
  copyOf: '',
  isCut: false,
  verify: false,
  verifiedAt: '',
  verification: { reason: 'NotAsked', message: '' },
};

/** Returns two shards, of which the first has 1808 slots too many and reports `slotsToGo` slots left to migrate. */
function uneven(slotsToGo: number): Observed {
  const spec = { numShards: 2, numReplicasPerShard: 0 };
  const records = plan(running({ spec }), NOW).actions.filter(({ type }) => type === 'create');
  let observed = withApplied(serving({ spec }), records);
  for (const name of observed.members.keys()) {
    const isFirst = name.startsWith('shop-0001');
    const slots = [isFirst ? '0-9999' : '10000-16383'];
    const moves = isFirst ? { ...IDLE, slotsToGo } : IDLE;
    observed = withMember(observed, changed(observed, name, { slots, moves }));
  }
  return observed;
}

function planned(observed: Observed, snapshots: readonly SnapshotSummary[]) {
  const { actions, status } = plan({ ...observed, snapshots }, NOW);
  const goals = actions.flatMap((action): [string, readonly SlotTransfer[]][] =>
    action.type === 'put-moves' ? [[action.member, action.to]] : [],
  );
  return { goals, words: status.conditions.find(({ type }) => type === 'Reconciling')?.message };
}

test('slot migration pauses only while a backup is capturing the shards', () => {
  const first = 'shop-0001-001';
  const moving = {
    goals: [[first, [{ shard: '0002', slots: [[8192, 9999]] }]]],
    words: 'slots are migrating between shards',
  };
  expect(planned(uneven(0), [])).toEqual(moving);
  const words = 'slot migration is paused until Snapshot monday has captured every shard';
  expect(planned(uneven(0), [MAKING])).toEqual({ goals: [], words });
  expect(planned(uneven(1808), [MAKING])).toEqual({ goals: [[first, []]], words });
  for (const other of [
    { isCut: true },
    { copyOf: 'sunday' },
    { phase: 'available', reason: 'Complete' },
    { reason: 'Retrying', message: 'no node has room' },
  ]) {
    expect({ ...other, ...planned(uneven(1808), [{ ...MAKING, ...other }]) }).toEqual({
      ...other,
      ...moving,
    });
  }
});

test('a change to Retain releases the claims of a paused cluster', () => {
  const { cluster, object } = created({ spec: { paused: true } });
  const owning = serving({ spec: { storage: { reclaimPolicy: 'Delete' } } });
  const release = { type: 'repair-metadata', object: { metadata: { ownerReferences: [] } } };
  expect(plan({ ...owning, cluster, object }, NOW).actions).toMatchObject([
    release,
    release,
    release,
  ]);
});
