/**
 * Decides how much time a snapshot's scan and a backup job's download get, so that they run at full speed without
 * clients and slow clients little (docs/internals/snapshots-and-backups.md has the table).
 *
 * A backup gets a share of the time that depends on the latency of this member's log writes, which every client write
 * waits for. That latency rises if the backup takes too much of the command thread, the CPUs or the disk. Busy clients
 * also reveal any other delay, because they then write less.
 *
 * Invariant: a routine scan yields only while the log since its checkpoint is at most a quarter of the bytes scanned.
 * Yielding therefore lengthens the log by at most a quarter of the snapshot's size.
 */
import { TICK_MS } from '#node/shard/missed-ticks.ts';

/** The scan's time for one tick. Each slice runs in its own event-loop iteration. */
export interface Pace {
  readonly sliceMs: number;
  readonly slices: number;
}

/** Counters of the member's work for clients. */
export interface Load {
  /** The size of the log since the last checkpoint. */
  logBytes(): number;
  commandCount(): number;
  readonly disk: { readonly syncCount: number; readonly totalSyncMs: number };
}

export const IDLE: Pace = { sliceMs: 0.5, slices: 40 };
export const URGENT: Pace = { sliceMs: 1, slices: 8 };
export const NORMAL: Pace = { sliceMs: 2, slices: 1 };
export const YIELDING: Pace = { sliceMs: 0.2, slices: 1 };

const LEAD_OVER_LOG = 4;
/** The log may exceed the bytes scanned by this much, as it does at the start of a scan. */
const OUTGROWN_BYTES = 16 << 20;
/** Clients count as active for this long after a command, or after the log has grown. */
const ACTIVE_MS = 50;
/** A backup job repeats its requests more often than this. */
const AWAITED_MS = 1000;

/** The bounds of a backup's share of the time while clients are active, and its steps in each period. */
const MIN_SHARE = 0.025;
const MAX_SHARE = 0.3;
const SHARE_INCREASE = 0.01;
const SHARE_DECREASE = 0.75;
const PERIOD_MS = 100;
/** The share decreases if log writes take this many times as long as without a backup, or their rate drops as much. */
const TOLERATED_SLOWDOWN = 1.25;
/** The rate counts only while a log write is in progress for this part of the time. Otherwise the load has fallen. */
const BUSY_DISK = 0.25;
/** The weight of one period in the usual latency and rate. */
const USUAL_WEIGHT = 0.05;
const BACKUP_SLICE_MS = 0.5;
/** Reading, verifying and sending this much takes about a millisecond. */
const DOWNLOAD_BYTES_PER_MS = 1_000_000;

export class SnapshotPace {
  readonly #load: Load;
  #logBytes = 0;
  #commandCount = 0;
  #writingUntilMs = -Infinity;
  #activeUntilMs = -Infinity;
  #awaitedUntilMs = -Infinity;
  #downloadMs = -Infinity;
  #share = MIN_SHARE;
  /** The mean latency of log writes without a backup; 0 until it is known. */
  #usualSyncMs = 0;
  /** The same for the growth of the log, in bytes per millisecond. */
  #usualRate = 0;
  #periodBytes = 0;
  /** The time and the counters at the start of the current period. */
  #periodMs = -Infinity;
  #syncCount = 0;
  #totalSyncMs = 0;

  constructor(load: Load) {
    this.#load = load;
  }

  /** Records that a backup job is at work. */
  awaited(nowMs: number): void {
    this.#awaitedUntilMs = nowMs + AWAITED_MS;
  }

  isAwaited(nowMs: number): boolean {
    return nowMs < this.#awaitedUntilMs;
  }

  isIdle(nowMs: number): boolean {
    return nowMs >= this.#activeUntilMs;
  }

  /** Call it at each tick. */
  observe(nowMs: number): void {
    const logBytes = this.#load.logBytes();
    const commandCount = this.#load.commandCount();
    if (logBytes > this.#logBytes) this.#writingUntilMs = nowMs + ACTIVE_MS;
    if (logBytes > this.#logBytes || commandCount !== this.#commandCount)
      this.#activeUntilMs = nowMs + ACTIVE_MS;
    this.#periodBytes += Math.max(0, logBytes - this.#logBytes);
    this.#logBytes = logBytes;
    this.#commandCount = commandCount;
    if (nowMs - this.#periodMs >= PERIOD_MS) this.#endPeriod(nowMs);
  }

  /** Returns the pace of a snapshot whose file has reached `doneBytes`. */
  of(nowMs: number, doneBytes: number, needsSpace: boolean): Pace {
    if (this.isIdle(nowMs)) return IDLE;
    if (this.#logBytes > doneBytes + OUTGROWN_BYTES) return URGENT;
    if (this.isAwaited(nowMs)) {
      const timeMs = Math.max(this.#share * TICK_MS, needsSpace ? NORMAL.sliceMs : 0);
      const slices = Math.round(timeMs / BACKUP_SLICE_MS);
      return { sliceMs: timeMs / slices, slices };
    }
    const isAhead = doneBytes >= LEAD_OVER_LOG * this.#logBytes;
    return isAhead && !needsSpace && nowMs < this.#writingUntilMs ? YIELDING : NORMAL;
  }

  /** Returns the milliseconds to wait before the next `bytes` of a download are served. */
  downloadPauseMs(nowMs: number, bytes: number): number {
    this.awaited(nowMs);
    if (this.isIdle(nowMs)) return 0;
    const startMs = Math.max(nowMs, this.#downloadMs);
    this.#downloadMs = startMs + bytes / DOWNLOAD_BYTES_PER_MS / this.#share;
    return startMs - nowMs;
  }

  #endPeriod(nowMs: number): void {
    const { syncCount, totalSyncMs } = this.#load.disk;
    const periodMs = nowMs - this.#periodMs;
    const count = syncCount - this.#syncCount;
    const busyMs = totalSyncMs - this.#totalSyncMs;
    const meanMs = count === 0 ? 0 : busyMs / count;
    const rate = this.#periodBytes / periodMs;
    this.#periodMs = nowMs;
    this.#periodBytes = 0;
    this.#syncCount = syncCount;
    this.#totalSyncMs = totalSyncMs;
    if (this.#usualSyncMs === 0) this.#usualSyncMs = meanMs;
    if (!this.isAwaited(nowMs)) {
      if (count > 0) this.#usualSyncMs += USUAL_WEIGHT * (meanMs - this.#usualSyncMs);
      this.#usualRate += USUAL_WEIGHT * (rate - this.#usualRate);
      this.#share = MIN_SHARE;
      return;
    }
    const isSlower = meanMs > TOLERATED_SLOWDOWN * this.#usualSyncMs;
    const isHeldBack = busyMs > BUSY_DISK * periodMs && TOLERATED_SLOWDOWN * rate < this.#usualRate;
    this.#share =
      isSlower || isHeldBack
        ? Math.max(MIN_SHARE, this.#share * SHARE_DECREASE)
        : Math.min(MAX_SHARE, this.#share + SHARE_INCREASE);
  }
}
