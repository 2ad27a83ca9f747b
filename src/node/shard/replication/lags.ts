/**
 * How much time passes until writes are durable and others have them, for metrics. Looked at with ticks and turns
 * rather than with commands, and of the batches only some are timed.
 */
import type { Clock } from '#base/clock.ts';
import { Histogram } from '#base/histogram.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { Batches } from './batches.ts';
import { LogTimes } from './log-times.ts';

/** Of so many batches one is timed. */
const TIMED_EVERY = 4;

export class Lags {
  /** From the end of a batch until it was committed. */
  readonly commits = new Histogram();
  throttledSeconds = 0;
  readonly #batches: Batches;
  readonly #clock: Clock;
  readonly #logTimes = new LogTimes();
  #tickedMs = 0;
  /** Until this batch is committed there is nothing to do. */
  #awaited = 0;
  /** When that was closed, if it is being timed; else 0. */
  #closedMs = 0;

  constructor(batches: Batches, clock: Clock) {
    this.#batches = batches;
    this.#clock = clock;
  }

  /** @param throttled clients are read no further, since too much waits for its commit. */
  tick(nowMs: number, raft: Pick<Raft, 'role' | 'lastIndex'>, throttled: boolean): void {
    if (throttled) this.throttledSeconds += (nowMs - this.#tickedMs) / 1000;
    this.#tickedMs = nowMs;
    if (raft.role === 'leader') {
      this.#logTimes.note(nowMs, raft.lastIndex);
    } else {
      this.#logTimes.forget();
      this.#closedMs = 0;
    }
  }

  /** Batches of this leader may have been committed. */
  look(): void {
    const { committedNumber, openNumber, closedMs } = this.#batches;
    if (committedNumber < this.#awaited) return;
    if (this.#closedMs > 0) {
      this.commits.observe((this.#clock.monotonicMs() - this.#closedMs) / 1000);
      this.#closedMs = 0;
      this.#awaited = committedNumber + TIMED_EVERY - 1;
    } else if (committedNumber < openNumber - 1) {
      this.#awaited = openNumber - 1;
      this.#closedMs = closedMs;
    }
  }

  /** For how long a log that ends with `index` has lacked something, on the leader. */
  secondsBehind(index: number): number {
    return this.#logTimes.ageMs(this.#clock.monotonicMs(), index) / 1000;
  }

  /** The age of the oldest write that is executed and not committed; 0 when there is none. */
  get uncommittedSeconds(): number {
    const { oldestMs } = this.#batches;
    if (oldestMs === Infinity) return 0;
    return Math.max(0, this.#clock.monotonicMs() - oldestMs) / 1000;
  }
}
