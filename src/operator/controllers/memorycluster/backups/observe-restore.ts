/** Observes the backup that a new cluster is restored from, and the backup job that restores it. */
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import { hasLocation } from '#api/backups.ts';
import { withDefaultLocation } from '#api/default-location.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { restoreJobName } from '#api/names.ts';
import { requestedShards } from '#control/autoscaling/decide.ts';
import { NO_BACKUP_JOB } from '#operator/controllers/backup-job/backup-jobs.ts';
import type { BackupJobs } from '#operator/controllers/backup-job/backup-jobs.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { OperatorConfig, RestoreState } from '#operator/controllers/memorycluster/observed.ts';
import { archiveOrigin } from './archive-restore.ts';
import { isRestoredFromBackup, hasServed } from './restore.ts';

interface RestoreTools {
  readonly env: ControllerEnv;
  readonly operator: OperatorConfig;
  readonly backupJobs: BackupJobs;
}

export async function observeRestore(
  tools: RestoreTools,
  cluster: MemoryCluster,
  records: ReadonlyMap<string, BootstrapRecord>,
): Promise<RestoreState | null> {
  const { env, backupJobs } = tools;
  const { spec, status, metadata } = cluster;
  const { name, namespace = '', uid = '' } = metadata;
  const jobName = restoreJobName({ name, uid });
  const hasTemporaryBackup = status?.restore?.backups !== undefined;
  // The temporary backup and its job are also removed if `restoreFrom` no longer exists.
  const hasRemains =
    status?.restore !== undefined && (hasTemporaryBackup || backupJobs.exists(namespace, jobName));
  if (!isRestoredFromBackup(spec) && !(hasServed(status) && hasRemains)) return null;
  const needsJob = hasServed(status)
    ? hasTemporaryBackup
    : records.size < requestedShards(spec, status?.autoscaling);
  return {
    ...(archiveOrigin(cluster, archivedCluster(tools, cluster)) ?? originOf(env, spec, namespace)),
    backupJob: needsJob ? await backupJobs.observe(namespace, jobName) : NO_BACKUP_JOB,
    hasBackupJob: backupJobs.exists(namespace, jobName),
  };
}

function archivedCluster(
  { env, operator }: RestoreTools,
  { spec, metadata }: MemoryCluster,
): MemoryCluster | null {
  const name = spec.restoreFrom?.clusterName ?? '';
  const object = env.caches.MemoryCluster.get(`${metadata.namespace ?? ''}/${name}`);
  if (object === undefined || name === metadata.name) return null;
  const cluster = withDefaultLocation(parsed('MemoryCluster', object), operator.backups);
  return cluster.ok ? cluster.value : null;
}

function originOf(
  { caches }: ControllerEnv,
  { restoreFrom, snapshotName }: MemoryCluster['spec'],
  namespace: string,
): Pick<RestoreState, 'origin' | 'problem' | 'shardCount'> {
  const name = restoreFrom?.snapshotName ?? snapshotName;
  if (restoreFrom !== undefined && name === '') return { origin: restoreFrom, problem: '' };
  const object = caches.Snapshot.get(`${namespace}/${name}`);
  if (object === undefined) return { origin: null, problem: `Snapshot ${name} not found` };
  const snapshot = parsed('Snapshot', object);
  const {
    completedAt,
    backups,
    manifest,
    shards = [],
  } = (snapshot.ok && snapshot.value.status) || {};
  if (completedAt === undefined || backups === undefined || !hasLocation(backups)) {
    return { origin: null, problem: `Snapshot ${name} is not complete` };
  }
  return { origin: { backups, manifest: manifest ?? '' }, problem: '', shardCount: shards.length };
}
