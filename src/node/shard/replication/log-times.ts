/**
 * Samples a primary's last log index over time, to convert a follower's lag from entries into time. Older samples are
 * sparser: under continuous writes, old times are accurate to a few percent and recent times to 100 ms.
 *
 * Invariant: times and indexes increase from sample to sample.
 */
const APART_MS = 100;
const SAMPLES = 128;

export class LogTimes {
  readonly #times = new Float64Array(SAMPLES);
  readonly #indexes = new Float64Array(SAMPLES);
  #count = 0;

  /** Samples `lastIndex` ten times per second. Call it often. */
  note(nowMs: number, lastIndex: number): void {
    const newest = this.#count - 1;
    if (newest >= 0) {
      if (nowMs - this.#times[newest] < APART_MS || lastIndex <= this.#indexes[newest]) return;
      if (newest === SAMPLES - 1) this.#thin(nowMs);
    }
    this.#times[this.#count] = nowMs;
    this.#indexes[this.#count] = lastIndex;
    this.#count++;
  }

  /** Clears the samples after a step-down, because the log may be truncated. */
  forget(): void {
    this.#count = 0;
  }

  /** Returns how long the log has had entries after `index`; 0 if it has none or they are not sampled yet (100 ms). */
  ageMs(nowMs: number, index: number): number {
    for (let i = 0; i < this.#count; i++) {
      if (this.#indexes[i] > index) return Math.max(0, nowMs - this.#times[i]);
    }
    return 0;
  }

  /** Drops the sample whose removal leaves the smallest gap relative to its age. */
  #thin(nowMs: number): void {
    const times = this.#times;
    let least = Infinity;
    let at = 0;
    for (let i = 0; i < SAMPLES - 1; i++) {
      const before = i === 0 ? 2 * times[0] - times[1] : times[i - 1];
      const gap = (times[i + 1] - before) / (nowMs - times[i]);
      if (gap >= least) continue;
      least = gap;
      at = i;
    }
    times.copyWithin(at, at + 1);
    this.#indexes.copyWithin(at, at + 1);
    this.#count--;
  }
}
