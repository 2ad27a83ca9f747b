/** Deletes the expired objects of an archive. Their names contain its cluster ID, so no other archive is affected. */
import { removeBackup } from '#backup/job/stored-backups.ts';
import { chainName, rangeName } from '#backup/timeline/names.ts';
import type { Expired } from '#backup/timeline/retention.ts';
import type { Archive } from './archive.ts';
import { lastRanges, rangeBatches } from './listing.ts';

const REMOVED_AT_ONCE = 1000;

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
  for (const object of bases) await removeBackup(store, object);
  for (const { chain, keepFrom } of ranges) {
    const isObsolete = keepFrom === Infinity;
    const [firstKept = 0] = isObsolete ? [Infinity] : await lastRanges(archive, chain, 1, keepFrom);
    for await (const batch of rangeBatches(archive, chain, 0, firstKept - 1)) {
      for (let at = 0; at < batch.length; at += REMOVED_AT_ONCE) {
        const expired = batch.slice(at, at + REMOVED_AT_ONCE);
        await store.remove(expired.map((first) => rangeName(archive, chain, first)));
      }
    }
    if (isObsolete && chain.number < highest[chain.shard])
      await store.remove([chainName(archive, chain)]);
  }
}
