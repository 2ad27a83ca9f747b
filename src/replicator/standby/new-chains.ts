/** Finds the chains of the shards that the source has added. */
import type { Archive } from '#backup/archive/archive.ts';
import { listChains } from '#backup/archive/load.ts';
import { ifMissing } from '#backup/store/store.ts';
import type { ChainId, ChainStart } from '#backup/timeline/chain.ts';
import { cannotResume } from './errors.ts';
import { originOf } from './locate.ts';
import type { ArchivePosition } from './position.ts';

/** Returns their first positions. A reused name is returned only after its previous stream has ended. */
export async function findNewChains(
  archive: Archive,
  known: readonly ArchivePosition[],
): Promise<ArchivePosition[]> {
  const positions = [...known];
  for (const id of await listChains(archive)) {
    if (positions.some((position) => excludes(position, id))) continue;
    const start = await archive.readChainStart(id);
    if (!(await beginsShard(archive, start))) continue;
    if (start.after.index > 0) {
      throw cannotResume(
        'ArchiveGap',
        `the archive lacks the first entries of source shard ${id.shard}`,
      );
    }
    positions.push(originOf(archive, known[0].epoch, id, start.absentUntilMs));
  }
  return positions.slice(known.length);
}

function excludes({ chain, shard, removed }: ArchivePosition, id: ChainId): boolean {
  if (id.number <= (removed[id.shard] ?? 0)) return true;
  return chain.shard === id.shard && (id.number <= chain.number || !shard.isRetired);
}

/** An archiver that lacks the key of a shard's chain begins a second `New` chain for the same shard. */
async function beginsShard(archive: Archive, start: ChainStart): Promise<boolean> {
  if (start.reason !== 'New') return false;
  const previous = { shard: start.shard, number: start.number - 1 };
  return (
    (await archive.readChainStart(previous).catch(ifMissing(null)))?.incarnation !==
    start.incarnation
  );
}
