/** The public types of the log module: the options for opening a log, and the state that recovery returns. */
import type { Clock } from '#base/clock.ts';
import type { Entry } from '#protocol/log/entry.ts';
import type { HardState } from '#node/raft/hard-state.ts';
import type { KeyRing } from './cipher.ts';
import type { Files } from './files.ts';
import type { SnapshotDirectory } from './snapshot/files.ts';

export interface LogOptions {
  /** The log's directory, created if missing. Only one process may have it open. */
  readonly directory: string;
  /** Everything up to the request `seq` is durable. Called in order, never from inside `persist`. */
  readonly onPersisted: (seq: number) => void;
  /**
   * Called at most once, when a write or sync fails. The log accepts no further requests (rule W7 in
   * docs/internals/write-path.md).
   */
  readonly onFailed: (error: Error) => void;
  /**
   * Called with true when the disk has no space for the next segment. The log continues until the current segment is
   * full, and then requests wait. Called with false when space is available again.
   */
  readonly onFull?: (full: boolean) => void;
  /** Called when entries that `Log.readIfLoaded` did not have are loaded. */
  readonly onLoaded?: () => void;
  /** Called after each synced write with its duration and size, for metrics. */
  readonly onSync?: (durationMs: number, bytes: number) => void;
  /** Size of a segment file in bytes; default 64 MiB. At least 64 KiB. */
  readonly segmentBytes?: number;
  /** Requests are merged into one write until it has this many bytes; default 4 MiB. */
  readonly maxBatchBytes?: number;
  /** An idle log writes a sync mark within twice this time. Default 50; with 0, only `idle()` writes one. */
  readonly idleMarkMs?: number;
  /** The bytes that must remain free on the disk after creating a segment. Default `reserveFor(segmentBytes)`. */
  readonly reserveBytes?: number;
  /** The clock for request arrival times. It must be the clock that callers use for `oldestUnsyncedMs(nowMs)`. */
  readonly clock?: Clock;
  /**
   * The member's open snapshot directory. A log that lacks the last entry of the newest snapshot restarts after that
   * snapshot. A log that starts after the end of every snapshot is refused. The default, null, skips these checks.
   */
  readonly snapshots?: SnapshotDirectory | null;
  /** The encryption keys. By default there are none, and files are plaintext. */
  readonly keys?: KeyRing;
  /** The file system. Tests pass a simulated one. */
  readonly files?: Files;
}

/** The state found on disk when the log was opened. */
export interface RecoveredLog {
  /** `commit` is at most `lastIndex`. */
  readonly hardState: HardState;
  /** 1 while nothing has been dropped from the head. */
  readonly firstIndex: number;
  /** firstIndex - 1 when the log is empty. */
  readonly lastIndex: number;
  /** Term of the entry firstIndex - 1; 0 when firstIndex is 1. */
  readonly termBefore: number;
  /** The term runs of [firstIndex, lastIndex], ascending. */
  readonly terms: readonly TermRun[];
  /** The configuration entries (kind ENTRY_CONFIG) in the log, ascending. */
  readonly configEntries: readonly Entry[];
  /** The size of the unacknowledged torn write that recovery removed from the end, for the startup log line. */
  readonly cutBytes: number;
}

/** Entries from index `from` to the next run (or the end) have `term`. */
export interface TermRun {
  readonly from: number;
  readonly term: number;
}
