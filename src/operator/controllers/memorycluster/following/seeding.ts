/** Holds back the members and shards of a new following cluster until its replicator is ready for them. Pure. */
import { hasServed, newShards } from '#operator/controllers/memorycluster/backups/restore.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import {
  hasPassedPreflight,
  isSeeding,
  seedDigests,
  startsByFollowing,
} from '#control/topology/following/seeding.ts';

export interface Seeding {
  /** True until the preflight check has passed. No member is created meanwhile. */
  readonly isChecking: boolean;
  /** The digest of the initial snapshot of each unformed shard; null if not known yet. */
  readonly snapshotDigests: ReadonlyMap<string, string | null>;
}

export function planSeeding(observed: Observed, context: ClusterContext): Seeding | null {
  const { previous, records, following } = observed;
  const isEmpty = [...records.values()].some(({ seed }) => seed === undefined);
  const starts = startsByFollowing(context.spec) && !hasServed(previous) && !isEmpty;
  if (!starts && !isSeeding(previous?.follow)) return null;
  const shards = newShards(observed, context);
  if (shards.length === 0) return null;
  return {
    isChecking: !hasPassedPreflight(previous?.follow),
    snapshotDigests: seedDigests(shards, following.replicator, records.size > 0),
  };
}
