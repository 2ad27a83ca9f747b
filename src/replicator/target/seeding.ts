/** Uploads the initial snapshots of a following cluster. They hold all data of the source and the first positions. */
import type { SlotRange } from '#base/slot.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import type { ClusterAccess, InitialSnapshotResult, ShardAccess } from '#protocol/backup/task.ts';
import { clientsOf } from '#backup/job/members.ts';
import type { Progress } from '#backup/job/progress.ts';
import { refuseLaterLibraries, uploadContent } from '#backup/job/restore.ts';
import type { Content } from '#backup/job/restore-source.ts';
import { initialRecords } from '#storage/following/records.ts';
import { FOLLOWING_LEVEL, type Positions } from '#storage/following/state.ts';
import { type LibraryMap, NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';
import { isAtLeast } from '#base/engine-version.ts';
import { StopFollowing } from './stop.ts';

export interface InitialCopy {
  /** Opened with `expiry: 'keep'`, because the source may still change a key that has expired by our clock. */
  readonly content: Content;
  /** The slots of each part of the content. Without them, each shard gets the libraries of all parts. */
  readonly slots?: readonly (readonly SlotRange[])[];
  readonly positions: Positions;
}

export async function uploadCopy(
  config: Omit<ReplicatorConfig, 'source'>,
  copy: InitialCopy,
  progress: Progress,
): Promise<InitialSnapshotResult[]> {
  const { content, slots, positions } = copy;
  if (content.leftOut.length > 0) {
    throw new StopFollowing(
      'UnsupportedSource',
      `change the source and create the cluster again, because Holdfast cannot store ${content.leftOut.join('; ')}`,
    );
  }
  if (!isAtLeast(config.engineVersion, '7.3')) refuseLaterLibraries(content);
  return await uploadContent(config, content, progress, (shard) => ({
    following: initialRecords(config.epoch, positions),
    formatLevel: Math.max(FOLLOWING_LEVEL, ...content.heads.map((head) => head.formatLevel)),
    ...(slots && { libraries: librariesFor(shard, content, slots) }),
  }));
}

/** A shard takes its libraries from the source shard that owns its lowest slot. */
function librariesFor(
  shard: ShardAccess,
  content: Content,
  slots: readonly (readonly SlotRange[])[],
): LibraryMap {
  const lowest = Math.min(...shard.slots.map(([first]) => first));
  const file = slots.findIndex((ranges) =>
    ranges.some(([first, last]) => first <= lowest && lowest <= last),
  );
  return file < 0 ? NO_LIBRARIES : content.fileLibraries[file];
}

/**
 * Returns `formed` once any shard is formed, the snapshots if all members hold theirs, and otherwise null. A complete
 * copy must not be replaced, because the controller may have recorded its digests.
 */
export async function inspectCopy(
  cluster: ClusterAccess,
): Promise<'formed' | InitialSnapshotResult[] | null> {
  const shards = await Promise.all(cluster.shards.map((shard) => statusesOf(cluster, shard)));
  if (shards.flat().some((result) => result.status === 'fulfilled' && result.value.formed))
    return 'formed';
  const copies = shards.map((results, at) => {
    const { name, members } = cluster.shards[at];
    const voters = members
      .map(({ memberId }) => memberId)
      .toSorted()
      .join();
    const held = results.map((result) => {
      if (result.status === 'rejected') throw result.reason;
      const { seed } = result.value;
      return seed?.voters.toSorted().join() === voters ? seed : null;
    });
    const first = held.at(0);
    if (!first || held.some((one) => one?.digest !== first.digest)) return null;
    return { shard: name, digest: first.digest, records: first.records };
  });
  return copies.every((copy) => copy !== null) ? copies : null;
}

function statusesOf(
  cluster: ClusterAccess,
  shard: ShardAccess,
): Promise<PromiseSettledResult<MemberStatus>[]> {
  if (shard.members.length === 0)
    return Promise.reject(new Error(`shard ${shard.name} has no members yet`));
  return Promise.allSettled(
    clientsOf(cluster, shard).map((client) => client.status().finally(() => client.close())),
  );
}
