/**
 * Decides how much of the command thread a snapshot's scan gets.
 *
 * - `yielding`: clients are writing, and the snapshot is well ahead of the log that they add.
 * - `normal`: no client is writing, the log is catching up, or the member needs the disk space or memory that the end
 *   of the snapshot frees.
 * - `awaited`: a backup job waits for the file.
 *
 * Invariant: a scan yields only while the log since its checkpoint is at most a quarter of the bytes scanned. Yielding
 * therefore lengthens the log by at most a quarter of the snapshot's size.
 */

export type Pace = 'yielding' | 'normal' | 'awaited';

const LEAD_OVER_LOG = 4;
/** Clients count as writing for this long after the log has grown. */
const WRITING_MS = 50;
/** A backup job repeats its request more often than this. */
const AWAITED_MS = 1000;

export class SnapshotPace {
  #logBytes = 0;
  #writingUntilMs = -Infinity;
  #awaitedUntilMs = -Infinity;

  /** Records that a backup job waits for a file that this member does not have yet. */
  awaited(nowMs: number): void {
    this.#awaitedUntilMs = nowMs + AWAITED_MS;
  }

  /** Call it at each tick with the size of the log since the last checkpoint. */
  observe(nowMs: number, logBytes: number): void {
    if (logBytes > this.#logBytes) this.#writingUntilMs = nowMs + WRITING_MS;
    this.#logBytes = logBytes;
  }

  /** Returns the pace of a snapshot whose file has reached `doneBytes`. */
  of(nowMs: number, doneBytes: number, needsSpace: boolean): Pace {
    if (nowMs < this.#awaitedUntilMs) return 'awaited';
    const isAhead = doneBytes >= LEAD_OVER_LOG * this.#logBytes;
    return isAhead && !needsSpace && nowMs < this.#writingUntilMs ? 'yielding' : 'normal';
  }
}
