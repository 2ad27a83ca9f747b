/** Measures the keys of a dropped part in short steps, to replace the estimate of its size. It changes no table. */
import type { Table } from '#storage/data/table.ts';
import type { DroppedPart } from '#storage/keyspace/effects/undo-log.ts';
import { TABLE_ROOT_UNITS } from '#storage/keyspace/slot-index.ts';

/** Skipping this many empty tables costs one unit of the budget. */
export const EMPTY_SLOTS_PER_UNIT = 16;

export class PartMeter {
  readonly #table: Table;
  readonly #visit: (record: number) => void;
  #part: DroppedPart | null = null;
  #slot = 0;
  #cursor = 0;
  #bytes = 0;
  #left = 0;

  constructor(table: Table, bytesOf: (record: number) => number) {
    this.#table = table;
    this.#visit = (record) => {
      this.#bytes += bytesOf(record);
      this.#left--;
    };
  }

  /** Measures about `budget` keys, and returns the rest of the budget. Clears `isEstimate` after the last key. */
  measure(part: DroppedPart, budget: number): number {
    if (part !== this.#part) {
      this.#part = part;
      this.#slot = 0;
      this.#cursor = 0;
      this.#bytes = 0;
    }
    for (
      this.#left = budget;
      this.#slot < part.counts.length;
      this.#left -= 1 / EMPTY_SLOTS_PER_UNIT
    ) {
      if (this.#left <= 0) return 0;
      const root = part.root + this.#slot * TABLE_ROOT_UNITS;
      this.#cursor = this.#table.scan(root, this.#cursor, Math.ceil(this.#left), this.#visit);
      if (this.#cursor === 0) this.#slot++;
    }
    part.deadBytes = this.#bytes;
    part.isEstimate = false;
    this.#part = null;
    return Math.floor(this.#left);
  }
}
