/**
 * How long a sync of the log usually takes at present, so that one scrape can tell a slow disk: the median over the
 * last seconds in which the disk had work. A hiccup does not move it; a disk that stands still does, though it ends no
 * sync. It is fed by a timer, and costs the write path nothing.
 */
import type { HistogramCounts } from '#base/histogram.ts';

const PUNCTUAL_MS = 10;
const KEPT_LOOKS = 15;
/** Fewer say nothing of what is usual. */
const LEAST_LOOKS = 5;
/** A disk that was mended while nobody writes is not called slow for ever. */
const FORGOTTEN_AFTER_MS = 300_000;

export class UsualSync {
  readonly #durations: HistogramCounts;
  readonly #looks: { readonly atMs: number; readonly seconds: number }[] = [];
  #syncs = 0;
  #sumSeconds = 0;

  constructor(durations: HistogramCounts) {
    this.#durations = durations;
  }

  /**
   * About once a second.
   * @param waitingMs for how long the disk has had work and finished none
   * @param lateMs how late this look comes: a thread that is busy hears as late of its disk, which is not to blame
   */
  look(nowMs: number, waitingMs: number, lateMs: number): void {
    const { counts, sumSeconds } = this.#durations;
    let syncs = 0;
    for (let bucket = 0; bucket < counts.length; bucket++) syncs += counts[bucket];
    const ended = syncs - this.#syncs;
    if (ended === 0 && waitingMs === 0) return;
    const seconds = ended === 0 ? waitingMs / 1000 : (sumSeconds - this.#sumSeconds) / ended;
    this.#syncs = syncs;
    this.#sumSeconds = sumSeconds;
    // It counts as fast: were it left out, the few looks that a busy thread makes in time would decide.
    const wasBusy = lateMs > PUNCTUAL_MS && lateMs / 1000 > seconds / 4;
    this.#looks.push({ atMs: nowMs, seconds: wasBusy ? 0 : seconds });
    if (this.#looks.length > KEPT_LOOKS) this.#looks.shift();
  }

  /** 0: too little was written of late, or the thread was too busy to tell. */
  seconds(nowMs: number): number {
    const recent = this.#looks
      .filter(({ atMs }) => nowMs - atMs < FORGOTTEN_AFTER_MS)
      .map(({ seconds }) => seconds)
      .toSorted((one, other) => one - other);
    return recent.length < LEAST_LOOKS ? 0 : recent[(recent.length - 1) >> 1];
  }
}
