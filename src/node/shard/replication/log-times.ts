/**
 * When the log of a primary had how many entries: tells for how long somebody has lacked what he lacks. Samples get
 * sparser with their age: while writes go on, what is long ago is known to some percent, and what is recent to a tenth
 * of a second.
 *
 * Invariant: times and indexes rise from sample to sample.
 */
const APART_MS = 100;
const SAMPLES = 128;

export class LogTimes {
  readonly #times = new Float64Array(SAMPLES);
  readonly #indexes = new Float64Array(SAMPLES);
  #count = 0;

  /** Call often; looks at `lastIndex` ten times a second. */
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

  /** This member leads no more: its log may get shorter. */
  forget(): void {
    this.#count = 0;
  }

  /** For how long the log has had more than `index`; 0 when it has not, or not for a tenth of a second. */
  ageMs(nowMs: number, index: number): number {
    for (let i = 0; i < this.#count; i++) {
      if (this.#indexes[i] > index) return Math.max(0, nowMs - this.#times[i]);
    }
    return 0;
  }

  /** Drops the sample without which the gap is the smallest, measured by its age. */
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
