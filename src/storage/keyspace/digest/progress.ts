/** The state of a digest of one large value, which its type computes in steps. */
import { ContentDigest } from './content-digest.ts';

/** Visiting a key or an element takes about as long as hashing this many bytes. */
export const VISIT_BYTES = 128;
/** Number of table entries that one scan call visits. */
const SCANNED_AT_ONCE = 64;

/** Adds more elements to the digest. Returns the size of the value after the last element, and null before. */
export type DigestStep<Value> = (value: Value) => number | null;

interface ScannedTable {
  readonly size: number;
  scan(cursor: number, count: number, visit: () => void): number;
}

export class DigestProgress {
  readonly content = new ContentDigest();
  /** The cost so far, in bytes. */
  bytes = 0;
  /** The current step ends when {@link bytes} reaches this. */
  protected limitBytes = 0;
  #cursor = 0;

  /** Counts an element of this length. Returns false instead if the step is over. */
  affords(length: number): boolean {
    if (this.bytes >= this.limitBytes) return false;
    this.charge(length);
    return true;
  }

  /** Counts an element of this length, even if the step is over. */
  charge(length: number): void {
    this.bytes += VISIT_BYTES + length;
  }

  /** One {@link DigestStep} of a value that is a table. `visit` adds and charges the current entry. */
  scan(table: ScannedTable, visit: () => void): number | null {
    do this.#cursor = table.scan(this.#cursor, SCANNED_AT_ONCE, visit);
    while (this.#cursor !== 0 && this.bytes < this.limitBytes);
    return this.#cursor === 0 ? table.size : null;
  }
}
