/** Decides when the members and shards of a new following cluster may be created. */
import type { FollowStatus } from '#api/follow/status.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { commonInitialSnapshot } from '#control/topology/formation.ts';
import type { SeenMember } from '#control/topology/shard.ts';
import type { ReplicatorStatus } from '#protocol/replicator/status.ts';

interface UnformedShard {
  readonly name: string;
  readonly members: readonly Pick<SeenMember, 'status'>[];
}

/** Returns true if a new cluster with this spec copies its data from `spec.follow`. */
export function startsByFollowing(spec: MemoryClusterSpec): boolean {
  const isRestored = spec.snapshotName !== '' || spec.restoreFrom !== undefined;
  return spec.follow !== undefined && !isRestored && spec.storage.adoptClusterId === '';
}

/** Returns true until the initial copy serves. Removing `spec.follow` meanwhile does not start the cluster empty. */
export function isSeeding(status: FollowStatus | undefined): boolean {
  return status?.phase === 'checking' || status?.phase === 'copying';
}

export function hasPassedPreflight(status: FollowStatus | undefined): boolean {
  return status !== undefined && status.phase !== 'checking';
}

/**
 * Returns the digest to form each shard from. All are null until every member of every shard holds its initial
 * snapshot, so that the shards begin from the same copy.
 * @param isAnyFormed true if another shard has its bootstrap record, which proves that the copy was complete
 */
export function seedDigests(
  shards: readonly UnformedShard[],
  replicator: ReplicatorStatus | null,
  isAnyFormed: boolean,
): ReadonlyMap<string, string | null> {
  const reported = new Map(replicator?.seeds.map(({ shard, digest }) => [shard, digest]));
  const held = shards.map(({ name, members }) => [name, commonInitialSnapshot(members)] as const);
  const isComplete = isAnyFormed || held.every(([name, digest]) => reported.get(name) === digest);
  return new Map(held.map(([name, digest]) => [name, isComplete ? digest : null]));
}
