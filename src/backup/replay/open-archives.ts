/** Finds the archives that a task may mean. A cluster name can belong to several cluster IDs. */
import { Archive } from '#backup/archive/archive.ts';
import { listClusterIds, type LoadedTimeline, loadTimeline } from '#backup/archive/load.ts';
import type { ArchiveSource } from '#protocol/backup/archive-tasks.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import type { Store } from '#backup/store/store.ts';
import { chooseCluster, describeClusters } from '#backup/timeline/cluster-choice.ts';
import { summaryOf } from '#backup/timeline/lineage.ts';
import { isAfterBase, isBoundTo } from '#backup/timeline/windows.ts';
import type { Candidate } from './choice.ts';

export interface OpenArchive extends Candidate {
  readonly archive: Archive;
  readonly timeline: LoadedTimeline;
}

export async function clusterIdsOf(
  store: Store,
  { cluster, clusterId }: ArchiveSource,
): Promise<string[]> {
  return clusterId === '' ? await listClusterIds(store, cluster) : [clusterId];
}

/** Rejects unless at least one archive has a base backup. */
export async function openArchives(store: Store, source: ArchiveSource): Promise<OpenArchive[]> {
  const opened: OpenArchive[] = [];
  for (const clusterId of await clusterIdsOf(store, source)) {
    const archive = new Archive(store, { cluster: source.cluster, clusterId });
    opened.push({ clusterId, archive, timeline: await loadTimeline(archive) });
  }
  if (opened.some(({ timeline }) => timeline.bases.length > 0)) return opened;
  const cluster = source.cluster + (source.clusterId === '' ? '' : ` with ID ${source.clusterId}`);
  const message = opened.some(({ timeline }) => timeline.chains.length > 0)
    ? `the log archive of ${cluster} in ${store.location} has no base backup: wait until the archiver has completed one`
    : `${store.location} has no log archive of ${cluster}: check the name, the location and spec.pointInTimeRecovery`;
  throw firstUnreadable(opened) ?? new BackupJobError('NoArchive', message);
}

/**
 * Returns the archive that the name means. Throws `Ambiguous` if the user must choose.
 * @param timeMs Infinity for the newest cluster of a line of descent.
 */
export function chooseArchive(
  archives: readonly OpenArchive[],
  { cluster, namespace = '' }: ArchiveSource,
  timeMs: number,
): OpenArchive {
  const summaries = archives.map(({ clusterId, timeline }) => summaryOf(clusterId, timeline));
  const chosenId = chooseCluster(summaries, { namespace, timeMs });
  const chosen = archives.find(({ clusterId }) => clusterId === chosenId);
  if (chosen !== undefined) return chosen;
  const fault = `several clusters named ${cluster} have an archive`;
  const fix = 'set --cluster-id or restoreFrom.clusterId to one of';
  throw new BackupJobError('Ambiguous', `${fault}: ${fix} ${describeClusters(summaries)}`);
}

/** Returns the error of an object that is damaged or needs another key. */
export function firstUnreadable(archives: readonly OpenArchive[]): Error | undefined {
  return archives.flatMap(({ timeline }) => timeline.unreadable).at(0)?.error;
}

/** Like {@link firstUnreadable}, without the objects that precede the newest base and so cannot hold a later time. */
export function firstUnreadableAtEnd(archives: readonly OpenArchive[]): Error | undefined {
  const atEnd = archives.flatMap(({ timeline: { bases, unreadable } }) => {
    const newest = bases.at(-1);
    if (newest === undefined) return unreadable;
    return unreadable.filter(({ owner }) =>
      typeof owner === 'string'
        ? owner > newest.object
        : isBoundTo(newest, owner) || isAfterBase(newest, owner),
    );
  });
  return atEnd.at(0)?.error;
}
