/**
 * A sparse index from log index to position in the segment files. It stores the position of the first entry of each
 * segment, of the first entry after a truncation, and otherwise of one entry per 16 KiB of log. Between two stored
 * positions, entries are consecutive in the file, so a reader scans forward from the nearest one. Memory use is 40
 * bytes per 16 KiB of log.
 */
import { invariant } from '#base/invariant.ts';

const SPACING_BYTES = 16 * 1024;
const FIELDS = 5;

/** The location of an entry's record. */
export interface Position {
  readonly index: number;
  /** The segment's ordinal. */
  readonly ordinal: number;
  /** The file offset of the record. */
  readonly recordAt: number;
  /** The file offset of the enclosing batch. */
  readonly batchAt: number;
  /** The file offset at which the records of that batch end. */
  readonly batchEnd: number;
}

export class PositionIndex {
  #fields = new Float64Array(64 * FIELDS);
  #count = 0;
  #forced = true;

  /** Records the position of entry `index`, which is the newest entry. */
  append(
    index: number,
    ordinal: number,
    recordAt: number,
    batchAt: number,
    batchEnd: number,
  ): void {
    if (!this.#forced) {
      const last = (this.#count - 1) * FIELDS;
      const sameSegment = this.#fields[last + 1] === ordinal;
      if (sameSegment && recordAt - this.#fields[last + 2] < SPACING_BYTES) return;
    }
    const at = this.#count * FIELDS;
    if (at === this.#fields.length) {
      const grown = new Float64Array(this.#fields.length * 2);
      grown.set(this.#fields);
      this.#fields = grown;
    }
    this.#fields[at] = index;
    this.#fields[at + 1] = ordinal;
    this.#fields[at + 2] = recordAt;
    this.#fields[at + 3] = batchAt;
    this.#fields[at + 4] = batchEnd;
    this.#count++;
    this.#forced = false;
  }

  /** Removes the points of entries with index >= from. The next appended entry gets its own point. */
  truncate(from: number): void {
    while (this.#count > 0 && this.#fields[(this.#count - 1) * FIELDS] >= from) this.#count--;
    this.#forced = true;
  }

  /** Forgets everything. */
  clear(): void {
    this.#count = 0;
    this.#forced = true;
  }

  /** Forgets the points in segments before `ordinal`. */
  dropSegments(ordinal: number): void {
    let first = 0;
    while (first < this.#count && this.#fields[first * FIELDS + 1] < ordinal) first++;
    this.#fields.copyWithin(0, first * FIELDS, this.#count * FIELDS);
    this.#count -= first;
    if (this.#count === 0) this.#forced = true;
  }

  /** The first entry in segment `ordinal` or a later one; null if there is none. */
  firstIndexFrom(ordinal: number): number | null {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#fields[middle * FIELDS + 1] < ordinal) low = middle + 1;
      else high = middle;
    }
    return low < this.#count ? this.#fields[low * FIELDS] : null;
  }

  /** Ordinal of the segment with the entry `index`, which exists. */
  ordinalOf(index: number): number {
    return this.#fields[this.find(index) * FIELDS + 1];
  }

  /** Number of the last point at or before `index`; the point exists. */
  find(index: number): number {
    let low = 0;
    let high = this.#count - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#fields[middle * FIELDS] <= index) low = middle;
      else high = middle - 1;
    }
    invariant(
      this.#count > 0 && this.#fields[low * FIELDS] <= index,
      'the entry must be in the log',
    );
    return low;
  }

  /** The point with this number, or null when there are fewer. */
  point(number: number): Position | null {
    if (number >= this.#count) return null;
    const at = number * FIELDS;
    return {
      index: this.#fields[at],
      ordinal: this.#fields[at + 1],
      recordAt: this.#fields[at + 2],
      batchAt: this.#fields[at + 3],
      batchEnd: this.#fields[at + 4],
    };
  }
}
