/**
 * Tracks which elements of a changing list a snapshot scan has not emitted yet. They form ranges of elements that are
 * unchanged since the scan started. Each range has its current index and its original index.
 *
 * Invariant: the ranges are sorted, do not overlap and are not empty.
 */

/** Elements [at, at + count) had the indexes [first, first + count). */
export interface Stretch {
  at: number;
  first: number;
  count: number;
}

export class ListRegions {
  /** The ranges that remain to be emitted, from head to tail. */
  readonly stretches: Stretch[];

  constructor(size: number) {
    this.stretches = [{ at: 0, first: 0, count: size }];
  }

  /** Adjusts the ranges for an element that is inserted before `index`, or at the end. */
  inserted(index: number): void {
    const { stretches } = this;
    for (let i = stretches.length - 1; i >= 0; i--) {
      const stretch = stretches[i];
      const end = stretch.at + stretch.count;
      if (end <= index) return;
      if (stretch.at < index) this.#split(i, index, index);
      const after = stretches[stretch.at < index ? i + 1 : i];
      after.at++;
    }
  }

  /** Adjusts the ranges for the removal of [index, index + count), which must already be emitted. */
  removed(index: number, count: number): void {
    for (let i = this.stretches.length - 1; i >= 0; i--) {
      const stretch = this.stretches[i];
      if (stretch.at < index) return;
      stretch.at -= count;
    }
  }

  /** Marks the elements [from, to) of this range as emitted. */
  handedOut(stretch: Stretch, from: number, to: number): void {
    const { stretches } = this;
    const i = stretches.indexOf(stretch);
    const end = stretch.at + stretch.count;
    if (from > stretch.at && to < end) {
      this.#split(i, from, to);
    } else if (from > stretch.at) {
      stretch.count = from - stretch.at;
    } else if (to < end) {
      stretch.first += to - stretch.at;
      stretch.count = end - to;
      stretch.at = to;
    } else {
      stretches.splice(i, 1);
    }
  }

  /** Splits a range into [at, from) and [to, end). */
  #split(i: number, from: number, to: number): void {
    const stretch = this.stretches[i];
    const end = stretch.at + stretch.count;
    const first = stretch.first + to - stretch.at;
    stretch.count = from - stretch.at;
    this.stretches.splice(i + 1, 0, { at: to, first, count: end - to });
  }
}
