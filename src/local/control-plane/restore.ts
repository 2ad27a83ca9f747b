/** Finds the backup that a new cluster starts from, and runs the jobs that check and restore it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupLocation } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import type { ClusterAccess } from '#backup/catalog/task.ts';
import type { ClusterDefinition } from '#local/definition.ts';
import { newShardsOf } from '#local/member-access.ts';
import { keyMemoryBytes } from '#local/member-arguments.ts';
import { type PlaneContext, runStoreJob } from './context.ts';
import type { FileStore } from './file-store.ts';

const POLL_INTERVAL_MS = 200;

type HasSpec = Pick<MemoryCluster, 'spec'>;

export function isRestored({ spec }: HasSpec): boolean {
  return spec.snapshotName !== '' || spec.restoreFrom !== undefined;
}

/** Returns the name of the Snapshot that the cluster starts from, or ''. */
export function originOf({ spec }: HasSpec): string {
  return spec.restoreFrom?.snapshotName ?? spec.snapshotName;
}

/** Waits for the backup and checks it. Resolves to a function that uploads it and returns the omitted kinds of data. */
export async function prepareRestore(
  context: PlaneContext,
  definition: ClusterDefinition,
  signal: AbortSignal,
): Promise<(cluster: ClusterAccess) => Promise<readonly string[]>> {
  const { backups, manifest } = await findBackup(context.store, definition, signal);
  const { clusterMode, engineVersion, numShards, restoreFrom } = definition.spec;
  const source = {
    manifest,
    clusterMode,
    maxmemoryBytes: keyMemoryBytes(definition),
    expiry: restoreFrom?.expiry ?? 'keep',
    nowMs: Date.now(),
  };
  const checked = await runStoreJob(context, signal, 'checked', (open) => {
    return {
      ...open(backups),
      ...source,
      task: 'check',
      shards: newShardsOf(numShards),
      engineVersion,
    };
  });
  if (checked.type === 'failed') throw new Error(checked.message);
  return async (cluster) => {
    const restored = await runStoreJob(context, signal, 'restored', (open) => {
      return { ...open(backups), ...source, task: 'restore', cluster };
    });
    if (restored.type === 'failed') throw new Error(restored.message);
    return restored.leftOut;
  };
}

async function findBackup(
  store: FileStore,
  cluster: HasSpec,
  signal: AbortSignal,
): Promise<{ readonly backups: BackupLocation; readonly manifest: string }> {
  const name = originOf(cluster);
  if (name === '' && cluster.spec.restoreFrom !== undefined) return cluster.spec.restoreFrom;
  for (;;) {
    const snapshot = store.find('Snapshot', name);
    if (snapshot === undefined) throw new Error(`Snapshot ${name} not found`);
    const { backups, manifest, phase } = snapshot.status ?? {};
    if (backups !== undefined && manifest !== undefined) return { backups, manifest };
    if (phase === 'failed') throw new Error(`Snapshot ${name} has failed`);
    await sleep(POLL_INTERVAL_MS, undefined, { signal });
  }
}
