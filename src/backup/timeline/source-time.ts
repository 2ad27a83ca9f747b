/** Dates the data of a following shard by the time of its source. Its own log advances even if no data arrives. */
import type { FollowedSource } from '#protocol/backup/manifest.ts';
import type { Base, Chain, Following } from './chain.ts';

export function followedSourceOf(following: Following): FollowedSource {
  const { isFollowing, sourceId, streams, changes } = following;
  const times = Object.values(streams).filter((timeMs) => timeMs !== null);
  // A demoted shard has its own writes, which can be later than its first positions.
  const demotedMs = changes.findLast((change) => change.isFollowing)?.timeMs ?? 0;
  return {
    isFollowing,
    sourceId,
    completeMs: Math.max(demotedMs, times.length === 0 ? 0 : Math.min(...times)),
    newestMs: Math.max(demotedMs, ...times),
  };
}

/** Returns the earliest time that the data of a base has; null unless all its shards follow. */
export function sourceTimeOfBase(
  { manifest, binding }: Base,
  chains: readonly Chain[],
): number | null {
  let timeMs = 0;
  for (const { shard, index } of manifest.parts) {
    const source = binding.lineage?.following[shard];
    if (source?.isFollowing !== true) return null;
    // A snapshot does not record the time of a demotion.
    const changes = chains.find((chain) => chain.shard === shard)?.tail?.following?.changes;
    const demotedMs = changes?.findLast((change) => change.index <= index)?.timeMs ?? 0;
    timeMs = Math.max(timeMs, source.newestMs, demotedMs);
  }
  return timeMs;
}

/** Returns the time up to which a chain that continues the base has the source's writes; Infinity unless it follows. */
export function sourceTimeOfTail({ binding }: Base, { shard, tail }: Chain): number {
  const inBase = binding.lineage?.following[shard];
  const source = tail?.following === undefined ? inBase : followedSourceOf(tail.following);
  return source?.isFollowing === true
    ? Math.max(source.completeMs, inBase?.completeMs ?? 0)
    : Infinity;
}
