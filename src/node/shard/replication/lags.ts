/**
 * Measures, for metrics, commit latency, replication lag and the time for which client input is paused because too much
 * data waits for its commit. To stay cheap, it is updated per tick and event-loop iteration instead of per command, and
 * times only a sample of the batches.
 */
import type { Clock } from '#base/clock.ts';
import { Histogram } from '#base/histogram.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { Batches } from './batches.ts';
import { LogTimes } from './log-times.ts';
import { CommitStages } from './commit-stages.ts';

/** One of this many batches is timed. */
const TIMED_EVERY = 4;

export class Lags {
  /** The time from the close of a batch to its commit. */
  readonly commits = new Histogram();
  readonly stages: CommitStages;
  throttledSeconds = 0;
  readonly #batches: Batches;
  readonly #clock: Clock;
  readonly #logTimes = new LogTimes();
  #tickedMs = 0;
  /** The batch number whose commit triggers the next step. */
  #awaited = 0;
  /** The time at which that batch closed if it is being timed; otherwise 0. */
  #closedMs = 0;

  constructor(batches: Batches, clock: Clock) {
    this.#batches = batches;
    this.#clock = clock;
    this.stages = new CommitStages(batches, clock);
  }

  /** @param throttled client input is throttled because too much data waits for its commit. */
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

  /** Call whenever batches may have been committed. */
  poll(): void {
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

  /** On the leader, returns how long a log that ends at `index` has been behind. */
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
