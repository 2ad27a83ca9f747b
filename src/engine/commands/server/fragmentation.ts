/**
 * Computes the fragmentation metrics of INFO memory and MEMORY STATS: memory that is reserved for keys and values but
 * unused.
 */
import type { InfoData } from './info-data.ts';

/** The size of the chunks in which memory for keys and values is reserved from the operating system. */
const CHUNK_BYTES = 16 * 1024 * 1024;

export interface Fragmentation {
  readonly wastedBytes: number;
  /** The ratio of reserved to used memory for keys and values. */
  readonly allocatorRatio: number;
  /** The ratio of the process's resident memory to what it would be without the wasted bytes. */
  readonly ratio: number;
}

export function fragmentationOf({
  heldBytes,
  reservedBytes,
  residentBytes,
}: InfoData['memory']): Fragmentation {
  const wastedBytes = Math.max(0, reservedBytes - heldBytes);
  return {
    wastedBytes,
    // One chunk is always reserved, however empty, so it does not count as fragmentation.
    allocatorRatio: 1 + Math.max(0, wastedBytes - CHUNK_BYTES) / Math.max(1, heldBytes),
    ratio: residentBytes / Math.max(1, residentBytes - wastedBytes),
  };
}
