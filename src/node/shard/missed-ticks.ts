/**
 * Lets background work that runs once per tick catch up when ticks are late. Clients that pipeline many commands make
 * event-loop iterations long, which delays ticks. With a fixed amount of work per tick, background work would then fall
 * behind as the load rises.
 */

/** The interval between two ticks of a busy member. */
export const TICK_MS = 10;

/** The most ticks that are made up for at once. */
const MAX_TICKS = 20;

export class MissedTicks {
  #leftAtMs = Number.POSITIVE_INFINITY;

  /** Returns how many ticks' worth of work is due, from 1 to 20. It exceeds 1 only after {@link leftOver}. */
  take(nowMs: number): number {
    const ticks = Math.floor((nowMs - this.#leftAtMs) / TICK_MS);
    this.#leftAtMs = Number.POSITIVE_INFINITY;
    return Math.max(1, Math.min(MAX_TICKS, ticks));
  }

  /** Records that a tick's work ended at this monotonic time with a backlog. */
  leftOver(nowMs: number): void {
    this.#leftAtMs = nowMs;
  }
}
