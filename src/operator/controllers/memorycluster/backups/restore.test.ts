/**
 * Tests restoring a new cluster from a backup: the backup job's task, and that partly restored data is never served.
 */
import { expect, test } from 'vitest';
import type { InitialSnapshot } from '#protocol/admin/wire.ts';
import type { ObservedBackupJob } from '#operator/controllers/backup-job/job-state.ts';
import type { BackupJobState } from '#control/snapshot/job-state.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type {
  ObservedMember,
  Observed,
  RestoreState,
} from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import type { Plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  created,
  plannedChanges,
  NOW,
  running,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { podHash, taskHash } from '#control/resources/backup-job.ts';

const LATER = '2026-01-01T00:10:00.000Z';
const SPEC = { numShards: 2, snapshotName: 'monday' };
const SHARDS = ['0001', '0002'];
const MANIFEST = 'old/id/monday.json';
const NO_BACKUP_JOB: ObservedBackupJob = { job: { state: 'absent' }, taskHash: '' };

const ORIGIN: NonNullable<RestoreState['origin']> = {
  backups: { volumeClaim: { name: 'backups', path: '' }, encryption: { secretName: '' } },
  manifest: MANIFEST,
};

/**
 * Returns two unformed shards whose members run. Each member reports the initial snapshot that `initialSnapshotOf`
 * returns.
 */
function waiting(
  backupJob: ObservedBackupJob = NO_BACKUP_JOB,
  initialSnapshotOf: (member: string) => InitialSnapshot | null = () => null,
  spec: object = SPEC,
): Observed {
  const observed = running({ spec });
  const members = [...observed.members.keys()].map((name): [string, ObservedMember] => {
    const content = initialSnapshotOf(name);
    const seed = content === null ? null : { ...content, voters: memberIdsOfShard(observed, name) };
    return [name, changed(observed, name, { seed })];
  });
  const restore: RestoreState = {
    origin: ORIGIN,
    problem: '',
    backupJob,
    hasBackupJob: backupJob !== NO_BACKUP_JOB,
  };
  return { ...observed, members: new Map(members), restore };
}

/** Returns the memberIds of the member's shard. */
function memberIdsOfShard({ members }: Observed, name: string): string[] {
  const shard = name.slice(0, name.lastIndexOf('-'));
  const all = [...members].filter(([other]) => other.startsWith(shard));
  return all.map(([, { status }]) => status?.memberId ?? '');
}

function requestedJob(
  observed: Observed,
  now = NOW,
): Extract<Action, { type: 'start-backup-job' }>['jobRequest'] {
  const action = plan(observed, now).actions.find(({ type }) => type === 'start-backup-job');
  if (action?.type !== 'start-backup-job') throw new Error('no backup job is started');
  return action.jobRequest;
}

/** Returns a backup job whose task matches the cluster's current spec. */
function backupJob(state: BackupJobState): ObservedBackupJob {
  return { job: state, taskHash: taskHash(requestedJob(waiting()).task) };
}

const RESTORED = {
  state: 'done',
  result: {
    type: 'restored',
    leftOut: ['3 keys of the module type MBbloomCF'],
    seeds: SHARDS.map((shard) => ({ shard, digest: `digest-${shard}`, records: 3 })),
  },
} as const satisfies BackupJobState;

function initialSnapshotOf(name: string): InitialSnapshot {
  return { digest: `digest-${name.split('-')[1]}`, records: 3 };
}

function condition({ status }: Plan, type: string): string {
  const found = status.conditions.find((one) => one.type === type);
  return found === undefined ? '' : `${found.status} ${found.reason}: ${found.message}`;
}

function records(observed: Observed): readonly unknown[] {
  return plan(observed, NOW).actions.flatMap((action) =>
    action.type === 'create' ? [JSON.parse(Object(action.manifest['data'])['record.json'])] : [],
  );
}

/** Returns a cluster that is restored from an RDB file and has its CA, but no members yet. */
function unchecked(state: BackupJobState | null): Observed {
  const observed = waiting();
  const live = new Map(
    [...observed.live].filter(([key]) => !/^(StatefulSet|Pod|Persistent)/.test(key)),
  );
  const origin = { ...ORIGIN, manifest: 'dump.rdb.gz' };
  const base = { ...observed, live, members: created({ spec: SPEC }).members };
  const withJob = (backupJob: ObservedBackupJob): Observed => ({
    ...base,
    restore: { origin, problem: '', backupJob, hasBackupJob: state !== null },
  });
  const absent = withJob(NO_BACKUP_JOB);
  return state === null
    ? absent
    : withJob({ job: state, taskHash: taskHash(requestedJob(absent).task) });
}

function createsMembers({ actions }: Plan): boolean {
  return actions.some((one) => one.type === 'apply' && one.manifest.kind === 'StatefulSet');
}

test('no member is created until the RDB files have passed their check', () => {
  expect(requestedJob(unchecked(null)).task).toMatchObject({
    task: 'check',
    manifest: 'dump.rdb.gz',
    shards: [{ slots: [[0, 8191]] }, { slots: [[8192, 16383]] }],
  });
  const busy = plan(unchecked({ state: 'busy', percentage: null, problem: '' }), LATER);
  expect(condition(busy, 'Ready')).toContain('Restoring: the RDB files are being checked');
  expect(busy.actions.map(({ type }) => type)).not.toContain('delete-backup-job');
  const refusal = unchecked({ state: 'failed', message: 'a tar archive', endedAt: NOW });
  const failed = plan(refusal, NOW);
  expect(failed.status.phase).toBe('restore-failed');
  expect(condition(failed, 'Stalled')).toBe('True RestoreFailed: a tar archive');
  expect(plan(refusal, LATER).actions).toContainEqual({ type: 'delete-backup-job' });
  expect([plan(unchecked(null), NOW), busy, failed].some(createsMembers)).toBe(false);
  const passed = unchecked({ state: 'done', result: { type: 'checked' } });
  expect(createsMembers(plan(passed, NOW))).toBe(true);
  // When the members run, the restore replaces the check.
  const started = { ...waiting(), restore: passed.restore };
  expect(plan(started, NOW).actions).toContainEqual({ type: 'delete-backup-job' });
  const next = requestedJob({ ...waiting(), restore: unchecked(null).restore });
  expect(next).toMatchObject({ task: { task: 'restore' }, heldBytes: expect.any(Number) });
});

test('the job that checked the RDB files is deleted as soon as members exist', () => {
  const passed = unchecked({ state: 'done', result: { type: 'checked' } });
  expect(plannedChanges(plan(passed, NOW))).not.toContain('delete-backup-job');
  const starting = { ...passed, live: waiting().live };
  expect(plannedChanges(plan(starting, NOW))).toContain('delete-backup-job');
});

test('a restore job that Kubernetes would not continue is repaired', () => {
  const repair = { type: 'stop-pod', pod: 'pod-1', uid: 'u', reason: 'denied' } as const;
  const stuck = { ...backupJob({ state: 'busy', percentage: null, problem: 'denied' }), repair };
  expect(plan(waiting(stuck), NOW).actions).toContainEqual({ type: 'repair-backup-job', repair });
});

test('a restore job with a problem is replaced when its pod settings change', () => {
  const observed = waiting();
  const inputs = { ...requestedJob(observed), image: observed.operator.image };
  const changes = (problem: string, spec: object): readonly string[] => {
    const job = {
      ...backupJob({ state: 'busy', percentage: null, problem }),
      podHash: podHash(inputs),
    };
    return plannedChanges(
      plan(
        waiting(job, () => null, spec),
        NOW,
      ),
    );
  };
  const limited = { ...SPEC, backupPods: { resources: { limits: { cpu: '1' } } } };
  expect(changes('failed quota', SPEC)).not.toContain('delete-backup-job');
  expect(changes('', limited)).not.toContain('delete-backup-job');
  expect(changes('failed quota', limited)).toContain('delete-backup-job');
});

test('the restore task has the reservations of the accepted change captures', () => {
  const taskWith = (maxBytes: string) => {
    const spec = { ...SPEC, changeCaptures: [{ name: 'orders', maxBytes }] };
    return requestedJob(waiting(undefined, () => null, spec)).task;
  };
  expect(taskWith('8Mi')).toMatchObject({ reservations: [{ name: 'orders', maxBytes: 8 << 20 }] });
  expect(requestedJob(waiting()).task).not.toHaveProperty('reservations');
});

test('the restore task shows whether the cluster evicts keys', () => {
  const spec = { ...SPEC, parameters: { 'maxmemory-policy': 'volatile-lru' } };
  expect(requestedJob(waiting(undefined, () => null, spec)).task).toMatchObject({ evicts: true });
  expect(requestedJob(waiting()).task).not.toHaveProperty('evicts');
});

test('the restore task lists the first members of all shards, and no shard is formed before it ends', () => {
  const { task } = requestedJob(waiting());
  expect(task).toMatchObject({
    task: 'restore',
    manifest: MANIFEST,
    store: { kind: 'folder', path: '/backups' },
    clusterMode: true,
    cluster: {
      shards: [
        { name: '0001', slots: [[0, 8191]], members: [{ memberId: 'id-shop-0001-001' }, {}, {}] },
        { name: '0002', slots: [[8192, 16383]] },
      ],
    },
  });
  const planned = plan(waiting(), NOW);
  expect(plannedChanges(planned).filter((line) => /create|bootstrap/.test(line))).toEqual([]);
  expect(condition(planned, 'Ready')).toContain('False Restoring');
  expect(planned.status).toMatchObject({
    phase: 'creating',
    restore: { place: 'volume claim backups', manifest: MANIFEST },
  });
});

test('expiry times can be shifted, by the same amount in all attempts of a backup job', () => {
  const restoreFrom = { snapshotName: 'monday', expiry: 'shift' };
  const observed = waiting(NO_BACKUP_JOB, () => null, { numShards: 2, restoreFrom });
  const [first, second] = [requestedJob(observed), requestedJob(observed, LATER)];
  expect(first.task).toMatchObject({ expiry: 'shift', nowMs: Date.parse(NOW) });
  expect(second.task).toMatchObject({ nowMs: Date.parse(LATER) });
  // The hash ignores the time, so the job that was started first continues.
  expect(taskHash(second.task)).toBe(taskHash(first.task));
  expect(taskHash(second.task)).not.toBe(taskHash(requestedJob(waiting()).task));
});

test('all shards are formed when the job reports success and every member has its initial snapshot', () => {
  const done = backupJob(RESTORED);
  expect(records(waiting(done, initialSnapshotOf))).toMatchObject(
    SHARDS.map((shard) => ({ shard, seed: { digest: `digest-${shard}` } })),
  );
  const { leftOut } = RESTORED.result;
  expect(plan(waiting(done, initialSnapshotOf), NOW).status).toMatchObject({
    restore: { leftOut },
  });
  const lacks = (name: string) => (name === 'shop-0002-l01' ? null : initialSnapshotOf(name));
  expect(records(waiting(done, lacks))).toEqual([]);
});

test('initial snapshots from an earlier attempt do not form a shard', () => {
  const busy = backupJob({ state: 'busy', percentage: 40, problem: '' });
  const observed = waiting(busy, initialSnapshotOf);
  expect(records(observed)).toEqual([]);
  expect(plan(observed, NOW).status.restore?.progressPercentage).toBe(40);
  expect(
    records(waiting({ ...backupJob(RESTORED), taskHash: 'another' }, initialSnapshotOf)),
  ).toEqual([]);
});

test('once one shard is formed, the others are formed without a report from the job', () => {
  const observed = waiting(NO_BACKUP_JOB, initialSnapshotOf);
  const [record] = serving({ spec: SPEC }).records;
  const half = { ...observed, records: new Map([record]) };
  expect(records(half)).toMatchObject([{ shard: '0002', seed: { digest: 'digest-0002' } }]);
  expect(plannedChanges(plan(half, NOW))).not.toContain('start-backup-job');
});

test('a failed restore reports its cause and is retried after a delay or a spec change', () => {
  const message = 'shard 0001 needs 900 MiB, and its members have room for 320';
  const failed = backupJob({ state: 'failed', message, endedAt: NOW });
  const planned = plan(waiting(failed), NOW);
  expect(planned.status.phase).toBe('restore-failed');
  expect(condition(planned, 'Stalled')).toBe(`True RestoreFailed: ${message}`);
  expect(plannedChanges(planned)).not.toContain('delete-backup-job');
  expect(plannedChanges(plan(waiting(failed), LATER))).toContain('delete-backup-job');
  const other = plan(waiting({ ...failed, taskHash: 'with less memory' }), NOW);
  expect(plannedChanges(other)).toContain('delete-backup-job');
  expect(other.status.phase).toBe('creating');
});

test('nothing is created while the Snapshot is incomplete', () => {
  const problem = 'Snapshot monday is not complete';
  const restore: RestoreState = {
    origin: null,
    problem,
    backupJob: NO_BACKUP_JOB,
    hasBackupJob: false,
  };
  const planned = plan({ ...created({ spec: SPEC }), restore }, NOW);
  expect(planned.actions).toEqual([]);
  expect(condition(planned, 'Accepted')).toBe(`False SnapshotNotReady: snapshotName: ${problem}`);
});

test('a cluster that has served and lost all data is formed empty, not restored again', () => {
  const previous = serving({ spec: SPEC }).previous;
  const planned = records({ ...waiting(), previous });
  expect(planned).toHaveLength(2);
  expect(planned[0]).not.toHaveProperty('seed');
});

test('a restored cluster no longer needs its Snapshot and keeps status.restore', () => {
  const observed = serving({ spec: SPEC });
  const restore: RestoreState = {
    origin: null,
    problem: 'there is none',
    backupJob: NO_BACKUP_JOB,
    hasBackupJob: true,
  };
  const previous = { ...plan(observed, NOW).status, restore: { place: 'p', manifest: 'm' } };
  const planned = plan({ ...observed, restore, previous }, NOW);
  expect(plannedChanges(planned)).toEqual(['delete-backup-job']);
  expect(planned.status).toMatchObject({ phase: 'available', restore: { place: 'p' } });
  expect(condition(planned, 'Accepted')).toContain('True');
});

test.each([
  ['before the upload', NO_BACKUP_JOB, () => null],
  ['after the upload', backupJob(RESTORED), initialSnapshotOf],
])('a peer CA that is lost %s forms no shard until it is recreated', (_when, job, snapshotOf) => {
  const observed = waiting(job, snapshotOf);
  const { status: previous } = plan(observed, NOW);
  const certificates = { ...observed.certificates, peerCa: null };
  const lost = { ...observed, previous, certificates };
  const planned = plan(lost, NOW);
  expect(records(lost)).toEqual([]);
  expect(planned.actions.filter(({ type }) => type.endsWith('backup-job'))).toEqual([]);
  expect(planned.status.clusterId).toBe(previous.clusterId);
  expect(condition(planned, 'Ready')).toMatch(/^False Restoring/);
  expect(condition(planned, 'Stalled')).toBe('');
});
