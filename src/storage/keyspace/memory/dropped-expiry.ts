/**
 * Handles a key that reaches its expiry time after its whole slot or database was deleted (flush.ts) but before the key
 * was freed. The key is removed from the expiry heap. If the deletion can still be undone, its expiry time is saved so
 * that the undo can put it back.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { Table } from '#storage/data/table.ts';
import type { UndoLog } from '#storage/keyspace/effects/undo-log.ts';
import { type SlotIndex, TABLE_ROOT_UNITS } from '#storage/keyspace/slot-index.ts';

/** The part of the store that finds a record in the dropped tables. */
interface DroppedTables {
  readonly table: Table;
  readonly index: SlotIndex;
  readonly undo: Pick<UndoLog, 'parts'>;
  /** Slot and hash of the key located last. */
  readonly slot: number;
  readonly hash: number;
}

/**
 * Removes the top record from the expiry heap and keeps its time with its dropped table. Its key must be the one
 * located last.
 */
export function removeDroppedFromHeap(store: DroppedTables, key: ByteRange): void {
  const { table, undo, slot, hash } = store;
  const { heap } = store.index;
  const record = heap.recordAt(0);
  const timeMs = heap.timeAt(0);
  heap.remove(0);
  for (const { first, root, counts, due } of undo.parts) {
    if (slot < first || slot >= first + counts.length) continue;
    const tableRoot = root + (slot - first) * TABLE_ROOT_UNITS;
    if (table.find(tableRoot, key.bytes, key.start, key.end, hash) !== record) continue;
    due.push({ record, timeMs });
    return;
  }
}
