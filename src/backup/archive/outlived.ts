/**
 * Records that a cluster kept running when its archiver stopped. A mark names the end of the archive at that moment, so
 * the first range of a later archiver supersedes it.
 */
import { Readable } from 'node:stream';
import { StoreError } from '#backup/store/store.ts';
import { type Chain, endTimeOf } from '#backup/timeline/chain.ts';
import { chainsFolder, outlivedName, parseOutlivedName } from '#backup/timeline/names.ts';
import type { Archive } from './archive.ts';

export async function markOutlived(archive: Archive, chains: readonly Chain[]): Promise<void> {
  const endMs = endTimeOf(chains);
  try {
    await archive.store.create(outlivedName(archive, endMs), 0, Readable.from([]));
  } catch (error) {
    if (!(error instanceof StoreError && error.code === 'Exists')) throw error;
  }
  const superseded = (await markedTimes(archive)).filter((timeMs) => timeMs < endMs);
  await archive.store.remove(superseded.map((timeMs) => outlivedName(archive, timeMs)));
}

export async function isOutlived(archive: Archive, chains: readonly Chain[]): Promise<boolean> {
  const endMs = endTimeOf(chains);
  return (await markedTimes(archive)).some((timeMs) => timeMs >= endMs);
}

async function markedTimes({ store, cluster, clusterId }: Archive): Promise<number[]> {
  const objects = await Array.fromAsync(store.list(`${chainsFolder(cluster)}${clusterId}/`));
  return objects.flatMap(({ name }) => parseOutlivedName(name) ?? []);
}
