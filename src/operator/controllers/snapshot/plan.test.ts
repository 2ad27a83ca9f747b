/** Tests the plan for a Snapshot at each stage and after each kind of failure. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { parseManifest } from '#api/schema/parse.ts';
import type { SnapshotStatus } from '#api/snapshot.ts';
import { SEED } from '#base/testing/seeds.ts';
import type { Manifest } from '#protocol/backup/manifest.ts';
import type { BackupJobState } from '#control/snapshot/job-state.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import { planSnapshot } from '#control/snapshot/plan.ts';
import type { SnapshotPlan } from '#control/snapshot/plan.ts';
import type { ObservedSnapshot } from '#control/snapshot/step.ts';

const NOW = '2026-01-01T03:00:00.000Z';
const LATER = '2026-01-01T03:10:00.000Z';
const CLAIM = { volumeClaim: { name: 'backups', path: 'nightly' } };
const FINALIZER = 'holdfast.dev/object-store';
const ABSENT: BackupJobState = { state: 'absent' };

interface Input {
  readonly spec?: object;
  readonly metadata?: object;
  readonly status?: SnapshotStatus;
  readonly cluster?: object | null;
  readonly backupJob?: BackupJobState;
  readonly refusal?: string;
  readonly source?: ObservedSnapshot['source'];
}

function observed(input: Input = {}): ObservedSnapshot {
  const snapshot = parseManifest('Snapshot', {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'Snapshot',
    metadata: { name: 'monday', namespace: 'app', uid: '12345678-9abc', ...input.metadata },
    spec: { clusterName: 'shop', ...input.spec },
    ...(input.status === undefined ? {} : { status: input.status }),
  });
  const of = serving({ spec: { numShards: 2, backups: CLAIM, ...input.cluster } });
  const status = plan(of, NOW).status;
  const cluster = of.cluster.ok ? { ...of.cluster, value: { ...of.cluster.value, status } } : null;
  return {
    generation: 1,
    snapshot,
    cluster: input.cluster === null ? null : cluster,
    source: input.source ?? null,
    clusterDomain: 'cluster.local',
    backupJob: input.backupJob ?? ABSENT,
    refusal: input.refusal ?? '',
  };
}

function condition({ status }: SnapshotPlan, type: string): string {
  const found = status.conditions.find((one) => one.type === type);
  return `${found?.status} ${found?.reason}: ${found?.message}`;
}

const MANIFEST: Manifest = {
  version: 1,
  backup: 'monday-12345678',
  source: 'manual',
  cluster: {
    name: 'shop',
    namespace: 'app',
    clusterId: 'id',
    engineVersion: '7.2',
    clusterMode: true,
    durability: 'sync',
  },
  startedAt: NOW,
  completedAt: LATER,
  keyId: '',
  parts: [1, 2].map((at) => ({
    shard: `000${at}`,
    slots: at === 1 ? [[0, 8191]] : [[8192, 16383]],
    object: `shop/id/monday-12345678/line/000${at}.snapshot`,
    sizeBytes: at * 1_000_000,
    sha256: 'aa',
    index: at * 100,
    term: 4,
    shardTimeMs: Date.parse(NOW) + at * 70,
    records: at * 10,
    digest: 'dd',
    memoryBytes: 1,
  })),
  groupBytes: Array<number>(256).fill(1),
  furtherKeys: 0,
};
const OBJECT = 'shop/id/monday-12345678.json';
const MADE: BackupJobState = {
  state: 'done',
  result: { type: 'backup', object: OBJECT, manifest: MANIFEST },
};

/** The status of a Snapshot whose backup is complete. */
function complete(): SnapshotStatus {
  const begun = planSnapshot(observed(), NOW).status;
  return planSnapshot(observed({ status: begun, backupJob: MADE }), LATER).status;
}

test("the backup task contains the members' addresses and the backup location", () => {
  const { send, status, needsFinalizer } = planSnapshot(observed(), NOW);
  expect(needsFinalizer).toBe(false);
  expect(status).toMatchObject({
    phase: 'creating',
    startedAt: NOW,
    place: 'volume claim backups, folder nightly',
    backups: CLAIM,
  });
  expect(send?.task).toMatchObject({
    task: 'backup',
    backup: 'monday-12345678',
    store: { kind: 'folder', path: '/backups/nightly' },
    cluster: { name: 'shop', namespace: 'app', tlsDir: '/errand' },
  });
  const shards = send?.task.task === 'backup' ? send.task.cluster.shards : [];
  expect(shards.map(({ slots }) => slots)).toEqual([[[0, 8191]], [[8192, 16383]]]);
  expect(shards[0].members).toHaveLength(3);
  expect(shards[0].members[0]).toEqual({
    name: 'shop-0001-001',
    memberId: 'id-shop-0001-001',
    kind: 'data',
    host: 'shop-0001-001-0.shop-nodes.app.svc.cluster.local',
    adminPort: 9443,
  });
});

test.each([
  ['creating', 2, ['0001', '0002']],
  ['unavailable', 2, ['0001', '0002']],
  ['available', 2, ['0001', '0002', '0003']],
  ['creating', 1, undefined],
])(
  'with an empty shard that is %s beside %i of 2 owners, a backup reads %j',
  (state, count, names) => {
    const input = observed();
    const status = input.cluster?.ok === true ? input.cluster.value.status : undefined;
    const empty = {
      name: '0003',
      slots: [],
      state,
      bootstrapped: state !== 'creating',
      members: [],
    };
    Object.assign(status ?? {}, { shards: [...(status?.shards.slice(0, count) ?? []), empty] });
    const task = planSnapshot(input, NOW).send?.task;
    expect(task?.task === 'backup' ? task.cluster.shards.map(({ name }) => name) : task).toEqual(
      names,
    );
  },
);

test.each([
  ['no cluster', { cluster: null }, 'ClusterNotFound: MemoryCluster shop not found'],
  [
    'a suspended cluster',
    { cluster: { suspend: true } },
    'ClusterNotReady: MemoryCluster shop is susp',
  ],
  [
    'no backup location',
    { cluster: { backups: {} } },
    'NoPlace: no backup location: set spec.backups',
  ],
])('with %s the Snapshot stays pending and reports why', (_, input, expected) => {
  const waiting = planSnapshot(observed(input), NOW);
  expect(condition(waiting, 'Ready')).toContain(`False ${expected}`);
  expect(waiting).toMatchObject({ send: null, status: { phase: 'pending' } });
  expect(waiting.requeueAfterMs).toBeGreaterThan(0);
});

test("the Snapshot's backup location overrides the cluster's, and uses the cluster's ServiceAccount", () => {
  const own = observed({
    spec: { backups: { s3: { bucket: 'mine' } } },
    cluster: { serviceAccountName: 'shop-in-aws' },
  });
  const { status, send } = planSnapshot(own, NOW);
  expect(status.place).toBe('s3://mine');
  expect(send?.backups.s3?.serviceAccountName).toBe('shop-in-aws');
});

test('a running backup reports its progress and the error of a failed attempt', () => {
  const { status } = planSnapshot(observed(), NOW);
  const busy = (percentage: number | null, problem: string): SnapshotPlan =>
    planSnapshot(observed({ status, backupJob: { state: 'busy', percentage, problem } }), LATER);
  expect(busy(40, '').status).toMatchObject({ phase: 'creating', progressPercentage: 40 });
  expect(condition(busy(null, 'no bucket'), 'Ready')).toBe('False Retrying: no bucket');
  expect(busy(null, 'no bucket').events).toMatchObject([{ type: 'Warning', reason: 'Retrying' }]);
});

test('the status contains the values from the manifest', () => {
  const status = complete();
  expect(status).toMatchObject({
    phase: 'available',
    manifest: OBJECT,
    sizeBytes: 3_000_000,
    size: '2.9Mi',
    keys: 30,
    cutSpreadMs: 70,
    completedAt: LATER,
    shards: [
      { name: '0001', index: 100 },
      { name: '0002', index: 200 },
    ],
  });
  expect(status.progressPercentage).toBeUndefined();
  const after = planSnapshot(observed({ status }), LATER);
  expect(after).toMatchObject({ send: null, status, events: [], requeueAfterMs: null });
});

test("a failure is final and keeps the backup job's error message", () => {
  const { status: begun } = planSnapshot(observed(), NOW);
  const backupJob: BackupJobState = { state: 'failed', message: 'the disk is full', endedAt: NOW };
  const failed = planSnapshot(observed({ status: begun, backupJob }), NOW);
  expect(failed.status.phase).toBe('failed');
  const after = planSnapshot(observed({ status: failed.status }), LATER);
  expect(condition(after, 'Ready')).toBe('False Failed: the disk is full');
  expect(after).toMatchObject({ send: null, status: { phase: 'failed' }, requeueAfterMs: null });
});

test('a backup job whose final report is lost is run again', () => {
  const { status } = planSnapshot(observed(), NOW);
  const lost = planSnapshot(observed({ status, backupJob: { state: 'speechless' } }), NOW);
  expect(lost).toMatchObject({ dismiss: true, status: { phase: 'creating' } });
  expect(planSnapshot(observed({ status: lost.status }), NOW).send?.task.task).toBe('backup');
});

test('an API server rejection is quoted and retried', () => {
  const refused = planSnapshot(observed({ refusal: 'exceeded quota: pods' }), NOW);
  expect(condition(refused, 'Ready')).toBe('False Refused: exceeded quota: pods');
  expect(refused.status.phase).toBe('pending');
  expect(refused.requeueAfterMs).toBeGreaterThan(0);
});

test('a backup is verified once, on request', () => {
  const status = complete();
  const asked = { spec: { verify: true }, cluster: null } as const;
  const begun = planSnapshot(observed({ ...asked, status }), LATER);
  expect(begun.send?.task).toEqual({
    task: 'verify',
    store: { kind: 'folder', path: '/backups/nightly' },
    encryptionKeyFile: '',
    manifest: OBJECT,
  });
  expect(condition(begun, 'Ready')).toContain('True Complete');
  const backupJob: BackupJobState = {
    state: 'done',
    result: { type: 'verified', records: 30, sizeBytes: 3_000_000 },
  };
  const whole = planSnapshot(observed({ ...asked, status: begun.status, backupJob }), LATER);
  expect(condition(whole, 'Verified')).toContain('True Whole');
  expect(whole.status.verifiedAt).toBe(LATER);
  expect(planSnapshot(observed({ ...asked, status: whole.status }), LATER).send).toBeNull();
});

test.each([
  ['Damaged', 'False NotWhole'],
  ['Missing', 'False NotWhole'],
  ['Denied', 'Unknown Unreadable'],
  [undefined, 'Unknown Unreadable'],
])('a verification that fails with %s stays %s until it is requested again', (code, result) => {
  const backupJob: BackupJobState = {
    state: 'failed',
    message: 'block 7 is damaged',
    code,
    endedAt: NOW,
  };
  const spec = { verify: true };
  const { status } = planSnapshot(observed({ spec, status: complete(), backupJob }), LATER);
  const after = planSnapshot(observed({ spec, status }), LATER);
  expect(condition(after, 'Verified')).toBe(`${result}: block 7 is damaged`);
  expect(after.send).toBeNull();
  const off = planSnapshot(observed({ status }), LATER);
  expect(condition(off, 'Verified')).toContain('Unknown NotAsked');
  expect(planSnapshot(observed({ spec, status: off.status }), LATER).send).not.toBeNull();
});

const EXPORTED: BackupJobState = {
  state: 'done',
  result: { type: 'exported', object: 'shop/id/monday-12345678.rdb', sizeBytes: 9, leftOut: [] },
};

test('an RDB file is exported on request, after verification', () => {
  const both = { spec: { verify: true, rdb: true }, cluster: null } as const;
  const first = planSnapshot(observed({ ...both, status: complete() }), LATER);
  expect(first.send?.task.task).toBe('verify');
  expect(condition(first, 'Exported')).toContain('Unknown NotYet');
  const backupJob: BackupJobState = {
    state: 'done',
    result: { type: 'verified', records: 30, sizeBytes: 3_000_000 },
  };
  const { status } = planSnapshot(observed({ ...both, status: first.status, backupJob }), LATER);
  const writing = planSnapshot(observed({ ...both, status }), LATER);
  expect(writing.send).toMatchObject({
    task: { task: 'export', manifest: OBJECT, version: 10 },
    heldBytes: 2_000_000,
  });
  expect(condition(writing, 'Exported')).toContain('Unknown Writing');
  const done = planSnapshot(
    observed({ ...both, status: writing.status, backupJob: EXPORTED }),
    LATER,
  );
  expect(done.status.rdb).toBe('shop/id/monday-12345678.rdb');
  expect(condition(done, 'Exported')).toContain('True Written');
  expect(done.events).toMatchObject([{ type: 'Normal', reason: 'Written' }]);
  const after = planSnapshot(observed({ ...both, status: done.status }), LATER);
  expect(after).toMatchObject({ send: null, status: done.status, requeueAfterMs: null });
});

test('the status lists data that an RDB file cannot represent', () => {
  const leftOut = ['when fields of 2 hashes expire'];
  const result = { type: 'exported', object: 'a.rdb', sizeBytes: 9, leftOut } as const;
  const input: Input = {
    spec: { rdb: true },
    status: complete(),
    backupJob: { state: 'done', result },
  } as const;
  const expected =
    'True Written: the RDB file is complete; omitted: when fields of 2 hashes expire';
  expect(condition(planSnapshot(observed(input), LATER), 'Exported')).toBe(expected);
});

test('a failed export keeps its message until the export is requested again', () => {
  const backupJob: BackupJobState = { state: 'failed', message: 'the disk is full', endedAt: NOW };
  const spec = { rdb: true };
  const { status } = planSnapshot(observed({ spec, status: complete(), backupJob }), LATER);
  const after = planSnapshot(observed({ spec, status }), LATER);
  expect(condition(after, 'Exported')).toBe('False Failed: the disk is full');
  expect(after).toMatchObject({ send: null, status: { phase: 'available' } });
  const off = planSnapshot(observed({ status }), LATER);
  expect(condition(off, 'Exported')).toContain('Unknown NotAsked');
  expect(planSnapshot(observed({ spec, status: off.status }), LATER).send).not.toBeNull();
});

test('no RDB file is exported to an encrypted backup location', () => {
  const backups = { ...CLAIM, encryption: { secretName: 'key' } };
  const status = { ...complete(), backups };
  const planned = planSnapshot(observed({ spec: { rdb: true }, status }), LATER);
  expect(planned).toMatchObject({ send: null, requeueAfterMs: null });
  expect(condition(planned, 'Exported')).toContain('False Encrypted');
});

const BUCKET = { s3: { bucket: 'far-away', region: 'us-west-2', secretName: 'far-keys' } };

function copied(status: SnapshotStatus | undefined, more: Input = {}): ObservedSnapshot {
  const spec = { clusterName: '', copyOf: 'monday', backups: BUCKET };
  const { snapshot: source } = observed(status === undefined ? {} : { status });
  const metadata = { name: 'far', uid: '87654321-9abc' };
  return observed({ spec, source, metadata, cluster: null, ...more });
}

test("a copy goes from the source's backup location to another one, and inherits the cluster name", () => {
  const { send, status } = planSnapshot(copied(complete()), LATER);
  expect(send).toMatchObject({
    task: {
      task: 'copy',
      store: { kind: 's3', bucket: 'far-away', variablePrefix: 'TARGET_' },
      from: { store: { kind: 'folder', path: '/source/backups/nightly' } },
      manifest: OBJECT,
      backup: 'far-87654321',
    },
    backups: BUCKET,
    source: CLAIM,
  });
  expect(status).toMatchObject({ phase: 'creating', clusterName: 'shop', place: 's3://far-away' });
  const done = planSnapshot(copied(complete(), { status, backupJob: MADE, source: null }), LATER);
  expect(done.status).toMatchObject({ phase: 'available', clusterName: 'shop', keys: 30 });
  expect(planSnapshot(copied(undefined, { status: done.status }), LATER).send).toBeNull();
});

test.each([
  [
    'does not exist',
    copied(complete(), { source: null }),
    'SourceNotFound: Snapshot monday not found',
  ],
  ['is not complete', copied(undefined), 'SourceNotReady: Snapshot monday has no complete'],
])('a copy waits for a Snapshot that %s', (_, input, expected) => {
  const waiting = planSnapshot(input, NOW);
  expect(condition(waiting, 'Ready')).toContain(`False ${expected}`);
  expect(waiting).toMatchObject({ send: null, status: { phase: 'pending' } });
  expect(waiting.requeueAfterMs).toBeGreaterThan(0);
});

test('if two locations use different ServiceAccounts, one of them needs access keys', () => {
  const bucket = (serviceAccountName: string, secretName = '') => ({
    s3: { bucket: 'b', serviceAccountName, secretName },
  });
  const first = observed({ spec: { backups: bucket('here') } });
  const begun = planSnapshot(first, NOW).status;
  const status = planSnapshot(
    { ...first, ...observed({ status: begun, backupJob: MADE }) },
    NOW,
  ).status;
  const to = (backups: object) =>
    planSnapshot(copied(status, { spec: { clusterName: '', copyOf: 'monday', backups } }), NOW);
  expect(condition(to(bucket('there')), 'Ready')).toContain('False TwoIdentities');
  expect(to(bucket('here')).send).not.toBeNull();
  expect(to(bucket('there', 'keys')).send).not.toBeNull();
});

const DELETE = { spec: { deletionPolicy: 'Delete' }, cluster: null } as const;
const GOING = { deletionTimestamp: LATER, finalizers: ['other', FINALIZER] };

test('deletionPolicy Delete keeps the Snapshot until its backup is deleted', () => {
  const status = complete();
  expect(planSnapshot(observed({ ...DELETE, status }), LATER).needsFinalizer).toBe(true);
  const going = { ...DELETE, status, metadata: GOING };
  const removing = planSnapshot(observed(going), LATER);
  expect(removing).toMatchObject({ needsFinalizer: true, status: { phase: 'deleting' } });
  expect(removing.send?.task).toMatchObject({ task: 'remove', manifest: OBJECT });
  const backupJob: BackupJobState = { state: 'done', result: { type: 'removed' } };
  expect(planSnapshot(observed({ ...going, backupJob }), LATER).needsFinalizer).toBe(false);
});

test('a failed backup deletion is retried, or skipped if the policy changes to Retain', () => {
  const status = complete();
  const going = { ...DELETE, status, metadata: GOING };
  const backupJob: BackupJobState = { state: 'failed', message: 'denied', endedAt: NOW };
  const failed = planSnapshot(observed({ ...going, backupJob }), NOW);
  expect(failed).toMatchObject({ needsFinalizer: true, dismiss: false });
  expect(condition(failed, 'Ready')).toBe('False RemovalFailed: denied');
  expect(planSnapshot(observed({ ...going, backupJob }), LATER).dismiss).toBe(true);
  const kept = observed({ ...going, spec: { deletionPolicy: 'Retain' }, backupJob });
  expect(planSnapshot(kept, NOW)).toMatchObject({ needsFinalizer: false, send: null });
});

test('deleting a namespace keeps the backups and is not blocked', () => {
  const refusal = 'unable to create new content in namespace app because it is being terminated';
  const going = observed({ ...DELETE, status: complete(), metadata: GOING, refusal });
  expect(planSnapshot(going, LATER).needsFinalizer).toBe(false);
});

test('an incomplete Snapshot is deleted immediately', () => {
  const { status } = planSnapshot(observed(DELETE), NOW);
  const going = observed({ ...DELETE, status, metadata: GOING });
  expect(planSnapshot(going, NOW)).toMatchObject({ needsFinalizer: false, send: null });
});

test('an invalid spec is reported in Accepted', () => {
  const broken = observed({ spec: { clusterName: 5 } });
  expect(condition(planSnapshot(broken, NOW), 'Accepted')).toContain('False Invalid');
});

test.for([
  ['a fingerprint', { keyId: 'a', keyFingerprint: 'a:11' }, ['a:11', 'renamed:11']],
  ['only an ID', { keyId: 'a' }, ['a:11', 'renamed:11']],
] as const)(
  `a Snapshot that recorded %s is ready exactly while the Secret has its key (SEED=${SEED})`,
  ([, recorded, sufficient]) => {
    const random = new Prng(SEED);
    const result = {
      type: 'backup',
      object: OBJECT,
      manifest: { ...MANIFEST, ...recorded },
    } as const;
    const backups = { ...CLAIM, encryption: { secretName: 'keys' } };
    const begun = { ...planSnapshot(observed(), NOW).status, backups };
    let { status } = planSnapshot(
      observed({ status: begun, backupJob: { state: 'done', result } }),
      LATER,
    );
    let [keys, before] = [['a:11'], 'Complete'];
    for (let step = 0; step < 100; step++) {
      const planned = planSnapshot({ ...observed({ status }), keys }, LATER);
      const reason = sufficient.some((key) => keys.includes(key)) ? 'Complete' : 'KeyMissing';
      expect(condition(planned, 'Ready')).toContain(reason);
      expect(planned.events.map((event) => event.reason)).toEqual(
        reason === before ? [] : [reason],
      );
      expect(planned.requeueAfterMs).not.toBeNull();
      [status, before] = [planned.status, reason];
      keys = ['a:11', 'a:22', 'renamed:11', 'b:33'].filter(() => random.chance(0.3));
    }
  },
);

test('a backup is ready only on its own claim, or on a new one after a verification', () => {
  const result = { type: 'backup', object: OBJECT, manifest: MANIFEST } as const;
  const begun = planSnapshot(observed(), NOW).status;
  const done = planSnapshot(observed({ status: begun, backupJob: { state: 'done', result } }), NOW);
  const first = { name: 'backups', uid: 'first', creationTimestamp: NOW };
  const { status } = planSnapshot({ ...observed({ status: done.status }), claim: first }, NOW);
  const ready = (claim: typeof first | null, more = {}) =>
    condition(
      planSnapshot({ ...observed({ status: { ...status, ...more } }), claim }, LATER),
      'Ready',
    );
  const [second, deleted] = [
    { ...first, uid: 'second' },
    { ...first, deletionTimestamp: NOW },
  ];
  expect(ready(first)).toContain('Complete');
  for (const claim of [null, deleted, second]) expect(ready(claim)).toContain('VolumeMissing');
  expect(ready(second, { verifiedAt: LATER })).toContain('Complete');
});

test('a Snapshot that recorded several keys needs all of them until it is verified, and one that recorded none is not checked', () => {
  const result = { type: 'backup', object: OBJECT, manifest: MANIFEST } as const;
  const backupJob = { state: 'done', result } as const;
  const backups = { ...CLAIM, encryption: { secretName: 'keys' } };
  const begun = { ...planSnapshot(observed(), NOW).status, backups };
  let { status } = planSnapshot(observed({ status: begun, backupJob }), LATER);
  const readyWith = (keys: string[], more = {}) => {
    const planned = planSnapshot({ ...observed({ status, ...more }), keys }, LATER);
    status = planned.status;
    return condition(planned, 'Ready');
  };
  expect(readyWith([])).toContain('KeyMissing');
  expect(readyWith(['c:33'])).toContain('Complete');
  status = { ...status, encryptionKey: 'a:11 b:22' };
  expect(readyWith(['a:11', 'b:22'])).toContain('Complete');
  expect(status.verifiedAt).toBeUndefined();
  expect(readyWith(['a:11'])).toContain('lacks the key b that may have encrypted');
  expect(readyWith(['b:22'])).toContain('lacks the key a that may have encrypted');
  const spec = { clusterName: 'shop', verify: true };
  expect(readyWith(['b:22'], { spec, backupJob })).toContain('Complete');
  expect(readyWith(['b:22'])).toContain('Complete');
  expect(readyWith(['a:11'])).toContain('lacks the key b that encrypted');
});
