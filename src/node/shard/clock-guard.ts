/**
 * Detects jumps between the wall clock and the monotonic clock. A jump means that the time was set, or that the machine
 * was suspended and the lease may have expired while the monotonic clock was stopped. After a jump, the primary must
 * renew its lease before it replies (rule W5 in docs/internals/write-path.md).
 *
 * Each check compares the difference between the two clocks with a reference value. The reference follows the
 * difference at a limited rate, instead of being reset at each check, so that many small jumps cannot add up unnoticed
 * within a lease.
 *
 * The two clocks cannot be read at the same instant. If the thread is descheduled between the reads, the wall clock
 * appears to be ahead. A check that finds a difference therefore measures again. A real jump is still there.
 */
import type { Clock } from '#base/clock.ts';

/** The drift that does not count as a jump, as a fraction of the elapsed time. */
const FOLLOWED_PART = 0.05;
/** The error of an uninterrupted measurement. The wall clock has a resolution of one millisecond. */
const PRECISION_MS = 2;
const MAX_MEASUREMENTS = 5;

export class ClockGuard {
  /** By how many milliseconds the wall clock ran ahead of (or, negative, behind) the monotonic one. */
  lastJumpMs = 0;
  readonly #clock: Clock;
  readonly #toleranceMs: number;
  #offsetMs: number;
  #checkedMs: number;

  /** @param toleranceMs the largest difference, beyond the allowed drift, that is ignored (clock slewing, rounding). */
  constructor(clock: Clock, toleranceMs: number) {
    this.#clock = clock;
    this.#toleranceMs = toleranceMs;
    this.#checkedMs = clock.monotonicMs();
    this.#offsetMs = this.#measureOffsetMs();
  }

  /** Returns true once for each jump since the last check. */
  jumped(): boolean {
    const nowMs = this.#clock.monotonicMs();
    let offsetMs = this.#clock.wallMs() - nowMs;
    if (Math.abs(offsetMs - this.#offsetMs) > Math.min(PRECISION_MS, this.#toleranceMs)) {
      offsetMs = this.#measureOffsetMs();
    }
    const byMs = offsetMs - this.#offsetMs;
    const followedMs = (nowMs - this.#checkedMs) * FOLLOWED_PART;
    this.#checkedMs = nowMs;
    if (Math.abs(byMs) > this.#toleranceMs) {
      this.lastJumpMs = byMs;
      this.#offsetMs = offsetMs;
      return true;
    }
    this.#offsetMs += Math.max(-followedMs, Math.min(followedMs, byMs));
    return false;
  }

  /**
   * Returns the wall clock minus the monotonic clock, from two reads with no delay between them. If every attempt is
   * delayed, the result is too large, so the error drops a lease and does not extend one.
   */
  #measureOffsetMs(): number {
    for (let attempt = 1; ; attempt++) {
      const beforeMs = this.#clock.monotonicMs();
      const wallMs = this.#clock.wallMs();
      const delayMs = this.#clock.monotonicMs() - beforeMs;
      if (delayMs <= PRECISION_MS / 2 || attempt === MAX_MEASUREMENTS) return wallMs - beforeMs;
    }
  }
}

/**
 * Returns the tolerance of a {@link ClockGuard}: at most a quarter of the margin between the lease and the election
 * timeout. The rest of the margin covers clocks that run at different rates.
 */
export function clockToleranceMs(
  clockJumpMs: number,
  electionTimeoutMs: number,
  leaseFraction: number,
): number {
  return Math.min(clockJumpMs, (electionTimeoutMs * (1 - leaseFraction)) / 4);
}
