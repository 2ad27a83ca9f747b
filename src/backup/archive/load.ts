/** Loads the timeline of an archive. It lists the ranges, but reads only the last header of each chain. */
import { BackupJobError } from '#backup/job/errors.ts';
import { findManifest } from '#backup/job/stored-backups.ts';
import { RequestError } from '#backup/store/remote-errors.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import {
  type Base,
  type Chain,
  chainEndingAt,
  type ChainId,
  isSameChain,
  type RangeHeader,
  type Timeline,
} from '#backup/timeline/chain.ts';
import {
  basesPrefix,
  chainsFolder,
  isBaseManifestName,
  parseChainName,
} from '#backup/timeline/names.ts';
import type { Archive } from './archive.ts';
import { BATCH_RANGES, lastRanges } from './listing.ts';
import { isOutlived } from './outlived.ts';
import { prefetched } from './prefetch.ts';

const CONCURRENT_CHAINS = 4;

/** An object that is damaged or needs another key. */
export interface Unreadable {
  readonly error: Error;
  /** The manifest name of its base, or its chain. */
  readonly owner: string | ChainId;
}

export interface LoadedTimeline extends Timeline {
  /** Includes the chains that cannot be read. */
  readonly chainIds: readonly ChainId[];
  /** The timeline omits these objects. */
  readonly unreadable: readonly Unreadable[];
}

/** Returns the IDs of the clusters with this name that have an archive. */
export async function listClusterIds(store: Store, cluster: string): Promise<string[]> {
  const objects = await Array.fromAsync(store.list(chainsFolder(cluster)));
  return [...new Set(objects.flatMap(({ name }) => parseChainName(name)?.clusterId ?? []))];
}

export async function loadTimeline(archive: Archive): Promise<LoadedTimeline> {
  const unreadable: Unreadable[] = [];
  const bases = await loadBases(archive, unreadable);
  const chainIds: ChainId[] = [];
  const chains: Chain[] = [];
  const load = (id: ChainId): Promise<Chain | null> => loadChain(archive, id, unreadable);
  // A shard may be added while the tails are read, and these may already release slots to it.
  for (;;) {
    const added = (await listChains(archive)).filter(
      (id) => !chainIds.some((one) => isSameChain(one, id)),
    );
    if (added.length === 0)
      return { bases, chains, chainIds, unreadable, isOutlived: await isOutlived(archive, chains) };
    chainIds.push(...added);
    for await (const chain of prefetched(added, CONCURRENT_CHAINS, load)) {
      if (chain !== null) chains.push(chain);
    }
  }
}

/** Adds the unreadable manifests to `unreadable`. */
export async function loadBases(archive: Archive, unreadable: Unreadable[]): Promise<Base[]> {
  const bases: Base[] = [];
  for await (const { name } of archive.store.list(basesPrefix(archive))) {
    if (!isBaseManifestName(name)) continue;
    const manifest = await findManifest(archive.store, name).catch(collectInto(unreadable, name));
    if (manifest?.archive === undefined || manifest.cluster.clusterId !== archive.clusterId)
      continue;
    bases.push({ object: name, manifest, binding: manifest.archive });
  }
  return bases;
}

/** True if an object is missing, is damaged or needs another key, as opposed to a failure of the store. */
export function isUnreadable(error: unknown): error is Error {
  if (error instanceof BackupJobError) return error.code === 'Damaged';
  if (!(error instanceof StoreError)) return false;
  if (error.code === 'Missing') return true;
  const isFromStore = error instanceof RequestError || error.cause !== undefined;
  return !isFromStore && (error.code === 'Damaged' || error.code === 'Denied');
}

export async function listChains({ store, cluster, clusterId }: Archive): Promise<ChainId[]> {
  const objects = await Array.fromAsync(store.list(`${chainsFolder(cluster)}${clusterId}/`));
  const ids = objects.flatMap(({ name }) => parseChainName(name) ?? []);
  return ids.sort((one, other) => one.number - other.number);
}

async function loadChain(
  archive: Archive,
  id: ChainId,
  unreadable: Unreadable[],
): Promise<Chain | null> {
  const collect = collectInto(unreadable, id);
  const read = (first: number): Promise<RangeHeader | null> =>
    archive.readHeader(id, first).catch(collect);
  for (let to = Infinity; ;) {
    const indexes = await lastRanges(archive, id, BATCH_RANGES, to);
    const tail = await findTail(indexes, read);
    if (tail !== null) return chainEndingAt(tail);
    if (indexes.length < BATCH_RANGES) break;
    to = indexes[0] - 1;
  }
  const start = await archive.readChainStart(id).catch(collect);
  return start === null ? null : { ...start, tail: null };
}

/** Returns the header before the unreadable end of a chain. It steps back in doubling strides, and then bisects. */
async function findTail(
  indexes: readonly number[],
  read: (firstIndex: number) => Promise<RangeHeader | null>,
): Promise<RangeHeader | null> {
  let tail: RangeHeader | null = null;
  for (let low = 0, high = indexes.length, stride = 1; low < high; stride *= 2) {
    const at: number = tail === null ? Math.max(low, high - stride) : (low + high) >>> 1;
    const header: RangeHeader | null = await read(indexes[at]);
    if (header === null) high = at;
    else [tail, low] = [header, at + 1];
  }
  return tail;
}

function collectInto(
  unreadable: Unreadable[],
  owner: Unreadable['owner'],
): (error: unknown) => null {
  return (error) => {
    if (!isUnreadable(error)) throw error;
    unreadable.push({ error, owner });
    return null;
  };
}
