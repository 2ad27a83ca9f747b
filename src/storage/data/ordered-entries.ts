/**
 * Iterates over a table (table.ts) by hash and then by name. Unlike the order of the table's own iterator, this one
 * depends only on the entries, so it survives when the table is rebuilt. The table must not change meanwhile.
 */
import { compareBytes } from '#base/bytes.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from './address.ts';
import type { Arena } from './arena.ts';
import type { Table } from './table.ts';

const SCANNED_AT_ONCE = 512;

export class OrderedEntries {
  readonly #arena: Arena;
  readonly #table: Table;
  #root = 0;
  /** The cursor of the next scan step; -1 after the last. */
  #cursor = -1;
  /** The entries of the last scan step. Entries with the same hash are always in one step. */
  readonly #entries: number[] = [];
  #count = 0;
  #at = 0;
  #lastHash = 0;
  #runStart = 0;
  readonly #add = (entry: number): void => {
    const entries = this.#entries;
    const hash = this.#table.entryHash(entry);
    if (this.#count === 0 || hash !== this.#lastHash) this.#runStart = this.#count;
    this.#lastHash = hash;
    let to = this.#count++;
    entries[to] = entry;
    for (; to > this.#runStart && this.#isBefore(entry, entries[to - 1]); to--) {
      entries[to] = entries[to - 1];
    }
    entries[to] = entry;
  };

  constructor(arena: Arena, table: Table) {
    this.#arena = arena;
    this.#table = table;
  }

  begin(root: number): void {
    this.#root = root;
    this.#cursor = 0;
    this.#count = 0;
    this.#at = 0;
  }

  /** The next entry; 0 when there are no more. */
  next(): number {
    while (this.#at === this.#count) {
      if (this.#cursor === -1) return 0;
      this.#count = 0;
      this.#at = 0;
      this.#cursor = this.#table.scan(this.#root, this.#cursor, SCANNED_AT_ONCE, this.#add) || -1;
    }
    return this.#entries[this.#at++];
  }

  #isBefore(one: number, other: number): boolean {
    const table = this.#table;
    const { bytes } = this.#arena;
    const oneStart = ((one & UNIT_MASK) << BYTE_SHIFT) + table.keyOffset;
    const otherStart = ((other & UNIT_MASK) << BYTE_SHIFT) + table.keyOffset;
    const order = compareBytes(
      bytes[one >>> CHUNK_SHIFT],
      oneStart,
      oneStart + table.keyLength(one),
      bytes[other >>> CHUNK_SHIFT],
      otherStart,
      otherStart + table.keyLength(other),
    );
    return order < 0;
  }
}
