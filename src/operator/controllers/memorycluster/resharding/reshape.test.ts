/** Tests adding and removing replicas and log members: the actions, disruption budget and status at each step. */
import { expect, test } from 'vitest';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { ANNOTATIONS } from '#api/names.ts';
import { numberAt, stringAt } from '#kube/object.ts';
import { memberListOf } from '#operator/controllers/memorycluster/membership/member-list.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  CLUSTER_ID,
  changed,
  created,
  plannedChanges,
  NOW,
  running,
  serving,
  withApplied,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const FIRST = ['id-shop-0001-001', 'id-shop-0001-002', 'id-shop-0001-l01'];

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

/** Returns the planned changes, without peer hints. */
function planned(result: Plan): readonly string[] {
  return plannedChanges(result).filter((line) => !line.startsWith('put-peers'));
}

/** Returns the cluster with a new spec and with the objects that are created for that spec. */
function asked(base: Observed, spec: object): Observed {
  const { cluster, object } = created({ spec, generation: 2 });
  const desired = { ...base, cluster, object };
  return withApplied(desired, plan(desired, NOW).actions);
}

/** Makes the leader report these voters and learners. */
function configured(
  observed: Observed,
  voters: readonly string[],
  learners: readonly string[] = [],
): Observed {
  const followers = [...voters, ...learners]
    .filter((id) => id !== FIRST[0])
    .map((memberId) => ({ memberId, name: '', caughtUp: true, lostLog: false }));
  const status = { voters, learners, configIndex: 7, commitIndex: 9, followers };
  return withMember(observed, changed(observed, 'shop-0001-001', status));
}

/** Adds a newly created member that reports this status. */
function withNew(observed: Observed, name: string, status: Partial<MemberStatus> = {}): Observed {
  const all = running({ spec: { numReplicasPerShard: name.includes('-l') ? 0 : 2 } });
  const observedMember = changed(all, name, status);
  const set = observed.live.get(`StatefulSet/${name}`);
  const specHash = stringAt(
    set,
    'spec',
    'template',
    'metadata',
    'annotations',
    ANNOTATIONS.specHash,
  );
  const roleLabel = name.includes('-l') ? '' : 'replica';
  return withMember(observed, {
    ...observedMember,
    pod: observedMember.pod && { ...observedMember.pod, specHash, roleLabel },
  });
}

const JOINED: Partial<MemberStatus> = {
  clusterId: CLUSTER_ID,
  formed: true,
  role: 'replica',
  voters: FIRST,
  settingsRevision: 1,
};

test('an added replica is created, catches up and is promoted, and then a log member is removed with its objects', () => {
  const base = serving();
  const { cluster, object } = created({ spec: { numReplicasPerShard: 2 }, generation: 2 });
  const peers = new Map(base.certificates.peers).set('shop-0001-003', {
    renew: 'Missing',
    notAfter: null,
  });
  const certificates = { ...base.certificates, peers };
  const first = plan({ ...base, cluster, object, certificates }, NOW);
  expect(planned(first)).toEqual(['issue shop-0001-003', 'apply StatefulSet shop-0001-003']);
  expect(condition(first.status, 'Accepted')?.status).toBe('True');
  expect(condition(first.status, 'Ready')?.status).toBe('True');
  expect(condition(first.status, 'QuorumHealthy')?.reason).toBe('AllVotersHealthy');
  expect(condition(first.status, 'Reconciling')).toMatchObject({
    reason: 'ChangingMembers',
    message: 'shop-0001-l01 stays until shop-0001-003 can replace it',
  });
  expect(first.status.phase).toBe('updating');
  expect(first.status.shards[0].state).toBe('available');
  expect(budget(first)).toBe(2);

  const desired = asked(base, { numReplicasPerShard: 2 });
  const empty = plan(withNew(desired, 'shop-0001-003'), NOW);
  expect(planned(empty)).toEqual(['join shop-0001-003']);

  const joined = withNew(desired, 'shop-0001-003', JOINED);
  const id = 'id-shop-0001-003';
  expect(planned(plan(configured(joined, FIRST), NOW))).toEqual([
    `change-membership shop-0001-001 add-learner ${id}`,
  ]);
  const promoting = plan(configured(joined, FIRST, [id]), NOW);
  expect(planned(promoting)).toEqual([`change-membership shop-0001-001 promote ${id}`]);
  expect(budget(promoting)).toBe(3);

  const four = configured(joined, [...FIRST, id]);
  const sending = plan({ ...four, previous: promoting.status }, NOW);
  expect(planned(sending)).toEqual([`change-membership shop-0001-001 remove ${FIRST[2]}`]);
  expect(budget(sending)).toBe(3);
  expect(sending.status.shards[0].members.map(({ state }) => state)).toContain('deleting');
  expect(sending.events.map(({ reason }) => reason)).toContain('MemberAdded');

  const left = configured(joined, [FIRST[0], FIRST[1], id]);
  const removing = plan({ ...left, previous: sending.status }, NOW);
  expect(planned(removing)).toEqual([
    'mark-retired shop-0001-l01-1',
    'remove-member shop-0001-l01',
  ]);
  expect(budget(removing), 'its pod still runs').toBe(3);
  // An operator that starts here without the previous status plans the same actions.
  expect(planned(plan({ ...left, previous: undefined }, NOW))).toEqual(planned(removing));

  const live = new Map(left.live);
  live.delete('StatefulSet/shop-0001-l01');
  expect(planned(plan({ ...left, live }, NOW))).toEqual(planned(removing));
  live.delete('PersistentVolumeClaim/shop-0001-l01-1');
  const done = plan({ ...left, live, previous: removing.status }, NOW);
  expect(planned(done)).toEqual([]);
  expect(budget(done)).toBe(2);
  expect(condition(done.status, 'Reconciling')).toBeUndefined();
  expect(done.events.map(({ reason }) => reason)).toContain('MemberRemoved');
  expect(done.status.shards[0].members.map(({ name }) => name)).toEqual([
    'shop-0001-001',
    'shop-0001-002',
    'shop-0001-003',
  ]);
});

test('when replicas are removed, a leaving primary switches over first, and reclaimPolicy Delete deletes its claim', () => {
  const spec = { numReplicasPerShard: 0, storage: { reclaimPolicy: 'Delete' } };
  const ids = [...FIRST, 'id-shop-0001-l02'];
  const desired = withNew(asked(serving(), spec), 'shop-0001-l02', {
    ...JOINED,
    kind: 'log',
    role: 'log',
  });
  const followers = [ids[0], ids[2], ids[3]].map((memberId) => ({
    memberId,
    name: '',
    caughtUp: true,
    lostLog: false,
  }));
  const second = { role: 'primary', lease: true, leader: ids[1], term: 5 } as const;
  const config = { voters: ids, learners: [], configIndex: 7, commitIndex: 9 };
  const replica = changed(desired, 'shop-0001-001', { role: 'replica', lease: false });
  const leads = withMember(
    withMember(desired, replica),
    changed(desired, 'shop-0001-002', { ...second, ...config, followers }),
  );
  const result = plan(leads, NOW);
  expect(result.actions.find(({ type }) => type === 'switchover')).toMatchObject({
    member: 'shop-0001-002',
    target: ids[0],
  });
  expect(condition(result.status, 'Reconciling')?.message).toBe(
    'shop-0001-002 is switching over to shop-0001-001 before it leaves its shard',
  );

  const without = plan(configured(desired, [ids[0], ids[2], ids[3]]), NOW);
  expect(planned(without)).toEqual(['remove-member shop-0001-002']);
  const action = without.actions.find(({ type }) => type === 'remove-member');
  expect(action).toMatchObject({
    objects: [{ kind: 'PersistentVolumeClaim', name: 'shop-0001-002-1' }],
  });
});

test('a member that is added again gets a new claim and does not reuse the retired one', () => {
  const base = serving({ spec: { numReplicasPerShard: 2 } });
  const live = new Map(base.live);
  live.delete('StatefulSet/shop-0001-003');
  const claim = live.get('PersistentVolumeClaim/shop-0001-003-1');
  if (claim === undefined) throw new Error('there is no claim');
  const labels = { ...claim.metadata.labels, 'holdfast.dev/retired': 'true' };
  live.set('PersistentVolumeClaim/shop-0001-003-1', {
    ...claim,
    metadata: { ...claim.metadata, labels },
  });
  const claims = plan({ ...base, live }, NOW).actions.flatMap((action) =>
    action.type === 'apply' && action.manifest.kind === 'PersistentVolumeClaim'
      ? [action.manifest.metadata.name]
      : [],
  );
  expect(claims).toEqual(['shop-0001-001-1', 'shop-0001-002-1', 'shop-0001-003-2']);
});

test('members that are removed from the spec before the shard is formed are deleted', () => {
  const base = running();
  const { cluster, object } = created({ spec: { numReplicasPerShard: 0 }, generation: 2 });
  const desired = { ...base, cluster, object };
  const result = plan(desired, NOW);
  expect(planned(result)).toContain('remove-member shop-0001-002');
  expect(result.actions.find(({ type }) => type === 'remove-member')).toMatchObject({
    marks: ['PersistentVolumeClaim/shop-0001-002-1'],
  });
  expect(memberListOf(desired, result.context?.spec ?? never()).map(({ name }) => name)).toEqual([
    'shop-0001-001',
    'shop-0001-002',
    'shop-0001-l01',
    'shop-0001-l02',
  ]);
});

test('suspending a cluster also stops its leaving members', () => {
  const spec = { numReplicasPerShard: 0, suspend: true };
  const { cluster, object } = created({ spec, generation: 2 });
  const result = plan({ ...serving(), cluster, object }, NOW);
  expect(planned(result)).toContain('apply StatefulSet shop-0001-002');
  expect(planned(result).some((line) => line.startsWith('remove'))).toBe(false);
});

function never(): never {
  throw new Error('the spec cannot be read');
}
