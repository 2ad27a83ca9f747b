/** Tests the restore of a past time with a model of its backup job, including an operator that crashes at any step. */
import { expect, test } from 'vitest';
import type { MemoryCluster } from '#api/kinds.ts';
import type { Manifest } from '#protocol/backup/manifest.ts';
import type { Task } from '#protocol/backup/task.ts';
import { fieldAt } from '#kube/object.ts';
import { NO_BACKUP_JOB } from '#operator/controllers/backup-job/backup-jobs.ts';
import type { BackupJobState, Result } from '#control/snapshot/job-state.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  after,
  ARCHIVED_SPEC,
  NOW_MS,
} from '#operator/controllers/memorycluster/testing/archived.ts';
import {
  changed,
  CLUSTER_ID,
  created,
  NOW,
  plannedChanges,
  reasonOf,
  running,
  serving,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { taskHash } from '#control/resources/backup-job.ts';
import { archiveOrigin } from './archive-restore.ts';

const FROM = { clusterName: 'old', time: 'latest', backups: ARCHIVED_SPEC.backups };
const MANIFEST = 'old/id/temporary.json';
const CUT = { shard: '0001', index: 41, timeMs: NOW_MS - 7 };
const RESULTS: Readonly<Record<string, Result>> = {
  plan: {
    type: 'plan',
    namespace: 'app',
    clusterId: 'id',
    timeMs: NOW_MS - 5,
    base: 'base-1',
    cuts: [CUT],
  },
  replay: { type: 'backup', object: MANIFEST, manifest: {} as Manifest },
  restore: { type: 'restored', seeds: [{ shard: '0001', digest: 'a', records: 1 }], leftOut: [] },
  remove: { type: 'removed' },
};

const [RUNNING, SERVING] = [running(), serving()];
const WITHOUT_MEMBERS = { ...RUNNING, live: new Map(), members: created().members };
const UNFORMED = {
  ...RUNNING,
  members: new Map(
    [...RUNNING.members.keys()].map((name) => [name, changed(RUNNING, name, { seed: null })]),
  ),
};

function clusterOf({ cluster }: Observed, status: Observed['previous']): MemoryCluster {
  if (!cluster.ok) throw new Error('the spec cannot be read');
  const metadata = { ...cluster.value.metadata, creationTimestamp: NOW };
  return { ...cluster.value, metadata, ...(status && { status }) };
}

class Restore {
  readonly tasks: Task[] = [];
  stage: Observed = WITHOUT_MEMBERS;
  status: Observed['previous'];
  backupJob = NO_BACKUP_JOB;
  source: MemoryCluster | null = null;
  /** The state that a task ends in, if it does not succeed. */
  failures: Readonly<Record<string, BackupJobState>> = {};
  written: Observed;

  constructor(restoreFrom: object = FROM, spec: object = {}) {
    this.written = created({ spec: { ...spec, restoreFrom } });
  }

  /** If `crashes` is true, the actions are executed but the status is not written. */
  reconcile(now = NOW, crashes = false): Plan {
    const { backupJob, status: previous } = this;
    const { object, cluster } = this.written;
    const origin = archiveOrigin(clusterOf(this.written, previous), this.source);
    const source = origin ?? { origin: null, problem: 'Snapshot not found' };
    const restore = { ...source, backupJob, hasBackupJob: backupJob !== NO_BACKUP_JOB };
    const planned = plan({ ...this.stage, object, cluster, previous, restore }, now);
    if (plannedChanges(planned).includes('apply StatefulSet shop-0001-001')) this.stage = UNFORMED;
    for (const action of planned.actions) {
      if (action.type === 'delete-backup-job') this.backupJob = NO_BACKUP_JOB;
      if (action.type === 'start-backup-job') this.#run(action.jobRequest.task);
    }
    if (!crashes) this.status = planned.status;
    return planned;
  }

  settle(now = NOW, crashAt = -1): Plan {
    for (let round = 0; round < 14; round++) this.reconcile(now, round === crashAt);
    return this.reconcile(now);
  }

  #run(task: Task): void {
    this.tasks.push(task);
    const job = this.failures[task.task] ?? { state: 'done', result: RESULTS[task.task] };
    this.backupJob = { job, taskHash: taskHash(task) };
    if (task.task === 'restore') this.stage = SERVING;
  }
}

function failure(code: string, endedAt = NOW): BackupJobState {
  return { state: 'failed', code, message: 'the error of the job', endedAt, isRetried: true };
}

test('a successful restore records no Warning', () => {
  const restore = new Restore();
  const events = Array.from({ length: 15 }, () => restore.reconcile().events).flat();
  expect(events.map(({ reason }) => reason)).toEqual(
    expect.arrayContaining(['Restoring', 'AllSlotsServed']),
  );
  expect(events.filter(({ type }) => type !== 'Normal')).toEqual([]);
});

test('each job runs once and replays exactly the plan, wherever the operator crashes', () => {
  for (let crashAt = -1; crashAt < 12; crashAt++) {
    const restore = new Restore();
    const { status } = restore.settle(NOW, crashAt);
    expect(restore.tasks).toMatchObject([
      { task: 'plan', cluster: 'old', clusterId: '', target: { time: 'latest' } },
      {
        task: 'replay',
        clusterId: 'id',
        target: { time: NOW_MS - 5, base: 'base-1', indexes: { '0001': 41 } },
      },
      { task: 'restore', manifest: MANIFEST },
      { task: 'remove', manifest: MANIFEST },
    ]);
    expect(status.restore?.recoveryPoint?.cuts).toEqual([
      { shard: '0001', index: 41, time: after(-0.007) },
    ]);
    expect(restore.backupJob).toBe(NO_BACKUP_JOB);
  }
});

test.each([
  ['plan', 'NotRestorable'],
  ['replay', 'Damaged'],
])('a %s job that fails with %s is reported before any member is created', (task, code) => {
  const restore = new Restore();
  restore.failures = { [task]: failure(code) };
  const { status } = restore.settle();
  expect(status.conditions).toContainEqual(
    expect.objectContaining({ reason: 'RestoreFailed', message: 'the error of the job' }),
  );
  expect(restore.stage).toBe(WITHOUT_MEMBERS);
});

test.each([
  [-3600, 'restore-failed'],
  [-5, 'creating'],
  [3600, 'restore-failed'],
])('a refused time %i seconds from now leads to the phase %s', (seconds, phase) => {
  const restore = new Restore({ ...FROM, time: after(seconds) });
  restore.failures = { plan: failure('NotRestorable') };
  expect(restore.settle().status.phase).toBe(phase);
});

test('an existing source supplies its location and ID, gets one interval to archive, and may then be deleted', () => {
  const restore = new Restore({ clusterName: 'old', beforeFlush: true });
  restore.source = clusterOf(created({ spec: ARCHIVED_SPEC }), SERVING.previous);
  restore.reconcile(after(7));
  expect(restore.tasks).toEqual([]);
  restore.reconcile(after(8));
  restore.reconcile(after(8));
  expect(restore.tasks).toMatchObject([
    { clusterId: CLUSTER_ID, existedAtMs: NOW_MS, target: { time: 'beforeFlush' } },
  ]);
  restore.source = null;
  expect(reasonOf(restore.settle(after(9)).status, 'Accepted')).toBe('Accepted');
  expect(restore.tasks).toMatchObject(
    Array.from({ length: 4 }, () => ({ store: { bucket: 'backups' } })),
  );
});

test.each([
  ['available', ARCHIVED_SPEC, NOW_MS],
  ['unavailable', ARCHIVED_SPEC, undefined],
  ['unavailable', { ...ARCHIVED_SPEC, pointInTimeRecovery: undefined }, NOW_MS],
] as const)(
  'latest needs a current archive unless an archived source is down (%#)',
  (phase, spec, endMs) => {
    const restore = new Restore({ clusterName: 'old', time: 'latest' });
    restore.source = clusterOf(
      created({ spec }),
      SERVING.previous && { ...SERVING.previous, phase },
    );
    restore.settle(after(8));
    expect(fieldAt(restore.tasks[0], 'task')).toBe('plan');
    expect(fieldAt(restore.tasks[0], 'existedAtMs')).toBe(endMs);
  },
);

test('a read-only archive fails the restore with the fix', () => {
  const restore = new Restore();
  restore.failures = { replay: failure('NotWritable') };
  const { status } = restore.settle();
  expect(status.phase).toBe('restore-failed');
  expect(JSON.stringify(status.conditions)).toContain('set spec.backups to a writable location');
});

test('a restore without any location is not accepted', () => {
  const { status, actions } = new Restore({ clusterName: 'old', time: 'latest' }).reconcile();
  expect([reasonOf(status, 'Accepted'), actions]).toEqual(['NoPlace', []]);
});

test('a failed removal of the temporary backup is reported and retried while the cluster serves', () => {
  const restore = new Restore();
  restore.failures = { remove: failure('Denied') };
  const { status, events } = restore.settle();
  expect([status.phase, reasonOf(status, 'Stalled')]).toEqual(['available', '']);
  expect(events).toMatchObject([{ reason: 'RemovalFailed' }]);
  restore.failures = {};
  expect(restore.settle(after(300)).status.restore).not.toHaveProperty('backups');
});

test('the plan prefers the namespace of the new cluster, and an event names the chosen cluster and time', () => {
  const restore = new Restore();
  const events = Array.from({ length: 15 }, () => restore.reconcile().events).flat();
  expect(restore.tasks[0]).toMatchObject({ namespace: restore.written.object.metadata.namespace });
  expect(events.find(({ reason }) => reason === 'RecoveryPlanned')?.note).toContain(
    `the data of ${after(-0.005)} from the cluster with ID id`,
  );
});

test('the archive is only read if the new cluster has its own backup location', () => {
  const [own, archive] = [{ bucket: 'own' }, { bucket: 'backups' }];
  for (let crashAt = -1; crashAt < 12; crashAt++) {
    const restore = new Restore(FROM, { backups: { s3: own } });
    const { status } = restore.settle(NOW, crashAt);
    expect(restore.tasks).toMatchObject([
      { task: 'plan', store: archive },
      { task: 'replay', store: own, from: { store: archive } },
      { task: 'restore', store: own },
      { task: 'remove', store: own },
    ]);
    expect(status.restore).not.toHaveProperty('archive');
  }
});

test('an encrypted archive is not replayed into a location without encryption', () => {
  const backups = { ...FROM.backups, encryption: { secretName: 'keys' } };
  const restore = new Restore(
    { ...FROM, backups },
    { backups: { s3: { bucket: 'own' } }, storage: { encryption: { plaintext: true } } },
  );
  restore.settle();
  expect(restore.tasks[1]).toMatchObject({ task: 'replay', store: { bucket: 'backups' } });
});

test.each(['plan', 'replay'])(
  'a restore whose %s failed is planned again after its correction',
  (task) => {
    const restore = new Restore();
    restore.failures = { [task]: failure('Damaged') };
    expect(restore.settle().status).toMatchObject({
      phase: 'restore-failed',
      restore: { manifest: '' },
    });
    restore.failures = {};
    restore.tasks.length = 0;
    restore.written = created({ spec: { restoreFrom: { ...FROM, time: after(-3600) } } });
    expect(restore.settle().status.phase).toBe('available');
    expect(restore.tasks[0]).toMatchObject({ task: 'plan', target: { time: NOW_MS - 3_600_000 } });
  },
);

test('the temporary backup is removed, and the source is kept, if restoreFrom is removed first', () => {
  const restore = new Restore();
  restore.failures = { remove: failure('Denied') };
  restore.settle();
  restore.failures = {};
  restore.written = created();
  const { status } = restore.settle(after(300));
  expect([status.phase, reasonOf(status, 'Accepted')]).toEqual(['available', 'Accepted']);
  expect(status.restore).toMatchObject({ manifest: MANIFEST, recoveryPoint: { clusterId: 'id' } });
  expect(status.restore).not.toHaveProperty('backups');
});

test('with data tiering, the replay has the resident limit and a tier, and the restore has both limits', () => {
  const [plain, tiered] = [{}, { dataTiering: { capacity: '1Gi' } }].map((spec) => {
    const restore = new Restore(FROM, spec);
    restore.settle();
    return restore.tasks;
  });
  const residentBytes = fieldAt(plain[2], 'maxmemoryBytes');
  expect(JSON.stringify(plain)).not.toMatch(/tier|maxResidentBytes/);
  expect(tiered.slice(1, 3)).toMatchObject([
    { memoryBytes: residentBytes, tier: { directory: '/tier', maxBytes: 1.5 * 2 ** 30 } },
    { maxmemoryBytes: 2 ** 30, maxResidentBytes: residentBytes },
  ]);
});
