/**
 * Divides background work into slices, with one slice in each event-loop iteration, so that a request waits for one
 * slice at most. Clients that pipeline many commands make iterations long. Slices then grow in proportion, so that the
 * work keeps its share of the time.
 */
import type { Clock } from '#base/clock.ts';

/** The interval between two ticks of a busy member. */
export const TICK_MS = 10;
const MIN_SLICE_MS = 0.1;
const MAX_SLICE_MS = 200;
/** A slice takes at most this multiple of the rest of its iteration. */
const MAX_STRETCH = 1.5;
/** Also bounds a slice if the clock does not advance. */
const MAX_STEPS_IN_A_MS = 100;

export class TimeSlices {
  readonly #clock: Clock;
  readonly #step: () => boolean;
  #stretch = 0;
  #leftMs = 0;
  /** The end of the last slice, if the thread has been busy since. Otherwise Infinity. */
  #busySinceMs = Infinity;

  /** @param step does some tens of microseconds of work. It returns false if there is no more to do now. */
  constructor(clock: Clock, step: () => boolean) {
    this.#clock = clock;
    this.#step = step;
  }

  /** Gives the work this share of the time until the next tick. */
  allow(share: number): void {
    this.#leftMs = share * TICK_MS;
    this.#stretch = Math.min(MAX_STRETCH, share / (1 - share));
    if (share === 0) this.#busySinceMs = Infinity;
  }

  /** Runs one slice if time is left. Returns true if the next iteration must follow at once. */
  run(): boolean {
    if (this.#leftMs <= 0) return false;
    const startMs = this.#clock.monotonicMs();
    const busyMs = Math.max(0, startMs - this.#busySinceMs);
    const sliceMs = Math.min(MAX_SLICE_MS, Math.max(MIN_SLICE_MS, busyMs * this.#stretch));
    let hasMore = true;
    let nowMs = startMs;
    for (
      let steps = sliceMs * MAX_STEPS_IN_A_MS;
      hasMore && steps > 0 && nowMs < startMs + sliceMs;
      steps--
    ) {
      hasMore = this.#step();
      nowMs = this.#clock.monotonicMs();
    }
    this.#leftMs -= Math.max(hasMore ? sliceMs : 0, nowMs - startMs);
    // After so long an iteration, the next tick is due at once.
    const continues = hasMore && (this.#leftMs > 0 || busyMs + sliceMs > TICK_MS);
    this.#busySinceMs = continues ? nowMs : Infinity;
    return continues;
  }
}
