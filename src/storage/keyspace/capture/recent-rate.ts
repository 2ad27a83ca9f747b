/** Measures how fast a stream has grown during the last one to two minutes. */

const PERIOD_MS = 60_000;
/** A rate over a shorter time would describe a single command. */
const MIN_SPAN_MS = 1000;

export class RecentRate {
  /** The starts and sums of the previous and the current period. */
  #previousAtMs = 0;
  #previousBytes = 0;
  #currentAtMs = 0;
  #currentBytes = 0;

  add(bytes: number, nowMs: number): void {
    this.#advance(nowMs);
    this.#currentBytes += bytes;
  }

  bytesPerMs(nowMs: number): number {
    this.#advance(nowMs);
    const spanMs = Math.max(MIN_SPAN_MS, nowMs - this.#previousAtMs);
    return (this.#previousBytes + this.#currentBytes) / spanMs;
  }

  #advance(nowMs: number): void {
    const ageMs = nowMs - this.#currentAtMs;
    if (ageMs >= 0 && ageMs < PERIOD_MS) return;
    const isRecent = ageMs >= 0 && ageMs < 2 * PERIOD_MS;
    this.#previousAtMs = isRecent ? this.#currentAtMs : nowMs;
    this.#previousBytes = isRecent ? this.#currentBytes : 0;
    this.#currentAtMs = nowMs;
    this.#currentBytes = 0;
  }
}
