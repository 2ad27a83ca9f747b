/**
 * Tracks the median fsync latency of the log over the last seconds in which the disk had work, so that a single scrape
 * can identify a slow disk. A brief spike does not change the median. A stalled disk completes no fsync, so its waiting
 * time is used as the sample. A timer takes the samples, so they add no work to the write path.
 */
import type { HistogramCounts } from '#base/histogram.ts';

const PUNCTUAL_MS = 10;
const KEPT_SAMPLES = 15;
/** The minimum number of samples for a meaningful median. */
const MIN_SAMPLES = 5;
/** Samples expire, so that a disk that recovered while idle is not reported as slow indefinitely. */
const FORGOTTEN_AFTER_MS = 300_000;

export class SyncMedian {
  readonly #durations: HistogramCounts;
  readonly #samples: { readonly atMs: number; readonly seconds: number }[] = [];
  #syncs = 0;
  #sumSeconds = 0;

  constructor(durations: HistogramCounts) {
    this.#durations = durations;
  }

  /**
   * Takes one sample. Call it about once a second.
   * @param waitingMs how long the disk has had pending work without completing any.
   * @param lateMs how late this call is. A busy thread also sees sync completions late, which is not the disk's fault.
   */
  sample(nowMs: number, waitingMs: number, lateMs: number): void {
    const { counts, sumSeconds } = this.#durations;
    let syncs = 0;
    for (let bucket = 0; bucket < counts.length; bucket++) syncs += counts[bucket];
    const ended = syncs - this.#syncs;
    if (ended === 0 && waitingMs === 0) return;
    const seconds = ended === 0 ? waitingMs / 1000 : (sumSeconds - this.#sumSeconds) / ended;
    this.#syncs = syncs;
    this.#sumSeconds = sumSeconds;
    // A sample from a busy thread counts as fast. If it were skipped, the few punctual samples would decide the median.
    const wasBusy = lateMs > PUNCTUAL_MS && lateMs / 1000 > seconds / 4;
    this.#samples.push({ atMs: nowMs, seconds: wasBusy ? 0 : seconds });
    if (this.#samples.length > KEPT_SAMPLES) this.#samples.shift();
  }

  /** Returns the median, or 0 if there were too few recent writes or the thread was too busy to measure. */
  seconds(nowMs: number): number {
    const recent = this.#samples
      .filter(({ atMs }) => nowMs - atMs < FORGOTTEN_AFTER_MS)
      .map(({ seconds }) => seconds)
      .toSorted((one, other) => one - other);
    return recent.length < MIN_SAMPLES ? 0 : recent[(recent.length - 1) >> 1];
  }
}
