/**
 * Handles Snapshot manifests in local mode. Each is one backup of a local cluster, taken when the cluster is ready. If
 * the backup location already has a backup with that name, it is kept unchanged.
 */
import { hasLocation } from '#api/backups.ts';
import type { MemoryCluster, Snapshot } from '#api/kinds.ts';
import type { RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import type { BackupSource } from '#local/member-access.ts';
import { recoveryTarget } from '#control/topology/archiving.ts';
import { type JobResult, runJob } from './backup-job.ts';
import { archiveLocationOf, type ResolvedLocation, resolveLocation } from './location.ts';

export interface SnapshotDefinition extends ResolvedLocation {
  readonly name: string;
  /** The past state to back up, and the archive that has it; null for the current state. */
  readonly past: { readonly target: RecoveryTarget; readonly archive: ResolvedLocation } | null;
  /** Fields that are set but have no effect in local mode. */
  readonly inactive: readonly string[];
}

/** Returns the Snapshots of a cluster, in order. */
export function defineSnapshots(
  cluster: MemoryCluster,
  manifests: Manifests,
  problems: string[],
): SnapshotDefinition[] {
  return [...manifests.snapshots.values()]
    .filter(({ spec }) => spec.clusterName === cluster.metadata.name)
    .map((snapshot) => define(snapshot, cluster, manifests, problems));
}

/** Returns the problems of Snapshots that do not depend on a cluster's definition. */
export function snapshotProblems({ snapshots, clusters }: Manifests): string[] {
  return [...snapshots.values()].flatMap(({ metadata, spec }) => {
    const what = `Snapshot/${metadata.name}`;
    if (spec.copyOf !== '') return [`${what}: spec.copyOf: local mode does not support copies`];
    const isThere = clusters.has(spec.clusterName);
    return isThere
      ? []
      : [`${what}: spec.clusterName: there is no MemoryCluster ${spec.clusterName}`];
  });
}

function define(
  { metadata: { name }, spec }: Snapshot,
  cluster: MemoryCluster,
  { secrets }: Manifests,
  problems: string[],
): SnapshotDefinition {
  const problem = (text: string): void => void problems.push(`Snapshot/${name}: ${text}`);
  const target = recoveryTarget(spec);
  const ofCluster = target === null ? cluster.spec.backups : archiveLocationOf(cluster.spec);
  const backups = hasLocation(spec.backups) ? spec.backups : ofCluster;
  if (!hasLocation(backups))
    problem('no backup location: set spec.backups on the Snapshot or the MemoryCluster');
  return {
    name,
    ...resolveLocation(backups, secrets, problem),
    past: target && { target, archive: resolveLocation(ofCluster, secrets, problem) },
    inactive: (['verify', 'rdb'] as const).filter((field) => spec[field]),
  };
}

/** The final report of a backup job. */
export type SnapshotEnd = JobResult<'backup'>;

/** Takes the backup unless one with this name exists. */
export async function makeSnapshot(
  snapshot: SnapshotDefinition,
  source: BackupSource,
  directory: string,
): Promise<SnapshotEnd> {
  const { name: backup, past } = snapshot;
  const { name: cluster, clusterId } = source.cluster;
  return await runJob({ directory }, 'backup', (open) => {
    const to = { ...open(snapshot), backup };
    if (past === null) return { ...source, ...to, task: 'backup', source: 'manual' };
    const from = open(past.archive, 'SOURCE_');
    return { ...to, task: 'replay', from, cluster, clusterId, target: past.target, memoryBytes: 0 };
  });
}
