/**
 * Decides how much time a snapshot's scan and a backup job's download get, so that they run at full speed unless
 * clients wait for this member (docs/internals/snapshots-and-backups.md has the table).
 *
 * Invariant: a scan yields only while the log since its checkpoint is at most a quarter of the data. Yielding therefore
 * lengthens the log by at most that much.
 */
import type { Permit } from './bulk-permits.ts';

/** The member's work for clients. */
export interface Load {
  /** The size of the log since the last checkpoint. */
  logBytes(): number;
  commandCount(): number;
  isLeader(): boolean;
  /** See `BulkPermits.request`. */
  requestPermit(nowMs: number): Permit;
}

/** Shares of the command thread's time. */
export const FULL = 1;
export const NORMAL = 0.25;
export const YIELDING = 0.02;

const LEAD_OVER_LOG = 4;
/** The log may exceed the bytes scanned by this much, as it does at the start of a scan. */
const OUTGROWN_BYTES = 16 << 20;
/** Clients count as active for this long after a command, or after the log has grown. */
const ACTIVE_MS = 50;
/** A backup job repeats its requests more often than this. */
const AWAITED_MS = 1000;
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
    this.#logBytes = logBytes;
    this.#commandCount = commandCount;
  }

  /** Without writes, no commit can be delayed, so all members may work at once. */
  #permit(nowMs: number): Permit {
    const permit = this.#load.requestPermit(nowMs);
    return nowMs < this.#writingUntilMs ? permit : 'granted';
  }

  /** Returns the share of a scan of `dataBytes` whose file has reached `doneBytes`. */
  of(nowMs: number, doneBytes: number, dataBytes: number, needsSpace: boolean): number {
    const permit = this.#permit(nowMs);
    if (this.#isUnhindered(permit, nowMs)) return FULL;
    const leadBytes = needsSpace ? Infinity : LEAD_OVER_LOG * this.#logBytes;
    if (permit === 'queued' && dataBytes >= leadBytes) return YIELDING;
    if (this.#logBytes > doneBytes + OUTGROWN_BYTES) return FULL;
    return permit === 'none' && doneBytes >= leadBytes && !this.isAwaited(nowMs)
      ? YIELDING
      : NORMAL;
  }

  /** Returns the milliseconds to wait before the next `bytes` of a download are served. */
  downloadPauseMs(nowMs: number, bytes: number): number {
    this.awaited(nowMs);
    if (this.#isUnhindered(this.#permit(nowMs), nowMs)) return 0;
    const startMs = Math.max(nowMs, this.#downloadMs);
    this.#downloadMs = startMs + bytes / DOWNLOAD_BYTES_PER_MS / NORMAL;
    return startMs - nowMs;
  }

  #isUnhindered(permit: Permit, nowMs: number): boolean {
    return this.isIdle(nowMs) || (permit === 'granted' && !this.#load.isLeader());
  }
}
