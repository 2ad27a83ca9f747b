/**
 * Tests a cluster's automatic Snapshots: the daily schedule, retention, copies, verification and the final Snapshot.
 */
import { expect, test } from 'vitest';
import type { SnapshotSummary, Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  CLUSTER_ID,
  plannedChanges,
  reasonOf,
  running,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const SPEC = {
  backups: { volumeClaim: { name: 'backups' } },
  snapshotRetentionLimit: 3,
  snapshotWindow: '03:00-04:00',
};
const NIGHT = '2026-01-10T03:10:00.000Z';
const DAY = '2026-01-10T12:00:00.000Z';

function snapshot(createdAt: string, phase: string, more: Partial<SnapshotSummary> = {}) {
  const name = `s-${createdAt}`;
  const message = phase === 'failed' ? 'the disk is full' : '';
  const reason = phase === 'failed' ? 'Failed' : '';
  const summary = { name, uid: 'u', source: 'automated', clusterId: CLUSTER_ID, message } as const;
  const read = { verify: false, verifiedAt: '', verification: { reason: 'NotAsked', message: '' } };
  const rest = { copyOf: '', isCut: false, completedAt: '' };
  return { ...summary, ...read, ...rest, reason, phase, createdAt, ...more };
}

function at(now: string, snapshots: readonly SnapshotSummary[], spec: object = {}): Plan {
  return plan({ ...serving({ spec: { ...SPEC, ...spec } }), snapshots }, now);
}

/** Returns a running cluster with the fields `before`, which are then changed to `after`. */
function edited(before: object, after: object): Observed {
  const { object, cluster } = running({ spec: { ...SPEC, ...after } });
  return { ...serving({ spec: { ...SPEC, ...before } }), object, cluster };
}

function health({ status }: Plan): string {
  const found = status.conditions.find(({ type }) => type === 'BackupHealthy');
  return `${found?.status} ${found?.reason}`;
}

test('a cluster creates one Snapshot in its window, without an owner reference', () => {
  const planned = at(NIGHT, []);
  expect(plannedChanges(planned)).toEqual(['create Snapshot shop-auto-20260110']);
  const made = planned.actions.find(({ type }) => type === 'create');
  expect(made).toMatchObject({
    manifest: {
      metadata: { labels: { 'holdfast.dev/source': 'automated' } },
      spec: { clusterName: 'shop', deletionPolicy: 'Delete' },
    },
  });
  expect(made).not.toHaveProperty('manifest.metadata.ownerReferences');
  expect(plannedChanges(at(NIGHT, [snapshot('2026-01-10T03:00:01Z', 'creating')]))).toEqual([]);
  expect(plannedChanges(at(DAY, []))).toEqual([]);
  expect(plannedChanges(at(NIGHT, [], { snapshotRetentionLimit: 0 }))).toEqual([]);
});

test('a nightly snapshot gets another name if an earlier cluster has used its name', () => {
  const earlier = snapshot(NIGHT, 'available', { name: 'shop-auto-20260110', clusterId: 'other' });
  expect(plannedChanges(at(NIGHT, [earlier]))).toEqual(['create Snapshot shop-auto-20260110-2']);
});

test('a window that is too short is not used, and the last accepted one stays', () => {
  const short = edited({}, { snapshotWindow: '12:00-12:30' });
  expect(plannedChanges(plan(short, DAY))).toEqual([]);
  expect(plannedChanges(plan(short, NIGHT))).toEqual(['create Snapshot shop-auto-20260110']);
  expect(plan(short, DAY).status.effective?.snapshotWindow).toBe('03:00-04:00');
});

test('a failed Snapshot is retried after a delay, with three attempts per window', () => {
  const failed = (minute: number) => snapshot(`2026-01-10T03:0${minute}:00Z`, 'failed');
  expect(plannedChanges(at(NIGHT, [failed(5)]))).toEqual([]);
  expect(plannedChanges(at(NIGHT, [failed(0)]))).toEqual(['create Snapshot shop-auto-20260110-2']);
  expect(plannedChanges(at(NIGHT, [failed(0), failed(0), failed(0)]))).toEqual([]);
});

test('retention deletes old Snapshots, but not the newest good one or any that this cluster did not create automatically', () => {
  const old = ['2026-01-01', '2026-01-02', '2026-01-03'].map((day) => `${day}T03:00:00Z`);
  const good = old.map((time) => snapshot(time, 'available'));
  const others = [
    snapshot(old[0], 'available', { source: 'manual', clusterId: '' }),
    snapshot(old[0], 'available', { clusterId: 'an earlier one' }),
    snapshot(old[0], 'available', { source: 'final' }),
  ];
  const failed = snapshot('2026-01-04T03:00:00Z', 'failed');
  expect(plannedChanges(at(DAY, [...others, ...good, failed]))).toEqual([
    `delete-snapshot s-${failed.createdAt}`,
    `delete-snapshot s-${old[1]}`,
    `delete-snapshot s-${old[0]}`,
  ]);
  expect(plannedChanges(at(DAY, [snapshot('2026-01-08T03:00:00Z', 'available'), good[0]]))).toEqual(
    [`delete-snapshot s-${old[0]}`],
  );
});

test.each([
  ['with automatic Snapshots disabled', [], { snapshotRetentionLimit: 0 }, 'Unknown NotConfigured'],
  ['without a backup location', [], { backups: {} }, 'False NoPlace'],
  ['before the first', [], {}, 'Unknown NotYet'],
  ['after a good one', [snapshot('2026-01-10T03:00:00Z', 'available')], {}, 'True Succeeding'],
  ['after a bad one', [snapshot('2026-01-10T03:00:00Z', 'failed')], {}, 'False LastFailed'],
  ['after two days', [snapshot('2026-01-08T03:00:00Z', 'available')], {}, 'False Overdue'],
])('BackupHealthy %s', (_, snapshots, spec, expected) => {
  expect(health(at(DAY, snapshots, spec))).toBe(expected);
});

const FAR = { backupCopies: { s3: { bucket: 'far-away' } } };
const GOOD = snapshot('2026-01-10T03:00:00Z', 'available', { name: 'shop-auto-20260110' });

function copy(createdAt: string, phase: string, copyOf = GOOD.name): SnapshotSummary {
  return snapshot(createdAt, phase, { name: `copy-${createdAt}`, copyOf });
}

test('with backupCopies, each automatic Snapshot is copied when it is complete', () => {
  expect(plannedChanges(at(DAY, [GOOD]))).toEqual([]);
  const planned = at(DAY, [GOOD], FAR);
  expect(plannedChanges(planned)).toEqual(['create Snapshot shop-auto-20260110-copy']);
  expect(planned.actions.find(({ type }) => type === 'create')).toMatchObject({
    manifest: {
      metadata: { labels: { 'holdfast.dev/source': 'automated' } },
      spec: {
        copyOf: 'shop-auto-20260110',
        backups: { s3: { bucket: 'far-away' } },
        deletionPolicy: 'Delete',
      },
    },
  });
  const young = '2026-01-10T11:55:00Z';
  const failed = copy('2026-01-10T11:00:00Z', 'failed');
  expect(plannedChanges(at(DAY, [GOOD, copy(young, 'creating')], FAR))).toEqual([]);
  expect(plannedChanges(at(DAY, [GOOD, copy(young, 'failed')], FAR))).toEqual([]);
  expect(plannedChanges(at(DAY, [GOOD, failed], FAR))).toEqual([
    'create Snapshot shop-auto-20260110-copy-2',
  ]);
  expect(plannedChanges(at(DAY, [GOOD, failed, failed, failed], FAR))).toEqual([]);
  expect(plannedChanges(at(NIGHT, [snapshot('2026-01-10T03:00:01Z', 'creating')], FAR))).toEqual(
    [],
  );
});

test('retention also applies to copies, and no Snapshot is deleted while it is being copied', () => {
  const days = ['2026-01-03', '2026-01-02', '2026-01-01'].map((day) => `${day}T03:00:00Z`);
  const originals = days.map((time) => snapshot(time, 'available'));
  const copies = days.map((time) => copy(time, 'available', `s-${time}`));
  expect(plannedChanges(at(DAY, [...originals, ...copies]))).toEqual([
    `delete-snapshot s-${days[1]}`,
    `delete-snapshot s-${days[2]}`,
    `delete-snapshot copy-${days[1]}`,
    `delete-snapshot copy-${days[2]}`,
  ]);
  const byHand = snapshot(DAY, 'creating', { source: 'manual', copyOf: `s-${days[2]}` });
  expect(plannedChanges(at(DAY, [...originals, byHand]))).toEqual([`delete-snapshot s-${days[1]}`]);
});

const WEEKLY = { snapshotVerifyDays: 7 };

test('the newest automatic Snapshot is verified if none was verified within snapshotVerifyDays', () => {
  const read = (verifiedAt: string) =>
    snapshot('2026-01-03T03:00:00Z', 'available', { name: 'old', verify: true, verifiedAt });
  const asked = [`verify-snapshot ${GOOD.name}`];
  expect(plannedChanges(at(DAY, [GOOD]))).toEqual([]);
  expect(plannedChanges(at(DAY, [GOOD], WEEKLY))).toEqual(asked);
  expect(plannedChanges(at(DAY, [GOOD, read('2026-01-03T12:00:00Z')], WEEKLY))).toEqual(
    expect.not.arrayContaining(asked),
  );
  expect(plannedChanges(at(DAY, [GOOD, read('2026-01-03T11:59:59Z')], WEEKLY))).toEqual(
    expect.arrayContaining(asked),
  );
  expect(plannedChanges(at(DAY, [{ ...GOOD, verify: true }], WEEKLY))).toEqual([]);
  expect(plannedChanges(at(DAY, [snapshot(DAY, 'creating')], WEEKLY))).toEqual([]);
});

test('if the newest Snapshot fails verification, the previous one is kept too', () => {
  const verification = { reason: 'NotWhole', message: 'block 7 is damaged' };
  const days = ['2026-01-04', '2026-01-03', '2026-01-02'].map((day) => `${day}T03:00:00Z`);
  const [bad, good, old] = days.map((time) => snapshot(time, 'available'));
  const planned = at(DAY, [{ ...bad, verify: true, verification: verification }, good, old]);
  expect(plannedChanges(planned)).toEqual([`delete-snapshot ${old.name}`]);
});

test.each([
  [
    'failed verification',
    [{ ...GOOD, verification: { reason: 'NotWhole', message: 'block 7 is damaged' } }],
    'NotWhole',
    'shop-auto-20260110 failed verification: block 7 is damaged',
  ],
  [
    'could not be read',
    [{ ...GOOD, verification: { reason: 'Unreadable', message: 'access denied' } }],
    'NotWhole',
    'shop-auto-20260110 failed verification: access denied',
  ],
  [
    'could not be copied',
    [GOOD, copy('2026-01-10T03:05:00Z', 'failed')],
    'CopyFailed',
    'copy-2026-01-10T03:05:00Z: the disk is full',
  ],
  [
    'waits to be copied for a day',
    [GOOD, copy('2026-01-09T03:05:00Z', 'pending')],
    'CopyFailed',
    'copy-2026-01-09T03:05:00Z: ',
  ],
])('a Snapshot that %s is reported in BackupHealthy', (_, snapshots, reason, message) => {
  const { status } = at(DAY, snapshots, FAR);
  const found = status.conditions.find(({ type }) => type === 'BackupHealthy');
  expect(found).toMatchObject({ status: 'False', reason, message });
});

test('backupCopies and snapshotVerifyDays are listed as inactive without automatic Snapshots', () => {
  const { status } = at(DAY, [], { ...FAR, ...WEEKLY, snapshotRetentionLimit: 0 });
  expect(status.inactiveFields).toEqual(['backupCopies', 'snapshotVerifyDays']);
});

const FINALIZER = 'holdfast.dev/final-snapshot';
const LAST = { finalSnapshotName: 'goodbye', backups: SPEC.backups };

function deleted(observed: Observed, snapshots: readonly SnapshotSummary[] = []): Observed {
  const metadata = { ...observed.object.metadata, deletionTimestamp: DAY, finalizers: [FINALIZER] };
  return { ...observed, snapshots, object: { ...observed.object, metadata } };
}

function goodbye(phase: string, more: Partial<SnapshotSummary> = {}): SnapshotSummary {
  return snapshot(DAY, phase, { name: 'goodbye', source: 'final', ...more });
}

test('finalSnapshotName adds a finalizer, and clearing the field removes it', () => {
  const observed = serving({ spec: LAST });
  expect(plan(observed, DAY).finalizers).toEqual([FINALIZER]);
  const { object } = observed;
  const metadata = { ...object.metadata, finalizers: ['other', FINALIZER] };
  expect(plan({ ...observed, object: { ...object, metadata } }, DAY).finalizers).toBeNull();
  const without = { ...serving(), object: { ...serving().object, metadata } };
  expect(plan(without, DAY).finalizers).toEqual(['other']);
});

test('a deleted cluster keeps running until its final Snapshot is complete', () => {
  const observed = serving({ spec: LAST });
  const first = plan(deleted(observed), DAY);
  expect(first).toMatchObject({ finalizers: null, status: { phase: 'snapshotting' } });
  expect(plannedChanges(first)).toContain('create Snapshot goodbye');
  const making = plan(deleted(observed, [goodbye('creating')]), DAY);
  expect(making).toMatchObject({ finalizers: null, status: { phase: 'snapshotting' } });
  expect(making.actions.length).toBeGreaterThan(0);
  const done = plan(deleted(observed, [goodbye('available')]), DAY);
  expect(done).toMatchObject({ finalizers: [], actions: [], status: { phase: 'deleting' } });
});

test.each([
  ['failed', goodbye('failed'), 'goodbye: the disk is full'],
  [
    'was created manually',
    goodbye('available', { source: 'manual' }),
    'change spec.finalSnapshotName',
  ],
  ['predates the deletion', goodbye('available', { createdAt: NIGHT }), 'already exists'],
  [
    'belongs to an earlier cluster',
    goodbye('available', { clusterUid: 'uid-earlier' }),
    'already exists',
  ],
  ['belongs to another cluster', goodbye('available', { clusterId: 'other' }), 'already exists'],
  ['is a copy', goodbye('available', { copyOf: 'monday' }), 'already exists'],
])('a final Snapshot that %s is reported and blocks the deletion', (_, found, expected) => {
  const planned = plan(deleted(serving({ spec: LAST }), [found]), DAY);
  expect(planned.finalizers).toBeNull();
  const stalled = planned.status.conditions.find(({ type }) => type === 'Stalled');
  expect(stalled).toMatchObject({ reason: 'FinalSnapshotMissing' });
  expect(stalled?.message).toContain(expected);
});

test('without a backup location, the deletion waits instead of skipping the final snapshot', () => {
  const observed = serving({ spec: { finalSnapshotName: 'goodbye' } });
  expect(plan(observed, DAY).finalizers).toEqual(['holdfast.dev/final-snapshot']);
  const { finalizers, status } = plan(deleted(observed), DAY);
  expect(finalizers).toBeNull();
  expect(status.conditions.find(({ type }) => type === 'Stalled')).toMatchObject({
    reason: 'FinalSnapshotMissing',
    message: expect.stringContaining('has no backup location'),
  });
});

test('deletion does not wait for a final Snapshot if the cluster has no data or its namespace is terminating', () => {
  expect(plan(deleted(running({ spec: LAST })), DAY).finalizers).toEqual([]);
  const message = 'snapshots "goodbye" is forbidden: namespace app is being terminated';
  const refused = { reason: 'Refused', object: 'Snapshot/goodbye', message } as const;
  const going: Observed = { ...deleted(serving({ spec: LAST })), applyErrors: [refused] };
  expect(plan(going, DAY).finalizers).toEqual([]);
  const begun = goodbye('pending', { reason: 'Refused', message });
  expect(plan(deleted(serving({ spec: LAST }), [begun]), DAY).finalizers).toEqual([]);
});

test('the final snapshot is not skipped for an invalid spec, or while a shard has no record', () => {
  const observed = serving({ spec: { ...LAST, numShards: 2 } });
  const invalid = { ...observed, cluster: { ok: false, errors: [] } } as const;
  const growing = { ...observed, records: new Map([...observed.records].slice(0, 1)) };
  const collected = { ...observed, previous: plan(observed, DAY).status, records: new Map() };
  for (const one of [invalid, growing, collected]) {
    expect(plan(deleted(one), DAY).finalizers).toBeNull();
  }
});

test('a protected cluster that is deleted keeps running, and takes its final snapshot once released', () => {
  const observed = serving({ spec: { ...LAST, deletionProtection: true } });
  const finalizers = ['holdfast.dev/deletion-protection', FINALIZER];
  expect(plan(observed, DAY).finalizers).toEqual(finalizers);
  const metadata = { ...observed.object.metadata, deletionTimestamp: DAY, finalizers };
  const gone = (one: Observed): Observed => ({ ...one, object: { ...one.object, metadata } });
  const held = plan(gone(observed), DAY);
  expect(held).toMatchObject({ finalizers: null, status: { phase: 'available' } });
  expect(reasonOf(held.status, 'Stalled')).toBe('DeletionProtected');
  expect(plannedChanges(held)).toEqual([]);
  expect(plannedChanges(plan(gone(serving({ spec: LAST })), DAY))).toEqual([
    'create Snapshot goodbye',
  ]);
  expect(plan(gone(serving()), DAY).finalizers).toEqual([]);
});

test('deletion protection without the admission policy is reported', () => {
  const observed = serving({ spec: { deletionProtection: true } });
  expect(reasonOf(plan(observed, DAY).status, 'ProtectionIncomplete')).toBe('');
  const operator = { ...observed.operator, hasAdmissionPolicy: false };
  const { status, events } = plan({ ...observed, operator }, DAY);
  expect(reasonOf(status, 'ProtectionIncomplete')).toBe('NoAdmissionPolicy');
  expect(events).toContainEqual(expect.objectContaining({ reason: 'NoAdmissionPolicy' }));
});

const SIX_HOURLY = { snapshotWindow: '', snapshotSchedule: '15 */6 * * *' };

test.each([
  ['15 */6 * * *', '', '2026-01-10T06:15:00.000Z', '20260110-0615'],
  ['15 */6 * * *', '', '2026-01-10T06:14:59.999Z', '20260110-0015'],
  ['@weekly', '', DAY, '20260104-0000'],
  ['0 3 1 * MON', '', DAY, '20260105-0300'],
  ['0 3 * * *', 'Europe/Berlin', DAY, '20260110-0200'],
  // 02:30 does not exist on the first of these days, and occurs twice on the second.
  ['30 2 * * *', 'Europe/Berlin', '2026-03-29T12:00:00.000Z', '20260329-0100'],
  ['30 2 * * *', 'Europe/Berlin', '2026-10-25T01:40:00.000Z', '20261025-0030'],
])(
  'the schedule %s %s at %s starts only its latest run, %s',
  (snapshotSchedule, snapshotTimeZone, now, stamp) => {
    const planned = at(now, [], { snapshotSchedule, snapshotTimeZone });
    expect(plannedChanges(planned)).toEqual([`create Snapshot shop-auto-${stamp}`]);
    expect(planned.status.inactiveFields).toEqual(['snapshotWindow']);
  },
);

test('a run starts once, and waits while an earlier backup is unfinished', () => {
  const changes = (...snapshots: SnapshotSummary[]) =>
    plannedChanges(at(DAY, snapshots, SIX_HOURLY));
  const name = 'shop-auto-20260110-0615';
  expect(changes(snapshot('2026-01-10T06:15:01Z', 'available'))).toEqual([]);
  expect(changes(snapshot('2026-01-10T06:14:58Z', 'available', { name }))).toEqual([]);
  expect(changes(snapshot('2026-01-10T00:15:01Z', 'creating'))).toEqual([]);
  expect(changes(snapshot('2026-01-10T00:15:01Z', 'available'))).toEqual([
    `create Snapshot ${name}`,
  ]);
  expect(changes(snapshot('2026-01-10T06:15:01Z', 'failed'))).toEqual([
    `create Snapshot ${name}-2`,
  ]);
});

test('a run from before the cluster was created is not made up', () => {
  const observed = serving({ spec: { ...SPEC, ...SIX_HOURLY } });
  const metadata = { ...observed.object.metadata, creationTimestamp: '2026-01-10T07:00:00Z' };
  expect(
    plannedChanges(plan({ ...observed, object: { ...observed.object, metadata } }, DAY)),
  ).toEqual([]);
});

test.each([
  ['15 */6 * * *', snapshot('2026-01-10T00:15:00Z', 'available'), 'True Succeeding'],
  ['15 */6 * * *', snapshot('2026-01-09T18:15:00Z', 'available'), 'False Overdue'],
  ['@weekly', snapshot('2026-01-04T00:00:01Z', 'available'), 'True Succeeding'],
  ['@hourly', snapshot('2026-01-10T11:00:00Z', 'pending', { reason: 'Refused' }), 'False Blocked'],
  [
    '@hourly',
    snapshot('2026-01-10T11:00:00Z', 'creating', { reason: 'Creating' }),
    'Unknown NotYet',
  ],
])('BackupHealthy follows the schedule %s: %#', (snapshotSchedule, last, expected) => {
  expect(health(at(DAY, [last], { snapshotSchedule }))).toBe(expected);
});

test.each([
  [{ snapshotSchedule: '0 0 3 * * *' }, 'must have five fields'],
  [{ snapshotSchedule: '@every 1h' }, 'must have five fields'],
  [{ snapshotSchedule: ' ' }, 'must have five fields'],
  [{ snapshotSchedule: '@reboot' }, 'is invalid'],
  [{ snapshotSchedule: '61 * * * *' }, 'is invalid: Invalid value for minute: 61'],
  [{ snapshotSchedule: '0 0 30 2 *' }, 'matches no date'],
  [{ snapshotSchedule: 'CRON_TZ=UTC 0 3 * * *' }, 'set snapshotTimeZone'],
  [{ snapshotSchedule: '@daily', snapshotTimeZone: 'Mars/Base' }, 'Mars/Base is unknown'],
  [
    { snapshotSchedule: '* * * * *' },
    'runs 1440 times a day, which exceeds 1500 snapshots in 3 days',
  ],
])('%j is rejected, and the last accepted schedule continues', (spec, error) => {
  const planned = plan(edited(SIX_HOURLY, spec), DAY);
  expect(planned.status.conditions.find(({ type }) => type === 'Accepted')).toMatchObject({
    reason: 'ScheduleInvalid',
    message: expect.stringContaining(error),
  });
  expect(plannedChanges(planned)).toEqual(['create Snapshot shop-auto-20260110-0615']);
});

test('whichever backups lack their key, that is reported and retention keeps the newest readable one', () => {
  for (let lacking = 0; lacking < 16; lacking++) {
    const all = [0, 1, 2, 3].map((day) =>
      snapshot(`2026-01-0${day + 1}T03:00:00Z`, 'available', {
        reason: (lacking >> day) & 1 ? 'KeyMissing' : 'Complete',
      }),
    );
    const deleted = plannedChanges(at(DAY, all)).join();
    const kept = all.findLast(({ reason }) => reason === 'Complete') ?? all[3];
    expect(all.filter(({ name }) => !deleted.includes(name))).toEqual([...new Set([kept, all[3]])]);
    for (const snapshotRetentionLimit of [0, 30]) {
      const found = health(at('2026-01-04T12:00:00Z', all, { snapshotRetentionLimit }));
      expect(found === 'False KeyMissing').toBe(lacking > 0);
    }
  }
});
