/**
 * Derives a wall clock with microsecond precision. The wall clock counts whole milliseconds, so the fraction comes from
 * the monotonic clock. A reading always lies within the wall clock's current millisecond.
 */
import type { Clock } from './clock.ts';

/** Returns the time in the millisecond `ms` that is nearest to `micros`. */
export function withinMillisecond(micros: number, ms: number): number {
  const first = Math.floor(ms) * 1000;
  return Math.max(first, Math.min(first + 999, micros));
}

export class MicrosecondClock {
  readonly #clock: Clock;
  /** The estimated wall clock minus the monotonic clock. Each reading that contradicts the wall clock corrects it. */
  #offsetMicros = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whole microseconds since the Unix epoch. */
  wallMicros(): number {
    // In this order, a preemption between the two reads can only lower the offset. An offset that is too high would
    // repeat the last microsecond for the rest of a millisecond.
    const wallMs = this.#clock.wallMs();
    const monotonicMicros = Math.floor(this.#clock.monotonicMs() * 1000);
    const micros = withinMillisecond(monotonicMicros + this.#offsetMicros, wallMs);
    this.#offsetMicros = micros - monotonicMicros;
    return micros;
  }
}
