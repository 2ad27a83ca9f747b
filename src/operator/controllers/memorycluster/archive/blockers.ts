/** Decides whether a cluster that has enabled archiving can be archived. Pure. */
import { hasLocation } from '#api/backups.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import { type ArchiveCondition, archiveCondition } from '#control/topology/archive-status.ts';
import type { ShardView } from '#control/topology/shard.ts';

export interface ArchiveInputs {
  readonly observed: Observed;
  readonly context: ClusterContext;
  readonly shards: readonly ShardView[];
}

/** Returns true if the cluster should have an archiver. */
export function isArchived(view: ArchiveInputs): boolean {
  return archiveSettings(view.context.spec) !== null && blockerOf(view) === null;
}

export function blockerOf({ observed, context: { spec } }: ArchiveInputs): ArchiveCondition | null {
  if (!hasLocation(spec.backups)) {
    return archiveCondition('NoPlace', 'no backup location: set spec.backups');
  }
  const claimProblem = observed.archiver?.claimProblem ?? '';
  if (claimProblem !== '') {
    const message = `${claimProblem}: archiving requires a bucket or a ReadWriteMany claim in spec.backups`;
    return archiveCondition('ClaimNotShared', message);
  }
  return spec.suspend ? archiveCondition('Suspended', 'the cluster is suspended') : null;
}
