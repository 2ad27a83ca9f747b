/**
 * Tracks which elements of a changing list a snapshot scan has not emitted yet. They form ranges of elements that are
 * unchanged since the scan started. Each range has its current index and its original index.
 *
 * Invariant: the ranges are sorted, do not overlap and are not empty.
 */

/** Elements [at, at + count) had the indexes [first, first + count). */
export interface ListRange {
  at: number;
  first: number;
  count: number;
}

export class ListRegions {
  /** The ranges that remain to be emitted, from head to tail. */
  readonly ranges: ListRange[];

  constructor(size: number) {
    this.ranges = [{ at: 0, first: 0, count: size }];
  }

  /** Adjusts the ranges for an element that is inserted before `index`, or at the end. */
  inserted(index: number): void {
    const { ranges } = this;
    for (let i = ranges.length - 1; i >= 0; i--) {
      const range = ranges[i];
      const end = range.at + range.count;
      if (end <= index) return;
      if (range.at < index) this.#split(i, index, index);
      const after = ranges[range.at < index ? i + 1 : i];
      after.at++;
    }
  }

  /** Adjusts the ranges for the removal of [index, index + count), which must already be emitted. */
  removed(index: number, count: number): void {
    for (let i = this.ranges.length - 1; i >= 0; i--) {
      const range = this.ranges[i];
      if (range.at < index) return;
      range.at -= count;
    }
  }

  /** Marks the elements [from, to) of this range as emitted. */
  markEmitted(range: ListRange, from: number, to: number): void {
    const { ranges } = this;
    const i = ranges.indexOf(range);
    const end = range.at + range.count;
    if (from > range.at && to < end) {
      this.#split(i, from, to);
    } else if (from > range.at) {
      range.count = from - range.at;
    } else if (to < end) {
      range.first += to - range.at;
      range.count = end - to;
      range.at = to;
    } else {
      ranges.splice(i, 1);
    }
  }

  /** Splits a range into [at, from) and [to, end). */
  #split(i: number, from: number, to: number): void {
    const range = this.ranges[i];
    const end = range.at + range.count;
    const first = range.first + to - range.at;
    range.count = from - range.at;
    this.ranges.splice(i + 1, 0, { at: to, first, count: end - to });
  }
}
