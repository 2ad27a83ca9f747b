/** Counts what is in snapshot files that are read: how much lies where. */
import { SLOT_COUNT } from '#base/slot.ts';
import { PLACES_TABLE, tableOf } from '#node/keyspace/databases.ts';
import { OP_OPEN, OP_PART } from '#node/snapshot/format.ts';
import type { OpListener, OpReader } from '#node/snapshot/op-reader.ts';

/** Of one file. */
export class Census implements OpListener {
  /** Keys in other databases than 0. */
  furtherKeys = 0;
  /** Bytes that the keys of each slot take in the file. */
  readonly slotBytes = new Float64Array(SLOT_COUNT);
  /** Slots of large values, by their numbers. */
  readonly #slots = new Map<number, number>();

  seen(ops: OpReader): void {
    const { key, number, kind, start, end, pieces } = ops;
    const bytes = end - start + pieces.length;
    if (kind === OP_PART) {
      this.#add(this.#slots.get(number) ?? 0, bytes);
      if (ops.isLast) this.#slots.delete(number);
      return;
    }
    const table = tableOf(key.bytes, key.start, key.end);
    if (table > PLACES_TABLE) this.furtherKeys++;
    this.#add(table, bytes);
    if (kind === OP_OPEN) this.#slots.set(number, table);
  }

  /** Further databases count as slot 0: who has them has all slots. */
  #add(table: number, bytes: number): void {
    this.slotBytes[table < SLOT_COUNT ? table : 0] += bytes;
  }
}
