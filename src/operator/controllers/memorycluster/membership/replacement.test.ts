/**
 * Tests the replacement of a member's lost disk: the plan at each step, and that a crash between any two steps is safe.
 */
import { expect, test } from 'vitest';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { numberAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  plannedChanges,
  NOW,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const LOST = 'shop-0001-002';
const OLD = `id-${LOST}`;
const FIRST = ['id-shop-0001-001', OLD, 'id-shop-0001-l01'];
const NEW = 'new';

function condition(status: MemoryClusterStatus, type: string) {
  return status.conditions.find((candidate) => candidate.type === type);
}

function budget({ actions }: Plan): number {
  for (const action of actions) {
    if (action.type !== 'apply' || action.manifest.kind !== 'PodDisruptionBudget') continue;
    return numberAt(action.manifest, 'spec', 'minAvailable');
  }
  return -1;
}

interface Stage {
  /** The status that the member with the new disk reports. */
  readonly newcomer: Partial<MemberStatus>;
  readonly voters: readonly string[];
  readonly learners?: readonly string[];
  readonly caughtUp?: boolean;
  readonly pending?: boolean;
}

/** Returns the observed cluster at this stage. */
function at(stage: Stage, base = serving()): Observed {
  const { voters, learners = [], caughtUp = true, pending = false } = stage;
  const newcomer = { memberId: NEW, ready: false, configIndex: 7, ...stage.newcomer };
  const followers = [...voters, ...learners]
    .filter((id) => id !== FIRST[0])
    .map((memberId) => {
      const up = memberId === NEW ? caughtUp : memberId !== OLD;
      return { memberId, name: '', caughtUp: up, lostLog: false };
    });
  const configs = { configIndex: 7, commitIndex: pending ? 6 : 9, voters, learners };
  const leader = changed(base, 'shop-0001-001', { ...configs, followers });
  return withMember(withMember(base, leader), changed(base, LOST, newcomer));
}

const EMPTY = { formed: false, role: 'unformed', voters: [], leader: '' } as const;
const LEARNS = { voters: FIRST, learners: [NEW] };
const STAGES: readonly [string, Stage, readonly string[], number][] = [
  ['a member with an empty disk joins', { newcomer: EMPTY, voters: FIRST }, [`join ${LOST}`], 2],
  [
    'a member that joined is added as a learner',
    { newcomer: {}, voters: FIRST },
    ['change-membership add-learner new'],
    2,
  ],
  [
    'nothing is done while the learner catches up',
    { newcomer: { learners: [NEW] }, ...LEARNS, caughtUp: false },
    [],
    2,
  ],
  [
    'a learner that has caught up is promoted, and the budget then allows no eviction',
    { newcomer: { learners: [NEW] }, ...LEARNS },
    ['change-membership promote new'],
    3,
  ],
  [
    'nothing is done while the change is not committed',
    { newcomer: { learners: [NEW] }, voters: [...FIRST, NEW], pending: true },
    [],
    3,
  ],
  [
    'the old memberId is removed once the new one is a voter',
    { newcomer: { ready: true, voters: [...FIRST, NEW] }, voters: [...FIRST, NEW] },
    [`change-membership remove ${OLD}`],
    3,
  ],
];

test.each(STAGES)('%s', (_, stage, expected, minAvailable) => {
  const observed = at(stage);
  const result = plan(observed, NOW);
  const planned = plannedChanges(result).filter((line) => !line.startsWith('put-peers'));
  expect(
    planned.map((line) => line.replace('change-membership shop-0001-001 ', 'change-membership ')),
  ).toEqual(expected);
  expect(budget(result)).toBe(minAvailable);
  expect(condition(result.status, 'Reconciling')).toMatchObject({
    status: 'True',
    reason: 'ReplacingMember',
  });
  expect(condition(result.status, 'Ready')?.status).toBe('True');
  expect(result.requeueAfterMs).toBeLessThan(1000);
  // An operator that starts here without the previous status plans the same actions.
  const again = plan({ ...observed, previous: undefined }, NOW);
  expect(plannedChanges(again)).toEqual(plannedChanges(result));
});

test('after the old memberId is removed, the status differs only in the memberId and an Event is recorded', () => {
  const base = serving();
  const voters = [FIRST[0], FIRST[2], NEW];
  const before = plan(at({ newcomer: { learners: [NEW] }, ...LEARNS }, base), NOW);
  expect(condition(before.status, 'QuorumHealthy')?.reason).toBe('VoterMissing');
  expect(before.status.shards[0].state).toBe('degraded');
  const after = at({ newcomer: { ready: true, voters }, voters }, base);
  const result = plan({ ...after, previous: before.status }, NOW);
  expect(plannedChanges(result).filter((line) => !line.startsWith('put-peers'))).toEqual([]);
  expect(budget(result)).toBe(2);
  expect(condition(result.status, 'Reconciling')).toBeUndefined();
  expect(condition(result.status, 'QuorumHealthy')?.reason).toBe('AllVotersHealthy');
  expect(result.status.shards[0].members[1]).toMatchObject({
    memberId: NEW,
    voter: true,
    state: 'available',
  });
  expect(result.events.map(({ reason }) => reason)).toContain('MemberReplaced');
  const settled = plan({ ...after, previous: result.status }, NOW);
  expect(settled.events).toEqual([]);
  expect(settled.status).toEqual(result.status);
});

test('a deleted claim is recreated with the same name, and its StatefulSet is unchanged', () => {
  const base = serving();
  const live = new Map(base.live);
  live.delete(`PersistentVolumeClaim/${LOST}-1`);
  const observedMember = changed(base, LOST, {});
  const away = withMember({ ...base, live }, { ...observedMember, pod: null, status: null });
  const result = plan(away, NOW);
  const claims = result.actions.flatMap((action) =>
    action.type === 'apply' && action.manifest.kind === 'PersistentVolumeClaim'
      ? [action.manifest]
      : [],
  );
  const claim = claims.find(({ metadata }) => metadata.name === `${LOST}-1`);
  expect(claim?.metadata.annotations).not.toHaveProperty('holdfast.dev/member-id');
  expect(claim?.metadata.annotations).toMatchObject({ 'holdfast.dev/zone': 'zone-b' });
  expect(plannedChanges(result)).toEqual([]);
});

test('no member joins without a leader, and a failover is not reported as a replacement', () => {
  const base = serving();
  const observed = withMember(
    at({ newcomer: EMPTY, voters: FIRST }, base),
    changed(base, 'shop-0001-001', { role: 'replica', lease: false, leader: '' }),
  );
  const result = plan(observed, NOW);
  expect(plannedChanges(result).filter((line) => !line.startsWith('put-peers'))).toEqual([]);
  expect(condition(result.status, 'Reconciling')).toBeUndefined();
});

test('a data member joins while a log member is the leader', () => {
  const spec = { numReplicasPerShard: 0 };
  const base = serving({ spec });
  const voters = ['id-shop-0001-001', 'id-shop-0001-l01', 'id-shop-0001-l02'];
  const follower = { memberId: voters[2], name: '', caughtUp: true, lostLog: false };
  const leads = {
    leader: voters[1],
    lease: true,
    term: 5,
    voters,
    followers: [follower],
    commitIndex: 9,
  };
  const empty = { memberId: NEW, ...EMPTY, ready: false, lease: false };
  const observed = withMember(
    withMember(base, changed(base, 'shop-0001-l01', leads)),
    changed(base, 'shop-0001-001', empty),
  );
  const result = plan(observed, NOW);
  expect(plannedChanges(result)).toContain('join shop-0001-001');
  expect(condition(result.status, 'Ready')?.reason).toBe('ShardUnavailable');
  expect(condition(result.status, 'QuorumHealthy')?.reason).toBe('VoterMissing');
  expect(result.status.shards[0].members[0].voter).toBe(false);
});

test('a removed member that returns is instructed to archive its data', () => {
  const voters = [FIRST[0], FIRST[2], NEW];
  const result = plan(at({ newcomer: { memberId: OLD, voters: FIRST }, voters }), NOW);
  expect(plannedChanges(result)).toContain(`set-aside ${LOST} removed`);
});

test('no member is replaced while the cluster is suspended', () => {
  const base = serving();
  const { cluster, object } = serving({ spec: { suspend: true }, generation: 2 });
  const observed = { ...at({ newcomer: EMPTY, voters: FIRST }, base), cluster, object };
  expect(plannedChanges(plan(observed, NOW)).some((line) => line.startsWith('join'))).toBe(false);
});

const DAMAGED = {
  damage: { code: 'LOG_CORRUPT', message: '' },
  voters: [],
  leader: '',
  ready: false,
};

test('damaged data is archived, with an Event, if the other members are a majority', () => {
  const result = plan(at({ newcomer: { ...DAMAGED, memberId: OLD }, voters: FIRST }), NOW);
  expect(result.actions).toContainEqual(
    expect.objectContaining({ type: 'set-aside', member: LOST, memberId: OLD, reason: 'damaged' }),
  );
  expect(result.events).toContainEqual(
    expect.objectContaining({ type: 'Warning', reason: 'DataDamaged', occasion: OLD }),
  );
  expect(condition(result.status, 'QuorumHealthy')?.reason).toBe('VoterMissing');
});

test('damaged data is not archived if the other members are not a majority, even while a lease is valid', () => {
  const one = at({ newcomer: { ...DAMAGED, memberId: OLD }, voters: FIRST });
  const two = withMember(one, changed(one, 'shop-0001-l01', DAMAGED));
  expect(plan(two, NOW).actions.map(({ type }) => type)).not.toContain('set-aside');

  const deposed = { role: 'replica', leader: '', lease: false, quorum: false } as const;
  const result = plan(withMember(two, changed(two, 'shop-0001-001', deposed)), NOW);
  expect(result.actions.map(({ type }) => type)).not.toContain('set-aside');
  expect(condition(result.status, 'QuorumHealthy')).toMatchObject({
    reason: 'MajorityLost',
    message: expect.stringMatching(/damaged data on shop-0001-002 \(LOG_CORRUPT\).*unsafe-recover/),
  });
});
