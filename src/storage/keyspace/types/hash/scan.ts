/** Writes a large hash to a snapshot in steps, as it was when the snapshot started, while commands change it. */
import type { Hash } from '#storage/data/hash/hash.ts';
import type { Opening } from '#storage/keyspace/transfer/open-value.ts';
import { TableScan } from '#storage/keyspace/types/table-scan.ts';

export class HashScan extends TableScan {
  readonly #hash: Hash;

  constructor(opening: Opening) {
    const { hash } = opening.store.reader.values;
    super(opening, hash);
    this.#hash = hash;
  }

  protected override pass(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#hash.passField(bytes, start, end);
  }

  protected override emit(): void {
    const { field, value } = this.#hash;
    this.visitor?.field(this, field, value);
    this.count(field.length + value.length);
  }
}
