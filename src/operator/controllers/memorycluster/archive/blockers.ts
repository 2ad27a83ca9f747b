/** Decides whether a cluster that has enabled archiving can be archived. Pure. */
import { hasLocation } from '#api/backups.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import { type ArchiveCondition, archiveCondition } from '#control/topology/archive-status.ts';
import { membersWithoutFeed } from '#control/topology/archiving.ts';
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

export function blockerOf({
  observed,
  context: { spec },
  shards,
}: ArchiveInputs): ArchiveCondition | null {
  if (!hasLocation(spec.backups)) {
    return archiveCondition('NoPlace', 'no backup location: set spec.backups');
  }
  const claimProblem = observed.archiver?.claimProblem ?? '';
  if (claimProblem !== '') {
    const message = `${claimProblem}: archiving requires a bucket or a ReadWriteMany claim in spec.backups`;
    return archiveCondition('ClaimNotShared', message);
  }
  if (spec.suspend) return archiveCondition('Suspended', 'the cluster is suspended');
  const outdated = membersWithoutFeed(shards);
  if (outdated.length === 0) return null;
  const message = `the image of ${truncatedList(outdated)} is too old for archiving: upgrade the members`;
  return archiveCondition('MembersOutdated', message);
}
