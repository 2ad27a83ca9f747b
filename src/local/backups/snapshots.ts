/**
 * Handles Snapshot manifests in local mode. Each is one backup of a local cluster, taken when the cluster is ready. If
 * the backup location already has a backup with that name, it is kept unchanged.
 */
import { hasLocation } from '#api/backups.ts';
import type { Snapshot } from '#api/kinds.ts';
import { type JobResult, type ResolvedLocation, resolveLocation, runJob } from './backup-job.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import type { BackupSource } from '#local/member-access.ts';

export interface SnapshotDefinition extends ResolvedLocation {
  readonly name: string;
  /** Fields that are set but have no effect in local mode. */
  readonly inactive: readonly string[];
}

/** Returns the Snapshots of a cluster, in order. */
export function defineSnapshots(
  cluster: string,
  manifests: Manifests,
  problems: string[],
): SnapshotDefinition[] {
  return [...manifests.snapshots.values()]
    .filter(({ spec }) => spec.clusterName === cluster)
    .map((snapshot) => define(snapshot, manifests, problems));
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
  { clusters, secrets }: Manifests,
  problems: string[],
): SnapshotDefinition {
  const problem = (text: string): void => void problems.push(`Snapshot/${name}: ${text}`);
  const ofCluster = clusters.get(spec.clusterName)?.spec.backups ?? spec.backups;
  const backups = hasLocation(spec.backups) ? spec.backups : ofCluster;
  if (!hasLocation(backups))
    problem('no backup location: set spec.backups on the Snapshot or the MemoryCluster');
  return {
    name,
    ...resolveLocation(backups, secrets, problem),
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
  return await runJob({ directory }, 'backup', (open) => ({
    ...source,
    ...open(snapshot),
    task: 'backup',
    backup: snapshot.name,
    source: 'manual',
  }));
}
