/**
 * Tests a cluster that is deleted and recreated with the same name: it can adopt the old data by cluster ID and never
 * overwrites it.
 */
import { expect, test } from 'vitest';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  CLUSTER_ID,
  created,
  summarizeActions,
  plannedChanges,
  NOW,
  openSettings,
  serving,
  withApplied,
  withChangedClaims,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const OTHER_ID = '5f0c0000-0000-4000-8000-000000000002';
const adopting = { storage: { adoptClusterId: CLUSTER_ID } };

function condition(observed: Observed, type: string) {
  return plan(observed, NOW).status.conditions.find((candidate) => candidate.type === type);
}

/** Returns a recreated cluster. Only the claims of `before` remain. */
function madeAgain(spec: object, before = serving()): Observed {
  const claims = [...before.live].filter(([, { kind }]) => kind === 'PersistentVolumeClaim');
  return { ...created({ spec }), live: new Map(claims) };
}

/**
 * Returns members that run on the adopted volumes of `before` and have a leader, but no bootstrap record ConfigMap yet.
 */
function running(before = serving({}, 7)): Observed {
  const again = madeAgain(adopting, before);
  const { certificates, members } = before;
  const issued = { ...again, certificates, settings: openSettings(1) };
  return { ...withApplied(issued, plan(issued, NOW).actions), members };
}

test('claims of a deleted cluster block a new one, and the message names both fixes', () => {
  const result = condition(madeAgain({}), 'Stalled');
  expect(result).toMatchObject({
    reason: 'ForeignVolume',
    message:
      'the claims shop-0001-001-1, shop-0001-002-1, shop-0001-l01-1 hold the data of the cluster ' +
      `${CLUSTER_ID}: set storage.adoptClusterId to ${CLUSTER_ID} to adopt it, or delete the claims ` +
      'to start empty',
  });
  const actions = summarizeActions(plan(madeAgain({ storage: { size: '1Mi' } }), NOW));
  expect(actions.filter((line) => /make-ca|Claim|StatefulSet/.test(line))).toEqual([]);
});

test('any one claim blocks a new cluster until it is adopted, even if the new spec lacks its member', () => {
  const claims = [...madeAgain({}, serving({ spec: { numReplicasPerShard: 2 } })).live];
  expect(claims).toHaveLength(3);
  for (const numReplicasPerShard of [0, 1, 2]) {
    for (const claim of claims) {
      const only = (spec: object) => ({
        ...madeAgain({ numReplicasPerShard, ...spec }),
        live: new Map([claim]),
      });
      expect(condition(only({}), 'Stalled')?.message).toContain(`adoptClusterId to ${CLUSTER_ID}`);
      expect(summarizeActions(plan(only({}), NOW)).join()).not.toContain('make-ca');
      const makeCa = { type: 'make-ca', ca: 'peer', clusterId: CLUSTER_ID };
      expect(plan(only(adopting), NOW).actions).toContainEqual(makeCa);
    }
  }
});

test("an adopting cluster gets a peer CA with the claims' cluster ID, even if it has a CA with another ID", () => {
  const again = madeAgain(adopting);
  const makeCa = { type: 'make-ca', ca: 'peer', clusterId: CLUSTER_ID };
  expect(plan(again, NOW).actions).toContainEqual(makeCa);
  const { certificates } = serving();
  const before = { ...again, certificates: { ...certificates, peerCa: { clusterId: OTHER_ID } } };
  expect(plan(before, NOW).actions).toContainEqual(makeCa);
  expect(plannedChanges(plan(before, NOW)).filter((line) => line.includes('StatefulSet'))).toEqual(
    [],
  );
  expect(plannedChanges(plan({ ...again, certificates }, NOW))).toContain(
    'apply StatefulSet shop-0001-001',
  );
});

test('the client CA is owned by the claims and is adopted with them', () => {
  const base = serving();
  const withUids = withChangedClaims(base, (claim) => {
    const { metadata } = claim;
    return { ...claim, metadata: { ...metadata, uid: `uid-${metadata.name}` } };
  });
  expect(plannedChanges(plan(withUids, NOW))).toEqual(['keep-ca shop-0001-001-1 shop-0001-002-1']);
  const keptBy = ['uid-shop-0001-001-1', 'uid-shop-0001-002-1'];
  const certificates = { ...base.certificates, clientCa: { keptBy } };
  expect(plannedChanges(plan({ ...withUids, certificates }, NOW))).toEqual([]);
  const short = withSpec({ ...withUids, certificates }, { storage: { reclaimPolicy: 'Delete' } });
  expect(plannedChanges(plan(short, NOW))).toEqual(['keep-ca ']);
  const makeCa = { type: 'make-ca', ca: 'client', clusterId: CLUSTER_ID };
  expect(plan(madeAgain(adopting), NOW).actions).toContainEqual(makeCa);
});

test('the bootstrap record is restored from the disks, even after members were replaced', () => {
  const before = serving({}, 7);
  const record = before.records.get('0001');
  const replaced = withMember(before, changed(before, 'shop-0001-002', { memberId: 'new' }));
  const create = plan(running(replaced), NOW).actions.find(({ type }) => type === 'create');
  expect(create).toMatchObject({ manifest: { data: { 'record.json': JSON.stringify(record) } } });
});

test('the users of the new cluster replace those stored on the volumes', () => {
  const observed = running(serving({}, 7));
  expect(plannedChanges(plan(observed, NOW))).toContain('store-settings 8');
  const stored = { ...observed, settings: openSettings(8) };
  const isSettings = (line: string): boolean => line.includes('-settings');
  expect(plannedChanges(plan(stored, NOW)).filter(isSettings)).toEqual([]);
  const recorded = { ...stored, records: serving().records };
  expect(plannedChanges(plan(recorded, NOW)).filter(isSettings)).toEqual([
    'put-settings shop-0001-001',
  ]);
});

test('a member whose volume was lost joins the adopted shard as a new member', () => {
  const observed = running();
  const empty: Partial<MemberStatus> = {
    memberId: 'new',
    formed: false,
    record: null,
    role: 'unformed',
    voters: [],
  };
  const lost = withMember(observed, changed(observed, 'shop-0001-002', empty));
  expect(plannedChanges(plan(lost, NOW))).toContain('create ConfigMap shop-0001-identity');
  const adopted = { ...lost, records: serving().records };
  expect(plannedChanges(plan(adopted, NOW))).toContain('join shop-0001-002');
});

const leaderless = { leader: '', lease: false, role: 'replica' } as const;
const empty = { ...leaderless, memberId: 'new', formed: false, record: null, voters: [] };

test.each<[string, Readonly<Record<string, Partial<MemberStatus>>>, string]>([
  [
    'only empty volumes',
    { '001': empty, '002': empty, l01: empty },
    `no volume of shard 0001 holds data of the cluster ${CLUSTER_ID}`,
  ],
  [
    'volumes of different shards',
    {
      '002': {
        record: { clusterId: CLUSTER_ID, shard: '0002', createdAt: NOW, voters: [], slots: [] },
      },
    },
    'the volumes of shop-0001-001 and shop-0001-002 belong to different shards',
  ],
])('%s: no shard is formed, and the reason is reported', (_, statuses, message) => {
  let observed = running();
  for (const [suffix, status] of Object.entries(statuses)) {
    observed = withMember(observed, changed(observed, `shop-0001-${suffix}`, status));
  }
  expect(plannedChanges(plan(observed, NOW)).filter((line) => line.startsWith('create'))).toEqual(
    [],
  );
  expect(condition(observed, 'Stalled')?.message).toContain(message);
});

test('an adopted shard without a majority gets its record, so that it can be recovered', () => {
  let observed = running();
  for (const [suffix, status] of Object.entries({ '001': leaderless, '002': empty, l01: empty })) {
    observed = withMember(observed, changed(observed, `shop-0001-${suffix}`, status));
  }
  expect(plannedChanges(plan(observed, NOW))).toContain('create ConfigMap shop-0001-identity');
  expect(condition({ ...observed, records: serving().records }, 'Stalled')?.reason).toBe(
    'MajorityLost',
  );
});

test('no settings are stored until a primary reports the revision on the volumes', () => {
  const observed = { ...running(), settings: null };
  const noted = withApplied(observed, plan(observed, NOW).actions);
  const headless = withMember(noted, changed(noted, 'shop-0001-001', leaderless));
  expect(plannedChanges(plan(headless, NOW)).join()).not.toContain('store-settings');
  expect(plannedChanges(plan(noted, NOW))).toContain('store-settings 8');
});

test.each([{ numShards: 2 }, { numReplicasPerShard: 0 }])(
  'an adoption with %o starts all members on their claims, and removes none',
  (shape) => {
    const before = withApplied(serving(), plan(serving(), NOW).actions);
    const again = {
      ...madeAgain({ ...adopting, ...shape }, before),
      certificates: before.certificates,
    };
    const changes = plannedChanges(plan(again, NOW));
    for (const name of before.members.keys())
      expect(changes).toContain(`apply StatefulSet ${name}`);
    expect(changes.filter((line) => /remove|retire|0002/.test(line))).toEqual([]);
  },
);

test.each<[string, Observed, string]>([
  [
    'the id of another cluster',
    madeAgain({ storage: { adoptClusterId: OTHER_ID } }),
    `the existing claims belong to cluster ${CLUSTER_ID}`,
  ],
  ['no claims', created({ spec: adopting }), 'remove the field to create an empty cluster'],
])('%s: nothing is created, and the message names the mismatch', (_, observed, message) => {
  expect(plan(observed, NOW).actions).toEqual([]);
  expect(condition(observed, 'Accepted')).toMatchObject({
    reason: 'AdoptionRefused',
    message: expect.stringContaining(message) as string,
  });
});

function withSpec(observed: Observed, spec: object): Observed {
  return { ...observed, cluster: created({ spec }).cluster };
}

test("adoptClusterId can stay in the manifest, and another cluster's ID changes nothing", () => {
  const same = withSpec(serving(), adopting);
  expect(plannedChanges(plan(same, NOW))).toEqual([]);
  expect(condition(same, 'Accepted')?.reason).toBe('Accepted');
  const other = withSpec(serving(), { storage: { adoptClusterId: OTHER_ID } });
  expect(plannedChanges(plan(other, NOW))).toEqual([]);
  expect(condition(other, 'Accepted')?.reason).toBe('AdoptionRefused');
});

test("a running shard's lost bootstrap record is restored", () => {
  const lost = { ...serving(), records: new Map() };
  expect(condition(lost, 'Stalled')).toBeUndefined();
  expect(plannedChanges(plan(lost, NOW))).toContain('create ConfigMap shop-0001-identity');
});

test('a newer claim of another cluster does not replace the claim with the data', () => {
  const observed = serving();
  const live = new Map(observed.live);
  withChangedClaims(observed, (claim) => {
    const name = claim.metadata.name.replace(/1$/, '2');
    const annotations = { 'holdfast.dev/cluster-id': OTHER_ID };
    live.set(`${claim.kind}/${name}`, {
      ...claim,
      metadata: { ...claim.metadata, name, annotations },
    });
    return claim;
  });
  expect(plannedChanges(plan({ ...observed, live }, NOW))).toEqual([]);
});
