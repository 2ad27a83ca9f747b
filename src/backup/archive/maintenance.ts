/** Deletes the expired objects of an archive, and finds ranges that another program has deleted. */
import { removeBackup } from '#backup/job/stored-backups.ts';
import type { Chain } from '#backup/timeline/chain.ts';
import { chainName, rangeName } from '#backup/timeline/names.ts';
import type { Expired } from '#backup/timeline/retention.ts';
import type { Archive } from './archive.ts';

/**
 * Deletes the bases before their ranges, so that an interruption leaves no base that cannot be replayed.
 * @param highest the highest chain number of each shard. That chain's object stays, so that no number is used twice.
 */
export async function prune(
  archive: Archive,
  { bases, ranges }: Expired,
  highest: Readonly<Record<string, number>>,
): Promise<void> {
  const { store } = archive;
  for (const { object } of bases) await removeBackup(store, object);
  for (const { chain, keepFrom } of ranges) {
    const isObsolete = keepFrom === Infinity;
    const earlier = (await archive.listRanges(chain)).filter((first) => first <= keepFrom);
    const expired = isObsolete ? earlier : earlier.slice(0, -1);
    await store.remove(expired.map((first) => rangeName(archive, chain, first)));
    if (isObsolete && chain.number < highest[chain.shard])
      await store.remove([chainName(archive, chain)]);
  }
}

/** True if a range between `index` and the tail is missing. It counts the ranges, and reads only one header. */
export async function lacksRanges(archive: Archive, chain: Chain, index: number): Promise<boolean> {
  const { tail } = chain;
  if (tail === null || index > tail.last.index) return false;
  const indexes = (await archive.listRanges(chain)).filter(
    (first) => first <= tail.after.index + 1,
  );
  const start = indexes.findLastIndex((first) => first <= index);
  if (start < 0) return true;
  const { sequence } = await archive.readHeader(chain, indexes[start]);
  return indexes.length - start <= tail.sequence - sequence;
}
