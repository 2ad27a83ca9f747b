import { expect, test } from 'vitest';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { phaseOf } from './actions.ts';
import { plan } from './plan.ts';
import {
  changed,
  CLUSTER_ID,
  created,
  summarizeActions,
  plannedChanges,
  NOW,
  openSettings,
  running,
  serving,
  withApplied,
  withMember,
  withPlaceholders,
} from './testing/observations.ts';

function condition(status: MemoryClusterStatus, type: string) {
  return status.conditions.find((candidate) => candidate.type === type);
}

test('a new cluster gets its CAs and settings first, and no claim or pod before it has an ID', () => {
  const result = plan(created(), NOW);
  expect(summarizeActions(result)).toEqual([
    'make-ca peer',
    'make-ca client',
    'store-settings 1',
    'apply NetworkPolicy shop',
    'apply Service shop',
    'apply Service shop-nodes',
    'apply Service shop-primary',
    'apply ServiceAccount shop',
    'apply PodDisruptionBudget shop-0001',
  ]);
  expect(result.status).toMatchObject({ phase: 'creating', ready: '0/1' });
  expect(condition(result.status, 'Ready')?.reason).toBe('Creating');
  expect(condition(result.status, 'Reconciling')?.reason).toBe('Creating');
  expect(result.status.effective).toMatchObject({ image: 'holdfast:1', zoneSpread: 'Required' });
});

test('the bootstrap record is created when every member responds, before any member is bootstrapped', () => {
  expect(
    plannedChanges(plan(running(), NOW)).filter((line) => !line.startsWith('put-peers')),
  ).toEqual(['create ConfigMap shop-0001-identity']);
});

test('a member that does not respond delays the bootstrap record', () => {
  const base = running();
  const observedMember = changed(base, 'shop-0001-l01', {});
  const result = plan(withMember(base, { ...observedMember, status: null }), NOW);
  expect(plannedChanges(result).some((line) => line.startsWith('create'))).toBe(false);
  expect(condition(result.status, 'SlotsAssigned')?.reason).toBe('Bootstrapping');
  expect(condition(result.status, 'MembersReachable')?.message).toContain('shop-0001-l01');
});

test('a disk that ever belonged to a shard blocks the bootstrap record, with ForeignVolume, Stalled and an Event', () => {
  const base = running();
  const disk = { everFormed: true, healthy: true, freeBytes: 1, totalBytes: 1 };
  const result = plan(withMember(base, changed(base, 'shop-0001-002', { disk })), NOW);
  expect(plannedChanges(result).some((line) => line.startsWith('create'))).toBe(false);
  expect(condition(result.status, 'SlotsAssigned')?.reason).toBe('ForeignVolume');
  expect(condition(result.status, 'Stalled')).toMatchObject({
    status: 'True',
    reason: 'ForeignVolume',
  });
  expect(result.events.map(({ reason }) => reason)).toContain('ForeignVolume');
});

test.each(
  [true, false].flatMap((hasStatus) => [true, false].map((responds) => ({ hasStatus, responds }))),
)(
  "a lost peer CA does not make the cluster's own volumes foreign: %o",
  ({ hasStatus, responds }) => {
    let observed = serving();
    observed = {
      ...observed,
      previous: hasStatus ? plan(observed, NOW).status : created().previous,
      certificates: { ...observed.certificates, peerCa: null },
    };
    for (const member of responds ? [] : observed.members.values())
      observed = withMember(observed, { ...member, status: null });
    const result = plan(observed, NOW);
    expect(result.actions).toContainEqual({ type: 'make-ca', ca: 'peer', clusterId: CLUSTER_ID });
    expect(condition(result.status, 'Stalled')?.status).not.toBe('True');
    const reasons = [...result.status.conditions, ...result.events].map(({ reason }) => reason);
    expect(reasons).not.toContain('ForeignVolume');
    expect(reasons).not.toContain('IdentityConflict');
  },
);

test('the bootstrap record is sent to the members that it names, even after a crash midway', () => {
  const whole = serving();
  const base = running();
  const half = withMember({ ...base, records: whole.records }, changed(whole, 'shop-0001-002', {}));
  const planned = plannedChanges(plan(half, NOW)).filter((line) => line.startsWith('bootstrap'));
  expect(planned).toEqual(['bootstrap shop-0001-001', 'bootstrap shop-0001-l01']);
});

test('an empty disk that the record does not name is not bootstrapped', () => {
  const base = serving();
  const status = { memberId: 'new', formed: false, role: 'unformed', ready: false } as const;
  const result = plan(withMember(base, changed(base, 'shop-0001-002', status)), NOW);
  expect(plannedChanges(result).some((line) => line.startsWith('bootstrap'))).toBe(false);
  expect(condition(result.status, 'QuorumHealthy')).toMatchObject({
    status: 'True',
    reason: 'VoterMissing',
  });
  expect(result.status.shards[0].state).toBe('degraded');
});

test('a stable cluster plans no changes and returns the same status twice', () => {
  const observed = serving();
  const first = plan(observed, NOW);
  expect(plannedChanges(first)).toEqual([]);
  const again = plan({ ...observed, previous: first.status }, '2027-01-01T00:00:00.000Z');
  expect(again.status).toEqual(first.status);
  expect(again.events).toEqual([]);
  expect(first.requeueAfterMs).toBeGreaterThanOrEqual(2000);
});

test('status of a stable cluster', () => {
  const { status } = plan(serving(), NOW);
  expect(status).toMatchObject({
    phase: 'available',
    ready: '1/1',
    availabilityMode: 'MultiAZ',
    endpoint: { address: 'shop.app.svc.cluster.local', port: 6379 },
    connectionSecretName: 'shop-connection',
    primaryEndpoint: { address: 'shop-primary.app.svc.cluster.local', port: 6379 },
    reachableFrom: expect.stringMatching('^namespace app, if '),
    acl: { name: 'open-access', appliedRevision: 1, desiredRevision: 1 },
    shards: [
      {
        name: '0001',
        slots: ['0-16383'],
        state: 'available',
        primary: 'shop-0001-001',
        term: 4,
        bootstrapped: true,
      },
    ],
  });
  expect(status.conditions.map(({ type, status }) => `${type}=${status}`)).toEqual([
    'Accepted=True',
    'Ready=True',
    'QuorumHealthy=True',
    'SlotsAssigned=True',
    'ZoneSpread=True',
    'StorageFits=True',
    'Restartable=True',
    'ACLSynced=True',
    'TLSReady=True',
    'MembersReachable=True',
    'BackupHealthy=Unknown',
    'Paused=False',
  ]);
});

test('an expired user-supplied certificate is reported in TLSReady', () => {
  const base = serving({ spec: { tls: { secretName: 'ours' } } });
  const tlsReady = (notAfter: string) => {
    const shown = { namesMembers: true, notAfter };
    const certificates = { ...base.certificates, shown, given: { problem: null, ca: 'CA' } };
    return condition(plan({ ...base, certificates }, NOW).status, 'TLSReady');
  };
  expect(tlsReady('2026-01-01T00:00:01.000Z')).toMatchObject({ status: 'True', reason: 'Issued' });
  expect(tlsReady('2025-12-31T23:59:59.000Z')).toMatchObject({
    status: 'False',
    reason: 'Expired',
    message: 'the certificate in Secret ours expired at 2025-12-31T23:59:59.000Z; renew it',
  });
});

test('new users are stored before they are sent to the primary', () => {
  const base = serving();
  const setting = {
    name: 'app-user',
    on: true,
    passwordSha256: ['aa'],
    noPassword: false,
    accessString: 'on ~* +@all',
  };
  const acl = {
    state: 'found',
    name: 'my-acl',
    users: [{ name: 'app-user', uid: 'u1', setting }],
  } as const;
  const first = plan({ ...base, acl }, NOW);
  expect(plannedChanges(first)).toEqual(['store-settings 2']);
  const [store] = first.actions.filter((action) => action.type === 'store-settings');
  const stored = { ...base, acl, settings: store.settings };
  const second = plan(stored, NOW);
  expect(plannedChanges(second)).toEqual(['put-settings shop-0001-001']);
  expect(condition(second.status, 'ACLSynced')?.reason).toBe('Applying');
  expect(store.settings.users.map(({ name, on }) => [name, on])).toEqual([
    ['app-user', true],
    ['default', false],
  ]);
});

test('a missing ACL keeps the users applied last and never falls back to open access', () => {
  const base = serving();
  const off = { ...openSettings(1).users[0], on: false, uid: 'u1' };
  const kept = { ...openSettings(1), users: [off] };
  const users = [{ name: 'default', uid: 'u1', setting: off }];
  const acl = { state: 'missing', name: 'gone', users } as const;
  const result = plan({ ...base, acl, settings: kept }, NOW);
  expect(plannedChanges(result)).toEqual([]);
  expect(condition(result.status, 'ACLSynced')).toMatchObject({
    status: 'False',
    reason: 'ACLNotFound',
  });
  const fresh = plan({ ...created(), acl }, NOW);
  const [store] = fresh.actions.filter((action) => action.type === 'store-settings');
  expect(store.settings.users).toMatchObject([{ name: 'default', on: false, noPassword: false }]);
});

test('a user that a member rejects is reported with the unknown rule', () => {
  const base = serving();
  const [[name, member]] = [...base.members];
  const message = "user app: Error in access string modifier '-newer': Unknown command";
  const refusedUsers = [{ name: 'app', message }];
  const status = member.status === null ? null : { ...member.status, refusedUsers };
  const members = new Map(base.members).set(name, { ...member, status });
  expect(condition(plan({ ...base, members }, NOW).status, 'ACLSynced')).toMatchObject({
    status: 'False',
    reason: 'UserRefused',
    message: `${name} rejected ${message}`,
  });
});

test('after the settings Secret is lost, the revision continues above the one that members report', () => {
  const result = plan({ ...serving({}, 7), settings: null }, NOW);
  expect(plannedChanges(result)).toContain('store-settings 8');
});

test("a new primary updates the pods' role labels and lastFailover, and records an Event", () => {
  const base = serving();
  const old = changed(base, 'shop-0001-001', {});
  const lost = withMember(base, {
    ...old,
    status: null,
    pod: old.pod && { ...old.pod, ready: false },
  });
  const status = { role: 'primary', lease: true, term: 5 } as const;
  const result = plan(withMember(lost, changed(base, 'shop-0001-002', status)), NOW);
  expect(plannedChanges(result)).toEqual([
    'label-pod shop-0001-002-0 primary',
    'label-pod shop-0001-001-0 replica',
  ]);
  // The actions of one phase run concurrently, which could leave the primary Service without an endpoint.
  expect(new Set(result.actions.filter(({ type }) => type === 'label-pod').map(phaseOf)).size).toBe(
    2,
  );
  expect(result.status.lastFailover).toMatchObject({ shard: '0001', cause: 'PrimaryLost' });
  expect(result.status.shards[0]).toMatchObject({
    primary: 'shop-0001-002',
    term: 5,
    state: 'degraded',
  });
  expect(result.events.map(({ reason }) => reason)).toContain('PrimaryChanged');
});

test('a lost majority sets Ready to False and Stalled to True, and restarts nothing', () => {
  const alone = changed(serving(), 'shop-0001-002', { leader: '', quorum: false });
  let lost = withMember(serving(), alone);
  for (const name of ['shop-0001-001', 'shop-0001-l01']) {
    lost = withMember(lost, { ...changed(lost, name, {}), status: null });
  }
  const result = plan(lost, NOW);
  expect(condition(result.status, 'Ready')).toMatchObject({
    status: 'False',
    reason: 'ShardUnavailable',
  });
  expect(result.status.phase).toBe('unavailable');
  expect(condition(result.status, 'QuorumHealthy')?.reason).toBe('MajorityLost');
  expect(condition(result.status, 'Stalled')?.reason).toBe('MajorityLost');
  expect(plannedChanges(result)).toEqual([]);
  const again = plan({ ...lost, previous: result.status }, NOW);
  expect(again.status).toEqual(result.status);
});

test('more memory restarts replicas first, then the primary after a switchover, and never the log member', () => {
  const spec = { resources: { limits: { memory: '1Gi' } } };
  const base = serving();
  const asked = withPlaceholders({ ...base, ...pick(serving({ spec, generation: 2 })) });
  const first = plan(asked, NOW);
  expect(plannedChanges(first)).toEqual([
    'apply StatefulSet shop-0001-002',
    'restart-pod shop-0001-002-0',
  ]);
  expect(first.status.pendingUpdates?.members).toEqual(['shop-0001-001', 'shop-0001-002']);
  expect(first.status.phase).toBe('updating');
  const applied = withPlaceholders(withApplied(asked, first.actions));
  const set = applied.live.get('StatefulSet/shop-0001-002');
  const specHash = hashOf(set);
  const observedMember = changed(applied, 'shop-0001-002', {});
  const away = withMember(applied, { ...observedMember, pod: null, status: null });
  expect(plannedChanges(plan(away, NOW))).toEqual([]);
  const back = withMember(applied, {
    ...observedMember,
    pod: observedMember.pod && { ...observedMember.pod, specHash },
  });
  expect(plannedChanges(plan(back, NOW))).toEqual(['switchover shop-0001-001']);
  const just = {
    ...observedMember,
    pod: observedMember.pod && { ...observedMember.pod, specHash, readySince: NOW },
  };
  const early = plan(withMember(applied, just), NOW);
  expect(plannedChanges(early)).toEqual([]);
  expect(early.status.pendingUpdates?.waitingFor).toBe('NamesKnown');
});

test('a switchover does not wait for DNS if the target advertises its Service', () => {
  const spec = { resources: { limits: { memory: '1Gi' } } };
  const base = serving();
  const asked = withPlaceholders({ ...base, ...pick(serving({ spec, generation: 2 })) });
  const applied = withPlaceholders(withApplied(asked, plan(asked, NOW).actions));
  const specHash = hashOf(applied.live.get('StatefulSet/shop-0001-002'));
  const after = (clientHost: string): readonly string[] => {
    const { pod, ...observedMember } = changed(applied, 'shop-0001-002', { clientHost });
    const readySince = new Date(Date.parse(NOW) - 5000).toISOString();
    const back = { ...observedMember, pod: pod && { ...pod, specHash, readySince } };
    return plannedChanges(plan(withMember(applied, back), NOW)).filter((line) =>
      line.startsWith('switchover'),
    );
  };
  expect(after('shop-0001-002-0.shop-nodes.app.svc.cluster.local')).toEqual([]);
  expect(after('shop-0001-002.app.svc.cluster.local')).toEqual(['switchover shop-0001-001']);
});

function pick(observed: ReturnType<typeof serving>) {
  const { cluster, object } = observed;
  return { cluster, object };
}

function hashOf(set: unknown): string {
  const { spec } = set as {
    spec: { template: { metadata: { annotations: Record<string, string> } } };
  };
  return spec.template.metadata.annotations['holdfast.dev/spec-hash'];
}

test('a healthy member is not restarted while another is not healthy', () => {
  const base = serving();
  const spec = { resources: { limits: { memory: '1Gi' } } };
  const asked = withPlaceholders({ ...base, ...pick(serving({ spec })) });
  const observedMember = changed(asked, 'shop-0001-l01', { ready: false });
  const result = plan(withMember(asked, observedMember), NOW);
  expect(plannedChanges(result)).toEqual([]);
  expect(result.status.pendingUpdates?.waitingFor).toBe('MembersHealthy');
});

test('an unhealthy member with an old template is replaced at once', () => {
  const base = serving();
  const spec = { resources: { limits: { memory: '1Gi' } } };
  const asked = withPlaceholders({ ...base, ...pick(serving({ spec })) });
  const observedMember = changed(asked, 'shop-0001-001', { ready: false });
  const result = plan(withMember(asked, observedMember), NOW);
  expect(plannedChanges(result)).toEqual([
    'apply StatefulSet shop-0001-001',
    'restart-pod shop-0001-001-0 force',
  ]);
});

test.each([
  ['engineVersion', { engineVersion: '6.2' }, 'DowngradeRefused'],
  ['snapshotWindow', { snapshotWindow: '03:00-03:30' }, 'WindowTooShort'],
  ['nodeType', { nodeType: 'db.x9.huge' }, 'NodeTypeUnknown'],
  ['limits.memory', { resources: { limits: { memory: '64Mi' } } }, 'MemoryTooSmall'],
])(
  'a rejected %s keeps its previous value, is reported, and does not block repairs',
  (field, spec, reason) => {
    const base = serving();
    const { cluster, object } = created({ spec, generation: 2 });
    const live = new Map(base.live);
    live.delete('StatefulSet/shop-0001-002');
    const result = plan({ ...base, cluster, object, live }, NOW);
    const accepted = condition(result.status, 'Accepted');
    expect(accepted).toMatchObject({ status: 'False', reason, observedGeneration: 2 });
    expect(accepted?.message).toContain(field);
    expect(result.status.effective?.numShards).toBe(1);
    expect(plannedChanges(result)).toContain('apply StatefulSet shop-0001-002');
  },
);

test('paused: the operator only observes', () => {
  const result = plan({ ...created({ spec: { paused: true } }) }, NOW);
  expect(result.actions).toEqual([]);
  expect(condition(result.status, 'Paused')?.status).toBe('True');
});

test('suspended: StatefulSets are scaled to zero, regardless of their template', () => {
  const base = serving();
  const { cluster, object } = created({ spec: { suspend: true }, generation: 2 });
  const result = plan({ ...base, cluster, object }, NOW);
  expect(plannedChanges(result)).toEqual([
    'apply StatefulSet shop-0001-001',
    'apply StatefulSet shop-0001-002',
    'apply StatefulSet shop-0001-l01',
  ]);
  expect(condition(result.status, 'Ready')?.reason).toBe('Suspended');
  expect(result.status.phase).toBe('unavailable');
});

test('the failover annotation causes one switchover for each token', () => {
  const annotations = { 'holdfast.dev/failover': '0001@42' };
  const base = serving({ annotations });
  expect(plannedChanges(plan(base, NOW))).toEqual(['switchover shop-0001-001']);
  const run = { name: 'failover', token: '42', result: 'Done', refusedWriteMs: 61, time: NOW };
  const previous = { ...plan(base, NOW).status, commands: [run] };
  expect(plannedChanges(plan({ ...base, previous }, NOW))).toEqual([]);
});

test('a spec that violates the schema is rejected, and the rest of the status is kept', () => {
  const base = serving();
  const { cluster, object } = created({ spec: { numShards: 0 }, generation: 2 });
  const result = plan({ ...base, cluster, object }, NOW);
  expect(result.actions).toEqual([]);
  expect(condition(result.status, 'Accepted')).toMatchObject({
    status: 'False',
    reason: 'Invalid',
  });
  expect(result.status.shards).toEqual(base.previous?.shards);
});

test('an object name that is already in use sets Stalled', () => {
  const taken = { reason: 'NameTaken', message: 'Service shop exists' } as const;
  const errors = [{ object: 'Service/shop', ...taken }];
  const result = plan({ ...running(), applyErrors: errors }, NOW);
  expect(condition(result.status, 'Stalled')).toMatchObject({ status: 'True', ...taken });
});
