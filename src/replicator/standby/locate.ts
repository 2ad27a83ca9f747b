/** Finds the source's archive, its newest base backup, and the positions at which its chains continue that base. */
import { Archive } from '#backup/archive/archive.ts';
import { listClusterIds, loadTimeline } from '#backup/archive/load.ts';
import { readHead } from '#backup/job/restore-source.ts';
import { firstUnreadableAtEnd, openArchives } from '#backup/replay/open-archives.ts';
import type { Store } from '#backup/store/store.ts';
import type { Base, Chain, ChainId } from '#backup/timeline/chain.ts';
import { chooseCluster, describeClusters } from '#backup/timeline/cluster-choice.ts';
import { type ArchiveSummary, summaryOf } from '#backup/timeline/lineage.ts';
import { type Coverage, coveragesOf, isAfterBase } from '#backup/timeline/windows.ts';
import { ShardTracker } from '#storage/feed/shard-tracker.ts';
import type { ArchiveSourceConfig } from '#protocol/replicator/config.ts';
import { archiveFault } from './errors.ts';
import type { ArchivePosition } from './position.ts';
import { stateOf } from './source-shard.ts';

export type SourceName = Pick<ArchiveSourceConfig, 'clusterName' | 'clusterId'>;

/**
 * The target may have the same name and location as its source. No namespace comes first, because the namespace of a
 * standby is more likely to hold an earlier standby than the source.
 */
export async function findArchive(
  store: Store,
  source: SourceName,
  targetId: string,
): Promise<Archive> {
  const cluster = source.clusterName;
  const all = source.clusterId === '' ? await listClusterIds(store, cluster) : [source.clusterId];
  const ids = all.filter((id) => id !== targetId);
  if (ids.length === 1) return new Archive(store, { cluster, clusterId: ids[0] });
  if (ids.length === 0) {
    const fix = "check spec.follow.archive and that cluster's spec.pointInTimeRecovery";
    throw archiveFault(
      'NoArchive',
      `${store.location} has no log archive of another cluster named ${cluster}: ${fix}`,
    );
  }
  const summaries: ArchiveSummary[] = [];
  for (const clusterId of ids) {
    const timeline = await loadTimeline(new Archive(store, { cluster, clusterId }));
    summaries.push(summaryOf(clusterId, timeline));
  }
  // A target that has standbys is being demoted, and follows one of them.
  const standbys = summaries.filter(({ sourceId }) => sourceId === targetId);
  const candidates = standbys.length > 0 ? standbys : summaries;
  const clusterId = chooseCluster(candidates, { namespace: '', timeMs: Infinity });
  if (clusterId !== null) return new Archive(store, { cluster, clusterId });
  const fix = `set spec.follow.archive.clusterId to one of ${describeClusters(summaries)}`;
  throw archiveFault(
    'Ambiguous',
    `${store.location} has archives of several clusters named ${cluster}: ${fix}`,
  );
}

/** Returns the newest base with its chains. Rejects if a gap or a fork follows it. */
export async function newestCoverage(archive: Archive): Promise<Coverage> {
  const opened = await openArchives(archive.store, archive);
  const unreadable = firstUnreadableAtEnd(opened);
  if (unreadable !== undefined) throw unreadable;
  const { bases, chains } = opened[0].timeline;
  const [coverage] = coveragesOf({ bases: bases.slice(-1), chains });
  const isAfterGap = (chain: Chain): boolean =>
    isAfterBase(coverage.base, chain) && !coverage.chains.includes(chain);
  const broken = chains.find(isAfterGap);
  if (broken === undefined) return coverage;
  const fault = `the archive of source shard ${broken.shard} has a gap after the newest base backup`;
  throw archiveFault(
    'ArchiveGap',
    `${fault}: wait until the source's archiver has taken the next one`,
  );
}

/** Returns the position before the first entry of a shard. */
export function originOf(
  { clusterId }: Archive,
  epoch: number,
  { shard, number }: ChainId,
  timeMs: number,
): ArchivePosition {
  return {
    clusterId,
    epoch,
    chain: { shard, number },
    index: 0,
    checksum: null,
    timeMs,
    rangeIndex: 1,
    shard: stateOf(new ShardTracker()),
    removed: {},
    awaited: null,
    offered: null,
  };
}

export async function basePositions(
  archive: Archive,
  { manifest, binding }: Base,
  epoch: number,
): Promise<ArchivePosition[]> {
  const removed = Object.fromEntries(
    Object.entries(binding.highest).filter(([shard]) => !(shard in binding.chains)),
  );
  const positions: ArchivePosition[] = [];
  for (const part of manifest.parts) {
    const chain = { shard: part.shard, number: binding.chains[part.shard] };
    const slots = part.slots.map(([first, last]) => ({ first, last, epoch: 1 }));
    const tracker = new ShardTracker({ start: await readHead(archive.store, part), slots });
    positions.push({
      ...originOf(archive, epoch, chain, part.shardTimeMs || Date.parse(manifest.startedAt)),
      index: part.index,
      rangeIndex: part.index + 1,
      shard: stateOf(tracker),
      removed,
    });
  }
  return positions;
}
