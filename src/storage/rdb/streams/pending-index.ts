/** Finds the pending entries of a consumer group in RDB input by their IDs, without an object for each. */
import { compareBytes } from '#base/bytes.ts';
import { ID_BYTES } from '#storage/data/stream/parts.ts';
import type { RdbInput } from '#storage/rdb/input.ts';

export class PendingIndex {
  /** The number of entries that no consumer has taken. */
  left: number;
  readonly #bytes: Uint8Array;
  /** The offset of each entry, ordered by ID. */
  readonly #offsets: number[] = [];
  readonly #isTaken: Uint8Array;

  /** Reads the group's list of pending entries. */
  constructor(input: RdbInput) {
    this.#bytes = input.bytes;
    this.left = input.length();
    for (let i = 0; i < this.left; i++) {
      this.#offsets.push(input.skip(ID_BYTES + 8));
      input.length();
    }
    this.#offsets.sort((one, other) => this.#compare(one, other));
    this.#isTaken = new Uint8Array(this.left);
  }

  /** Returns the offset of the delivery time and count of the ID at `idAt`; 0 if it is not pending or already taken. */
  take(idAt: number): number {
    const offsets = this.#offsets;
    let [low, high] = [0, offsets.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(offsets[middle], idAt) < 0) low = middle + 1;
      else high = middle;
    }
    if (this.#isTaken[low] !== 0 || this.#compare(offsets[low], idAt) !== 0) return 0;
    this.#isTaken[low] = 1;
    this.left--;
    return offsets[low] + ID_BYTES;
  }

  #compare(one: number, other: number): number {
    return compareBytes(this.#bytes, one, one + ID_BYTES, this.#bytes, other, other + ID_BYTES);
  }
}
