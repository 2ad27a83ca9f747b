/**
 * Deleting what is past its time, a bounded part in every tick of a primary. While more is past its time than a tick
 * gets done, the next ones take longer, so that keys do not come faster than they go.
 */
import type { Clock } from '#base/clock.ts';
import type { Keyspace } from '#node/keyspace/keyspace.ts';
import { MissedTicks, TICK_MS } from './missed-ticks.ts';

const KEYS_IN_A_STEP = 200;
/** Also a bound where the clock stands still while a tick runs. */
const STEPS_IN_A_MS = 5;
/** A fifth of the time between two ticks, and nearly two thirds. */
const LEAST_MS = 2;
const MOST_MS = 6;

export class Expiry {
  readonly #keyspace: Keyspace;
  readonly #clock: Clock;
  readonly #missed = new MissedTicks();
  #budgetMs = LEAST_MS;

  constructor(keyspace: Keyspace, clock: Clock) {
    this.#keyspace = keyspace;
    this.#clock = clock;
  }

  /**
   * Deletes the keys that were due first.
   * @param effort `active-expire-effort`, 1 to 10.
   */
  tick(effort: number): void {
    const leastMs = LEAST_MS + ((effort - 1) / 9) * (MOST_MS - LEAST_MS);
    this.#budgetMs = Math.max(this.#budgetMs, leastMs);
    const missed = this.#missed.take(this.#clock.monotonicMs()) - 1;
    // to delete a key may take as long as to write it
    const isDone = this.#deleteDue(this.#budgetMs + missed * TICK_MS);
    if (!isDone) this.#missed.leftOver(this.#clock.monotonicMs());
    this.#budgetMs = isDone ? leastMs : Math.min(MOST_MS, this.#budgetMs + 1);
  }

  /** False when more is due. */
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
