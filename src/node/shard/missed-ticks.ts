/**
 * Work that is done a part in every tick keeps its share of the time when ticks come late. Deep pipelines make long
 * turns: with parts of a fixed size, the more the clients did, the less would be cleared up behind them.
 */

/** The interval between two ticks of a busy member. */
export const TICK_MS = 10;

/** No more are made up for at once. */
const MOST_TICKS = 20;

export class MissedTicks {
  #leftAtMs = Number.POSITIVE_INFINITY;

  /** How many ticks' parts are due at this monotonic time, from 1 to 20; more than 1 only after {@link leftOver}. */
  take(nowMs: number): number {
    const ticks = Math.floor((nowMs - this.#leftAtMs) / TICK_MS);
    this.#leftAtMs = Number.POSITIVE_INFINITY;
    return Math.max(1, Math.min(MOST_TICKS, ticks));
  }

  /** A part has ended at this monotonic time, and there is more to do. */
  leftOver(nowMs: number): void {
    this.#leftAtMs = nowMs;
  }
}
