/**
 * Defines Raft's metadata for snapshots. A snapshot is the state machine after one entry, and allows the log up to that
 * entry to be compacted (dissertation §5).
 */
import type { Membership } from './membership.ts';

/** The metadata of a snapshot file. Its content is opaque to Raft. */
export interface SnapshotMeta {
  /** The last entry that it covers, which is committed. */
  readonly index: number;
  readonly term: number;
  /** The index of the entry that set {@link membership}, or 0 for the initial one. */
  readonly configIndex: number;
  /** The membership that applies at `index`. */
  readonly membership: Membership;
  readonly sizeBytes: number;
}

/** A snapshot that a leader offers. It is fetched from member `from`. */
export interface SnapshotOffer extends SnapshotMeta {
  readonly from: string;
}

/** The index range and terms of a log, including an empty log that starts after `firstIndex - 1`. */
interface LogOutline {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly terms: readonly { readonly from: number; readonly term: number }[];
  readonly termBefore: number;
}

/**
 * Returns true if the log found on disk continues from the last entry of the newest snapshot. Call it when opening a
 * log. It returns false after a crash between publishing a snapshot and restarting the log: the log is then shorter, or
 * has a different entry at that index. Such a log counts as empty, with `snapshot.index + 1` as its next index, because
 * its entries are either covered by the snapshot or were never committed.
 */
export function logContinuesFrom(
  log: LogOutline,
  snapshot: { readonly index: number; readonly term: number },
): boolean {
  if (snapshot.index > log.lastIndex) return false;
  let { termBefore: term } = log;
  for (const run of log.terms) if (run.from <= snapshot.index) term = run.term;
  return term === snapshot.term;
}
