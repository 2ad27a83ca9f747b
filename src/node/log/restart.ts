/**
 * Decides on opening whether the member continues from its log or restarts the log, which means discarding all entries
 * and continuing after the newest snapshot.
 *
 * A crash can occur after a fetched snapshot is stored but before the log restarts. A local snapshot can also cover
 * entries that are durable on a majority but not in this member's log. In both cases the log lacks the snapshot's last
 * entry, which is committed, and any conflicting entries in the log will never be committed. The log therefore restarts
 * after the snapshot. Before any entry is discarded, the entire snapshot is read and verified. A damaged snapshot is
 * excluded and the next older one is used.
 */
import { LogCorruptionError, LogWithoutSnapshotError, SnapshotDamagedError } from './errors.ts';
import type { LogIndex } from './log-index.ts';
import type { Restart } from './recovery.ts';
import type { SnapshotDirectory } from './snapshot/files.ts';

/**
 * Returns the entry after which the log must restart, or null if the log continues unchanged. Throws
 * {@link LogWithoutSnapshotError}, {@link LogCorruptionError} or a system error.
 * @param commit the highest index known to be committed
 */
export function restartAfter(
  directory: string,
  index: LogIndex,
  commit: number,
  snapshots: SnapshotDirectory,
): Restart | null {
  const before = index.firstIndex - 1;
  for (;;) {
    const newest = snapshots.files.at(-1);
    if (newest === undefined || newest.index < before) {
      if (before === 0) return null;
      throw new LogWithoutSnapshotError(directory, index.firstIndex, newest?.index ?? 0);
    }
    const held = newest.index <= index.lastIndex ? index.terms.termAt(newest.index) : -1;
    if (held === newest.term) return null;
    if (held !== -1 && newest.index <= Math.max(commit, before)) {
      const what = `committed entry ${newest.index} has term ${held} in the log, but term ${newest.term} in the snapshot`;
      throw new LogCorruptionError(directory, 0, what);
    }
    if (isIntact(snapshots, newest.index)) return newest;
  }
}

function isIntact(snapshots: SnapshotDirectory, index: number): boolean {
  try {
    snapshots.check(index);
    return true;
  } catch (error) {
    if (!(error instanceof SnapshotDamagedError)) throw error;
    snapshots.markDamaged(index, error);
    return false;
  }
}
