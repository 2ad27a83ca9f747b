/**
 * Defines the entries of the Raft log. An (index, term) pair identifies the same entry on every member (rule R3 in
 * src/node/raft/SPEC.md), so entries are immutable. The payloads that Raft returns are views of memory that it later
 * reuses; `ready.ts` documents how long each stays valid.
 */

/** A log entry. `index` counts from 1 without gaps, and `term` never decreases along the log. */
export interface Entry {
  readonly index: number;
  readonly term: number;
  /** {@link ENTRY_NOOP}, {@link ENTRY_CONFIG}, or the application's own: 2 to 255. */
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** The empty entry that a new leader appends first, so that it has an entry of its own term to commit. */
export const ENTRY_NOOP = 0;

/** A membership change, which takes effect when it is appended. See membership.ts for the payload. */
export const ENTRY_CONFIG = 1;

/** The highest entry kind that fits a message and the disk. */
export const ENTRY_KIND_MAX = 255;

/**
 * The highest *format level* that this program can read. The high four bits of an entry's kind are the level that the
 * entry requires. A program of a lower level is never sent such an entry, and refuses a disk that contains one.
 */
export const FORMAT_LEVEL = 9;

/**
 * The format level of release 0.3.0. Every member reads it, because a peer of a lower level is refused, and a shard
 * announces it before it serves clients. Lower levels occur only in stored data.
 */
export const BASELINE_LEVEL = 8;

export function levelOf(kind: number): number {
  return kind >> 4;
}

/** The assumed size of an entry beyond its payload, on the wire, on disk and in memory. */
export const ENTRY_OVERHEAD_BYTES = 32;

/** Returns the size of `entry` as counted by all limits. */
export function entryBytes(entry: Entry): number {
  return entry.payload.length + ENTRY_OVERHEAD_BYTES;
}
