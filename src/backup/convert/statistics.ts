/**
 * Collects statistics while a snapshot file is read: the bytes in each slot and the number of keys outside database 0.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import { DATABASE_MAP_TABLE, tableOf } from '#storage/keyspace/databases.ts';
import { OP_OPEN, OP_PART } from '#storage/snapshot/format.ts';
import type { OpListener, OpReader } from '#storage/snapshot/op-reader.ts';

/** The statistics of one file. */
export class SnapshotStatistics implements OpListener {
  /** The number of keys in databases other than 0. */
  furtherKeys = 0;
  /** The number of bytes that the keys of each slot occupy in the file. */
  readonly slotBytes = new Float64Array(SLOT_COUNT);
  /** The slot of each unfinished large value, by record number. */
  readonly #slots = new Map<number, number>();

  onOp(ops: OpReader): void {
    const { key, number, kind, start, end, pieces } = ops;
    const bytes = end - start + pieces.length;
    if (kind === OP_PART) {
      this.#add(this.#slots.get(number) ?? 0, bytes);
      if (ops.isLast) this.#slots.delete(number);
      return;
    }
    const table = tableOf(key.bytes, key.start, key.end);
    if (table > DATABASE_MAP_TABLE) this.furtherKeys++;
    this.#add(table, bytes);
    if (kind === OP_OPEN) this.#slots.set(number, table);
  }

  /** Databases other than 0 count as slot 0, because a shard that has them owns all slots. */
  #add(table: number, bytes: number): void {
    this.slotBytes[table < SLOT_COUNT ? table : 0] += bytes;
  }
}
