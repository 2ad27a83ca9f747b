/** Hands out in steps what is one table when it is large: hashes and sets. */
import { invariant } from '#base/invariant.ts';
import { MarkedValue, type Opening } from '#node/keyspace/transfer/open-value.ts';

const MOST_ENTRIES_AT_ONCE = 256;

/** What {@link Hash} and {@link SetValue} have in common for a pass. */
interface PassedTable {
  open(root: number): void;
  beginPass(root: number): void;
  passSlice(cursor: number, count: number, visit: () => void): number;
}

export abstract class MarkedTable extends MarkedValue {
  readonly #table: PassedTable;
  /** All before this hash have been handed out. */
  #cursor = 0;
  readonly #visit = (): void => this.handOut();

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
      const most = Math.min(MOST_ENTRIES_AT_ONCE, 1 + Math.floor((limit - this.cost) / each));
      const count = this.cost === 0 ? 1 : most;
      const before = this.cost;
      this.#cursor = table.passSlice(this.#cursor, count, this.#visit);
      invariant(this.#cursor !== 0 || this.left === 0, 'a pass over a table comes to each entry');
      if (this.cost === before) this.cost++;
    }
  }

  override beforeElement(bytes: Uint8Array, start: number, end: number): void {
    this.#table.open(this.address);
    if (this.pass(bytes, start, end)) this.handOut();
  }

  /** Goes to the entry of this name in the open table; false when it is not to be handed out any more. */
  protected abstract pass(bytes: Uint8Array, start: number, end: number): boolean;

  /** Hands out the entry that the reader is at. */
  protected abstract handOut(): void;
}
