/** Observes the backup that a new cluster is restored from, and the backup job that restores it. */
import type { BootstrapRecord } from '#admin-client/wire.ts';
import { hasLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { restoreJobName } from '#api/names.ts';
import { NO_BACKUP_JOB } from '#operator/controllers/backup-job/backup-jobs.ts';
import type { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { RestoreState } from '#operator/controllers/memorycluster/observed.ts';
import { isRestoredFromBackup, hasServed } from './restore.ts';

export async function observeRestore(
  { env, backupJobs }: { readonly env: ControllerEnv; readonly backupJobs: BackupJobs },
  { spec, status, metadata }: MemoryCluster,
  records: ReadonlyMap<string, BootstrapRecord>,
): Promise<RestoreState | null> {
  if (!isRestoredFromBackup(spec)) return null;
  const { name, namespace = '', uid = '' } = metadata;
  const jobName = restoreJobName({ name, uid });
  const hasBegun = records.size >= spec.numShards || hasServed(status);
  return {
    ...originOf(env, spec, namespace),
    backupJob: hasBegun ? NO_BACKUP_JOB : await backupJobs.observe(namespace, jobName),
    hasBackupJob: backupJobs.exists(namespace, jobName),
  };
}

function originOf(
  { caches }: ControllerEnv,
  { restoreFrom, snapshotName }: MemoryCluster['spec'],
  namespace: string,
): Pick<RestoreState, 'origin' | 'problem'> {
  const name = restoreFrom?.snapshotName ?? snapshotName;
  if (restoreFrom !== undefined && name === '') return { origin: restoreFrom, problem: '' };
  const object = caches.Snapshot.get(`${namespace}/${name}`);
  if (object === undefined) return { origin: null, problem: `Snapshot ${name} not found` };
  const snapshot = parsed('Snapshot', object);
  const { completedAt, backups, manifest } = (snapshot.ok && snapshot.value.status) || {};
  if (completedAt === undefined || backups === undefined || !hasLocation(backups)) {
    return { origin: null, problem: `Snapshot ${name} is not complete` };
  }
  return { origin: { backups, manifest: manifest ?? '' }, problem: '' };
}
