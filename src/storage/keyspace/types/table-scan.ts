/**
 * The code that large hashes and sets share for being written to a snapshot in steps, as they were when the snapshot
 * started. Both types are stored as one hash table.
 */
import { invariant } from '#base/invariant.ts';
import { MarkedValue, type Opening } from '#storage/keyspace/transfer/open-value.ts';

const MAX_ENTRIES_AT_ONCE = 256;

/** The part of {@link Hash} and {@link SetValue} that a pass uses. */
interface PassedTable {
  open(root: number): void;
  beginPass(root: number): void;
  passSlice(cursor: number, count: number, visit: () => void): number;
}

export abstract class TableScan extends MarkedValue {
  readonly #table: PassedTable;
  /** All entries before this hash have been emitted. */
  #cursor = 0;
  readonly #visit = (): void => this.emit();

  constructor(opening: Opening, table: PassedTable) {
    super(opening, opening.size);
    this.#table = table;
    table.beginPass(opening.address);
  }

  override slice(budget: number): void {
    const table = this.#table;
    table.open(this.address);
    const limit = this.cost + budget;
    while (this.left > 0 && this.cost < limit) {
      const each = (this.cost + 1) / (this.size - this.left + 1);
      const most = Math.min(MAX_ENTRIES_AT_ONCE, 1 + Math.floor((limit - this.cost) / each));
      const count = this.cost === 0 ? 1 : most;
      const before = this.cost;
      this.#cursor = table.passSlice(this.#cursor, count, this.#visit);
      invariant(this.#cursor !== 0 || this.left === 0, 'a pass over a table reaches every entry');
      if (this.cost === before) this.cost++;
    }
  }

  override beforeElement(bytes: Uint8Array, start: number, end: number): void {
    this.#table.open(this.address);
    if (this.pass(bytes, start, end)) this.emit();
  }

  /** Moves to the named entry of the open table and marks it. Returns false if it does not need to be emitted. */
  protected abstract pass(bytes: Uint8Array, start: number, end: number): boolean;

  /** Emits the entry that the reader is at. */
  protected abstract emit(): void;
}
