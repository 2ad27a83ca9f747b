/**
 * Lists the ranges of a chain, which may be millions. Memory is bounded whatever the order in which a store lists them,
 * and a request for a few indexes lists only the names near them.
 */
import type { Store } from '#backup/store/store.ts';
import type { ChainId } from '#backup/timeline/chain.ts';
import { type ArchiveId, parseRangeName, rangePrefixes } from '#backup/timeline/names.ts';

/** The number of indexes that one pass over a listing selects. */
export const BATCH_RANGES = 1 << 18;
/** In entries. */
const FIRST_SPAN = 100_000;
const MAX_INDEX = Number.MAX_SAFE_INTEGER;
/** A search for preceding ranges looks back this many entries, and then this many times as far. */
const SEARCH_FACTOR = 1000;

type Located = ArchiveId & { readonly store: Store };

export interface StoredRange {
  readonly firstIndex: number;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

/** Yields the ranges whose first index is from `from` to `to`, in any order. */
export async function* scanRanges(
  archive: Located,
  chain: ChainId,
  from: number,
  to: number,
): AsyncGenerator<StoredRange> {
  const last = Math.min(to, MAX_INDEX);
  if (from > last) return;
  for (const prefix of rangePrefixes(archive, chain, from, last)) {
    for await (const { name, sizeBytes, modifiedMs } of archive.store.scan(prefix)) {
      const firstIndex = parseRangeName(name) ?? -1;
      if (from <= firstIndex && firstIndex <= last) yield { firstIndex, sizeBytes, modifiedMs };
    }
  }
}

/** Yields the first indexes from `from` to `to` in ascending order, as batches that are not empty. */
export async function* rangeBatches(
  archive: Located,
  chain: ChainId,
  from: number,
  to: number,
): AsyncGenerator<number[]> {
  // The listed span grows, so that a caller that stops early lists little.
  for (let next = from, span = FIRST_SPAN; next <= Math.min(to, MAX_INDEX);) {
    const last = Math.min(to, next + span - 1);
    const batch = await select(scanRanges(archive, chain, next, last), BATCH_RANGES, 'lowest');
    if (batch.length > 0) yield batch;
    next = (batch.length === BATCH_RANGES ? batch[batch.length - 1] : last) + 1;
    if (batch.length < BATCH_RANGES / 10) span *= 10;
  }
}

/** Returns the `count` highest first indexes up to `to`, in ascending order. */
export async function lastRanges(
  archive: Located,
  chain: ChainId,
  count: number,
  to = Infinity,
): Promise<number[]> {
  for (let span = count * SEARCH_FACTOR - 1; ; span *= SEARCH_FACTOR) {
    const from = to === Infinity ? 0 : Math.max(0, to - span);
    const found = await select(scanRanges(archive, chain, from, to), count, 'highest');
    if (found.length === count || from === 0) return found;
  }
}

async function select(
  ranges: AsyncIterable<StoredRange>,
  count: number,
  end: 'lowest' | 'highest',
): Promise<number[]> {
  const indexes = new Float64Array(2 * count);
  let length = 0;
  const shrink = (): void => {
    indexes.subarray(0, length).sort();
    if (end === 'highest' && length > count) indexes.copyWithin(0, length - count, length);
    length = Math.min(length, count);
  };
  for await (const { firstIndex } of ranges) {
    if (length === indexes.length) shrink();
    indexes[length++] = firstIndex;
  }
  shrink();
  return Array.from(indexes.subarray(0, length));
}
