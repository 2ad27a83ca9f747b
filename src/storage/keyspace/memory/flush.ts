/**
 * Implements FLUSHALL, FLUSHDB and the deletion of all keys in a slot (a "drop"). The hash tables that hold the keys
 * are detached from the key index in one step, whose cost does not depend on the number of keys. They are later freed
 * in the background (lazy-free.ts), or reattached if the change is undone. A snapshot that is being written still
 * includes the detached keys, because they existed when it started.
 */
import { invariant } from '#base/invariant.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { endOfTables, firstTableOf, TABLE_COUNT, tableOf } from '#storage/keyspace/databases.ts';
import type { DroppedPart } from '#storage/keyspace/effects/undo-log.ts';
import { SlotIndex, TABLE_ROOT_BYTES, TABLE_ROOT_UNITS } from '#storage/keyspace/slot-index.ts';
import type { Store } from '#storage/keyspace/store.ts';

type TableCounts = Pick<DroppedPart, 'counts' | 'expiring' | 'coldBytes'>;

const NO_KEYS: TableCounts = {
  counts: new Int32Array(TABLE_COUNT),
  expiring: new Int32Array(TABLE_COUNT),
  coldBytes: new Float64Array(TABLE_COUNT),
};

/** Deletes all keys. Every key, present or absent, becomes a hazard. */
export function flushAll(store: Store): void {
  store.watches.manyChanged();
  // Keep even an empty index if keys are staged: an import that precedes this flush in the log adds its keys to it.
  if (store.index.size > 0 || (store.recording && store.stagedIndex !== null)) detachAll(store);
  if (!store.recording) return;
  if (!store.undo.possible) {
    const { undo, hazards, openBatch } = store;
    const inFlight = undo.lostFlushes.filter((batch) => batch > hazards.committedBatch);
    undo.lostFlushes = [...inFlight, openBatch];
  }
  store.hazards.raiseAll(store.openBatch);
  store.awaitedBatch = store.openBatch;
  store.recorder.flushAll();
}

function detachAll(store: Store): void {
  const { index, arena } = store;
  notifyWatches(store, 0, TABLE_COUNT, false);
  const deadBytes = store.memory.ofKeys(index.size);
  store.index = new SlotIndex(arena, store.table);
  index.heap.use = 'kept';
  store.forget();
  store.digest.forget();
  keepOrFree(store, partOf(store, index, deadBytes));
}

/** Describes a whole key index as a dropped part. */
function partOf(store: Store, index: SlotIndex, deadBytes: number): DroppedPart {
  const { openBatch: number, memory, stagedIndex } = store;
  const isEstimate = memory.isEstimate || stagedIndex !== null;
  const { roots: root, counts, expiring, coldBytes, heap } = index;
  return {
    number,
    index,
    first: 0,
    root,
    counts,
    expiring,
    coldBytes,
    heap,
    due: [],
    deadBytes,
    isEstimate,
    scanPasses: store.snapshotScan.passes,
  };
}

/** Deletes all keys of the slot, which becomes a hazard as a whole; returns how many there were. */
export function dropSlot(store: Store, slot: number): number {
  const count = dropTables(store, slot, slot, slot + 1);
  if (store.recording) store.hazards.raiseSlot(slot, store.openBatch);
  return count;
}

/** Deletes all keys of a physical database. */
export function dropDatabase(store: Store, physicalDb: number): void {
  dropTables(store, SLOT_COUNT + physicalDb, firstTableOf(physicalDb), endOfTables(physicalDb));
  if (!store.recording) return;
  if (physicalDb === 0) store.hazards.raiseAll(store.openBatch);
  else store.hazards.raiseSlot(SLOT_COUNT + physicalDb, store.openBatch);
}

/** Applies {@link EFFECT.dropSlot}. */
export function applyDrop(store: Store, number: number): void {
  if (number < SLOT_COUNT) dropSlot(store, number);
  else dropDatabase(store, number - SLOT_COUNT);
}

/** Deletes all keys in these tables. `number` is the operand of the effect. */
function dropTables(store: Store, number: number, first: number, end: number): number {
  const { index } = store;
  const count = countOf(index, first, end);
  store.watches.manyChanged();
  if (count > 0) {
    notifyWatches(store, first, end, false);
    keepOrFree(store, detachTables(store, index, first, end, store.memory.ofKeys(count)));
  }
  if (store.recording) {
    store.awaitedBatch = store.openBatch;
    store.recorder.dropSlot(number);
  }
  return count;
}

/**
 * Frees the keys in these tables of an index, without recording an effect or undo data. Returns their number.
 * @param bytes the memory of all keys in the index.
 */
export function discardTables(
  store: Store,
  index: SlotIndex,
  first: number,
  end: number,
  bytes: number,
): number {
  const count = countOf(index, first, end);
  if (count === 0) return 0;
  const deadBytes = Math.floor(bytes * (count / index.size));
  store.lazyFree.releasePart(detachTables(store, index, first, end, deadBytes));
  return count;
}

/** Deletes the keys of slots that another shard now owns. See `KeyspaceCore.dropSlots`. */
export function dropExportedSlots(store: Store, first: number, last: number): number {
  const { index, memory, undo, watches } = store;
  watches.manyChanged(false);
  // Undoing a FLUSHALL must not restore these keys.
  for (const part of undo.parts) {
    if (part.index === null) continue;
    const { index: flushed, deadBytes } = part;
    const { size } = flushed;
    const gone = discardTables(store, flushed, first, last + 1, deadBytes);
    if (gone > 0) part.deadBytes -= Math.floor(deadBytes * (gone / size));
  }
  const count = discardTables(store, index, first, last + 1, memory.ofKeys(index.size));
  watches.tablesWritten(first, last);
  return count;
}

/**
 * Empties the slots whose keys are about to arrive from another shard. Version 0.1.0 could write keys into slots that
 * the shard did not own, and no client could read them.
 */
export function dropStrays(store: Store, arriving: SlotIndex, first: number, last: number): void {
  const indexes = [store.index, ...store.undo.parts.flatMap(({ index }) => index ?? [])];
  for (let slot = first; slot <= last; slot++) {
    if (arriving.counts[slot] === 0 || indexes.every(({ counts }) => counts[slot] === 0)) continue;
    dropExportedSlots(store, slot, slot);
    store.conflicts.report(
      null,
      `keys written to slot ${slot} by a shard that did not own it are deleted`,
    );
  }
}

/** Detaches these tables, which are not all empty, from an index. `deadBytes` is their memory size. */
function detachTables(
  store: Store,
  index: SlotIndex,
  first: number,
  end: number,
  deadBytes: number,
): DroppedPart {
  const counts = index.counts.slice(first, end);
  const expiring = index.expiring.slice(first, end);
  const coldBytes = index.coldBytes.slice(first, end);
  const root = store.arena.alloc(TABLE_ROOT_BYTES * counts.length);
  for (let i = 0; i < counts.length; i++) {
    const from = index.rootOf(first + i);
    const to = root + i * TABLE_ROOT_UNITS;
    copyRoot(store, from, to);
    store.table.initialize(from);
    if (counts[i] > 0) store.snapshotScan.tableDropped(index, first + i, to);
  }
  setCounts(store, index, first, NO_KEYS, counts.length);
  store.forget();
  const { heap } = index;
  const number = store.openBatch;
  return {
    number,
    index: null,
    first,
    root,
    counts,
    expiring,
    coldBytes,
    heap,
    due: [],
    deadBytes,
    isEstimate: true,
    scanPasses: store.snapshotScan.passes,
  };
}

/**
 * Moves the staged keys of these slots into the keyspace. A FLUSHALL in a batch after `committed` follows the import in
 * the log, so it deletes these keys too, and undoing it restores them.
 */
export function adoptStaged(
  store: Store,
  staged: SlotIndex,
  first: number,
  last: number,
  committed: number,
): void {
  const { lostFlushes, parts } = store.undo;
  const lost = lostFlushes.find((batch) => batch > committed);
  const flushed = parts.find(({ index, number }) => index !== null && number > committed);
  if (lost !== undefined && (flushed === undefined || lost <= flushed.number)) {
    discardTables(store, staged, first, last + 1, store.memory.ofKeys(staged.size));
  } else if (flushed === undefined || flushed.index === null) {
    moveTables(store, staged, store.index, first, last + 1);
  } else {
    flushed.deadBytes += store.memory.ofKeys(countOf(staged, first, last + 1));
    moveTables(store, staged, flushed.index, first, last + 1);
  }
}

/** Moves these tables from one index to another, in which they must be empty. */
function moveTables(
  store: Store,
  from: SlotIndex,
  to: SlotIndex,
  first: number,
  end: number,
): void {
  const { table, digest } = store;
  for (let slot = first; slot < end; slot++) {
    const count = from.counts[slot];
    if (count === 0) continue;
    invariant(to.counts[slot] === 0, 'the destination table of moved keys is empty');
    copyRoot(store, from.rootOf(slot), to.rootOf(slot));
    table.initialize(from.rootOf(slot));
    to.setCounts(slot, count, from.expiring[slot], from.coldBytes[slot]);
    from.setCounts(slot, 0, 0, 0);
    digest.markSlot(slot);
    if (from.size > 0) moveExpiries(store, from, to, slot);
  }
  if (from.size === 0) {
    to.heap.takeAll(from.heap);
    store.lazyFree.heapTaken(from.heap, to.heap);
  }
  store.forget();
}

/** Moves the heap entries of a slot whose keys were just moved to `to`. */
function moveExpiries(
  { table, records }: Store,
  from: SlotIndex,
  to: SlotIndex,
  slot: number,
): void {
  if (from.heap.size === 0) return;
  table.begin(to.rootOf(slot));
  for (let record = table.next(); record !== 0; record = table.next()) {
    const heapPosition = records.heapPositionOf(record);
    if (heapPosition === 0) continue;
    const time = from.heap.timeAt(heapPosition - 1);
    from.heap.remove(heapPosition - 1);
    to.heap.insert(record, time);
  }
}

export function countOf({ counts }: SlotIndex, first: number, end: number): number {
  let count = 0;
  for (let table = first; table < end; table++) count += counts[table];
  return count;
}

/** Undoes the newest {@link flushAll}. All later changes must already be undone. */
export function unflush(store: Store): void {
  const part = store.undo.takePart();
  invariant(part !== undefined && part.index !== null, 'a FLUSHALL that is undone was kept');
  invariant(store.index.size === 0, 'changes after a FLUSHALL are undone first');
  store.lazyFree.releasePart({ ...partOf(store, store.index, 0), number: 0 });
  part.heap.use = 'live';
  store.index = part.index;
  store.snapshotScan.tablesRestored(part);
  store.forget();
  store.digest.forget();
  store.digest.markAll();
  store.watches.manyChanged();
  notifyWatches(store, 0, TABLE_COUNT, true);
}

/** Undoes the newest {@link applyDrop}. */
export function undrop(store: Store): void {
  const { index, arena } = store;
  const part = store.undo.takePart();
  invariant(part !== undefined && part.index === null, 'a drop that is undone was kept');
  const { first } = part;
  const { length } = part.counts;
  for (let i = 0; i < length; i++) {
    invariant(index.counts[first + i] === 0, 'changes after a drop are undone first');
    copyRoot(store, part.root + i * TABLE_ROOT_UNITS, index.rootOf(first + i));
  }
  store.snapshotScan.tablesRestored(part);
  arena.free(part.root);
  for (const { record, timeMs } of part.due) index.heap.insert(record, timeMs);
  setCounts(store, index, first, part, length);
  store.forget();
  store.watches.manyChanged();
  notifyWatches(store, first, first + length, true);
}

/** Keeps the dropped tables for undo until their batch is committed, or queues them to be freed. */
function keepOrFree(store: Store, part: DroppedPart): void {
  if (store.recording && store.undo.possible) store.undo.keepPart(part);
  else store.lazyFree.releasePart(part);
}

function copyRoot({ arena }: Store, from: number, to: number): void {
  const fromWords = arena.words[from >>> CHUNK_SHIFT];
  const toWords = arena.words[to >>> CHUNK_SHIFT];
  const fromAt = (from & UNIT_MASK) << WORD_SHIFT;
  const toAt = (to & UNIT_MASK) << WORD_SHIFT;
  for (let i = 0; i < TABLE_ROOT_BYTES / 4; i++) toWords[toAt + i] = fromWords[fromAt + i];
}

function setCounts(
  { digest }: Store,
  index: SlotIndex,
  first: number,
  { counts, expiring, coldBytes }: TableCounts,
  length: number,
): void {
  for (let i = 0; i < length; i++) {
    const table = first + i;
    if (counts[i] === 0 && index.counts[table] === 0) continue;
    index.setCounts(table, counts[i], expiring[i], coldBytes[i]);
    digest.markSlot(table);
  }
}

/** Notifies the watchers of keys in these tables, which were just restored or are about to be dropped. */
function notifyWatches(store: Store, first: number, end: number, areRestored: boolean): void {
  const { watches } = store;
  watches.observer?.tablesChanged(first, end);
  if (!watches.any) return;
  for (const key of watches.keys()) {
    const table = tableOf(key, 0, key.length);
    if (table < first || table >= end) continue;
    if (store.locateKeyUnchecked(key, 0, key.length) === 0) continue;
    if (areRestored) watches.written(key);
    else watches.removed(key);
  }
}
