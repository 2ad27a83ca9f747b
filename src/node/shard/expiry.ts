/**
 * Implements active expiry: each tick of a primary deletes expired keys within a time budget. The budget grows while
 * there is a backlog, so that deletion keeps up with expiry.
 */
import type { Clock } from '#base/clock.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { MissedTicks, TICK_MS } from './missed-ticks.ts';

const KEYS_IN_A_STEP = 200;
/** Also bounds the work if the clock does not advance during a tick. */
const STEPS_IN_A_MS = 5;
/** The range of the budget: from a fifth of the tick interval to nearly two thirds. */
const MIN_MS = 2;
const MAX_MS = 6;

export class Expiry {
  readonly #keyspace: Keyspace;
  readonly #clock: Clock;
  readonly #missed = new MissedTicks();
  #budgetMs = MIN_MS;

  constructor(keyspace: Keyspace, clock: Clock) {
    this.#keyspace = keyspace;
    this.#clock = clock;
  }

  /**
   * Deletes the keys that were due first.
   * @param effort `active-expire-effort`, 1 to 10.
   */
  tick(effort: number): void {
    const minMs = MIN_MS + ((effort - 1) / 9) * (MAX_MS - MIN_MS);
    this.#budgetMs = Math.max(this.#budgetMs, minMs);
    const missed = this.#missed.take(this.#clock.monotonicMs()) - 1;
    // Deleting a key may take as long as writing it, so each missed tick adds a whole interval.
    const isDone = this.#deleteDue(this.#budgetMs + missed * TICK_MS);
    if (!isDone) this.#missed.leftOver(this.#clock.monotonicMs());
    this.#budgetMs = isDone ? minMs : Math.min(MAX_MS, this.#budgetMs + 1);
  }

  /** Returns false if expired keys remain. */
  #deleteDue(budgetMs: number): boolean {
    this.#keyspace.beginCommand();
    const endMs = this.#clock.monotonicMs() + budgetMs;
    for (let steps = budgetMs * STEPS_IN_A_MS; steps > 0; steps--) {
      if (this.#keyspace.expireSlice(KEYS_IN_A_STEP) < KEYS_IN_A_STEP) return true;
      if (this.#clock.monotonicMs() >= endMs) return false;
    }
    return false;
  }
}
