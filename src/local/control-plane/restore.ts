/** Finds or replays the backup that a new cluster starts from, and runs the jobs that check and restore it. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type BackupLocation,
  describeLocation,
  hasLocation,
  isEncrypted,
  whyNotPlaintext,
} from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { effectiveLimits, restoreLimits } from '#protocol/backup/fit.ts';
import { clusterIdIn } from '#protocol/backup/names.ts';
import type { Access, ClusterAccess } from '#protocol/backup/task.ts';
import { type OpenLocation, replayMemory } from '#local/backups/backup-job.ts';
import { archiveLocationOf } from '#local/backups/location.ts';
import type { ScratchFolder } from '#local/backups/scratch-folder.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { newShardsOf } from '#local/member-access.ts';
import { memoryLimits } from '#local/member-arguments.ts';
import { requiredEndOf, planStartMs, replayLimits } from '#control/snapshot/recovery-jobs.ts';
import { recoveryPointOf } from '#control/topology/archive-status.ts';
import { recoveryTarget } from '#control/topology/archiving.ts';
import { type PlaneContext, runStoreJob } from './context.ts';
import type { FileStore } from './file-store.ts';

const POLL_INTERVAL_MS = 200;

type HasSpec = Pick<MemoryCluster, 'spec'>;

export interface RestoreRun {
  readonly signal: AbortSignal;
  /** Holds a replayed backup. The caller removes it. */
  readonly scratch: ScratchFolder;
  /** Called with the plan of a replay. */
  readonly onReplay: (status: MemoryClusterStatus['restore']) => void;
}

export interface PreparedRestore {
  /** The ID of the cluster that the data comes from; '' for RDB files. */
  readonly restoredFrom: string;
  /** Resolves to the omitted kinds of data. */
  readonly upload: (cluster: ClusterAccess) => Promise<readonly string[]>;
}

interface Backup {
  readonly backups: BackupLocation;
  readonly access: (open: OpenLocation<BackupLocation>) => Access;
  readonly manifest: string;
}

export function isRestored({ spec }: HasSpec): boolean {
  return spec.snapshotName !== '' || spec.restoreFrom !== undefined;
}

/** Returns the name of the Snapshot that the cluster starts from, or ''. */
export function originOf({ spec }: HasSpec): string {
  return spec.restoreFrom?.snapshotName ?? spec.snapshotName;
}

/** Waits for the backup and checks it. */
export async function prepareRestore(
  context: PlaneContext,
  definition: ClusterDefinition,
  run: RestoreRun,
): Promise<PreparedRestore> {
  const { signal } = run;
  const { access, manifest, backups } =
    (await replayArchive(context, definition, run)) ??
    (await findBackup(context.store, definition, signal));
  const { clusterMode, engineVersion, numShards, restoreFrom, storage } = definition.spec;
  const refusal = isEncrypted(backups) ? whyNotPlaintext(storage) : '';
  if (refusal !== '') throw new Error(refusal);
  const source = {
    manifest,
    clusterMode,
    ...restoreLimits(memoryLimits(definition), definition.captures, definition.spec.parameters),
    expiry: restoreFrom?.expiry ?? 'keep',
    omit: restoreFrom?.omit,
    nowMs: Date.now(),
  };
  const checked = await runStoreJob(context, signal, 'checked', (open) => {
    return {
      ...access(open),
      ...source,
      task: 'check',
      shards: newShardsOf(numShards),
      engineVersion,
    };
  });
  if (checked.type === 'failed') throw new Error(checked.message);
  const upload: PreparedRestore['upload'] = async (cluster) => {
    const restored = await runStoreJob(context, signal, 'restored', (open) => {
      return { ...access(open), ...source, task: 'restore', cluster };
    });
    if (restored.type === 'failed') throw new Error(restored.message);
    return restored.leftOut;
  };
  return { restoredFrom: clusterIdIn(manifest), upload };
}

/** Builds a backup of the past state that `restoreFrom` selects. Resolves to null if it selects none. */
async function replayArchive(
  context: PlaneContext,
  definition: ClusterDefinition,
  { signal, scratch, onReplay }: RestoreRun,
): Promise<Backup | null> {
  const { name, namespace, spec } = definition;
  if (spec.restoreFrom === undefined) return null;
  const target = recoveryTarget(spec.restoreFrom);
  if (target === null) return null;
  const { clusterName: cluster, clusterId: givenId, backups: given } = spec.restoreFrom;
  const { store } = context;
  const original = cluster === name ? undefined : store.find('MemoryCluster', cluster);
  const requestedAt = store.find('MemoryCluster', name)?.metadata.creationTimestamp;
  const waitMs = planStartMs(target, original ?? null, requestedAt) - Date.now();
  if (waitMs > 0) await sleep(waitMs, undefined, { signal });
  const backups = hasLocation(given) ? given : archiveLocationOf(original?.spec ?? spec);
  const place = describeLocation(backups);
  const access: Backup['access'] = (open) => scratch.open(open(backups));
  const isItsPlace =
    original !== undefined && describeLocation(archiveLocationOf(original.spec)) === place;
  const currentId = isItsPlace ? original.status?.clusterId : undefined;
  const clusterId = givenId || (currentId ?? '');
  const task = {
    task: 'replay',
    cluster,
    clusterId,
    namespace,
    ...requiredEndOf(target, clusterId === currentId ? (original ?? null) : null, requestedAt),
    target,
    backup: name,
  } as const;
  const limits = replayLimits(
    memoryLimits(definition),
    effectiveLimits(original?.status?.effective),
    1,
  );
  const replayed = await runStoreJob(
    context,
    signal,
    'backup',
    (open, folder) => ({
      ...task,
      ...replayMemory(limits, folder),
      ...access(open),
      from: open(backups),
    }),
    (plan) => {
      if (plan.type === 'plan')
        onReplay({ place, manifest: plan.base, recoveryPoint: recoveryPointOf(plan) });
    },
  );
  if (replayed.type === 'failed') throw new Error(replayed.message);
  return { backups, access, manifest: replayed.object };
}

async function findBackup(
  store: FileStore,
  cluster: HasSpec,
  signal: AbortSignal,
): Promise<Backup> {
  const name = originOf(cluster);
  const from = cluster.spec.restoreFrom;
  if (name === '' && from !== undefined)
    return { backups: from.backups, access: (open) => open(from.backups), manifest: from.manifest };
  for (;;) {
    const snapshot = store.find('Snapshot', name);
    if (snapshot === undefined) throw new Error(`Snapshot ${name} not found`);
    const { backups, manifest, phase } = snapshot.status ?? {};
    if (backups !== undefined && manifest !== undefined)
      return { backups, access: (open) => open(backups), manifest };
    if (phase === 'failed') throw new Error(`Snapshot ${name} has failed`);
    await sleep(POLL_INTERVAL_MS, undefined, { signal });
  }
}
