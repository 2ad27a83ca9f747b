/**
 * Records where each batch spends the time until its commit. The stages follow each other:
 * - `batching`: the batch stays open until the previous one is on the primary's disk or committed.
 * - `replication`: until enough followers have it on disk to form a majority together with the primary.
 * - `primary_disk`: until the primary has it on disk too, or one more follower.
 */
import { Histogram } from '#base/histogram.ts';
import type { Clock } from '#base/clock.ts';
import type { Batches } from './batches.ts';

/** If more batches are in flight, the oldest ones are not recorded. */
const MAX_IN_FLIGHT = 256;

export class CommitStages {
  readonly durations = {
    batching: new Histogram(),
    replication: new Histogram(),
    primary_disk: new Histogram(),
  };
  readonly #batches: Batches;
  readonly #clock: Clock;
  /** By batch number: the time at which its current stage began. */
  readonly #sinceMs = new Float64Array(MAX_IN_FLIGHT);
  /** The newest batch that has waited while open, and the newest ones that have ended each stage. */
  #waiting = 0;
  #closed = 0;
  #replicated = 0;
  #committed = 0;

  constructor(batches: Batches, clock: Clock) {
    this.#batches = batches;
    this.#clock = clock;
  }

  /** The open batch has effects and cannot close yet. */
  waits(): void {
    const { openNumber } = this.#batches;
    if (this.#waiting === openNumber) return;
    this.#waiting = openNumber;
    this.#sinceMs[openNumber % MAX_IN_FLIGHT] = this.#clock.monotonicMs();
  }

  /** Call it after each close of a batch. */
  closed(): void {
    const { openNumber, closedMs, committedNumber } = this.#batches;
    const number = openNumber - 1;
    if (this.#waiting !== number) this.#sinceMs[number % MAX_IN_FLIGHT] = closedMs;
    this.#end(this.durations.batching, number, closedMs);
    this.#closed = number;
    this.#skipTo(Math.max(committedNumber, openNumber - MAX_IN_FLIGHT));
  }

  /** @param replicatedIndex see `Raft.replicatedIndex`. With 0, the batches in flight are not recorded. */
  poll(replicatedIndex: number): void {
    if (replicatedIndex === 0) this.#skipTo(this.#closed);
    if (this.#committed === this.#closed) return;
    const { committedNumber } = this.#batches;
    if (committedNumber === this.#committed && !this.#isNextWithin(replicatedIndex)) return;
    const nowMs = this.#clock.monotonicMs();
    while (this.#isNextWithin(replicatedIndex))
      this.#end(this.durations.replication, ++this.#replicated, nowMs);
    while (this.#committed < Math.min(committedNumber, this.#replicated))
      this.#end(this.durations.primary_disk, ++this.#committed, nowMs);
  }

  #isNextWithin(index: number): boolean {
    return (
      this.#replicated < this.#closed && this.#batches.lastIndexOf(this.#replicated + 1) <= index
    );
  }

  #skipTo(number: number): void {
    this.#replicated = Math.max(this.#replicated, number);
    this.#committed = Math.max(this.#committed, number);
  }

  #end(stage: Histogram, number: number, nowMs: number): void {
    stage.observe((nowMs - this.#sinceMs[number % MAX_IN_FLIGHT]) / 1000);
    this.#sinceMs[number % MAX_IN_FLIGHT] = nowMs;
  }
}
