/**
 * The point-in-time scan that snapshots use. It passes ("emits") every record to a visitor as it was when the scan
 * started, in bounded steps, while the keyspace changes. It proceeds through the hash tables of the key index, but a
 * record that is about to change is emitted first if it has not been emitted yet. For large values, this applies to
 * each element (large-values.ts).
 *
 * Each scan has a number modulo 8, its *epoch* (unrelated to slot map epochs). A record gets the current epoch when it
 * is emitted or created, so the records with a different epoch are the ones that remain to be emitted. An abandoned
 * scan leaves records with older epochs, and the next complete scan updates them all. Too many abandoned scans would
 * reuse such an old epoch and skip its records. The sixth abandoned scan in a row therefore runs to its end, updating
 * epochs but emitting nothing.
 *
 * For a cold key, the scan only marks the item in the tier. The marked items are emitted last (../tier/sweeper.ts).
 */
import type { ByteRange } from '#base/byte-range.ts';
import { invariant } from '#base/invariant.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { Table } from '#storage/data/table.ts';
import { TABLE_COUNT } from '#storage/keyspace/databases.ts';
import type { DroppedPart } from '#storage/keyspace/effects/undo-log.ts';
import { MAX_PREFETCH_KEYS } from '#storage/keyspace/prefetch.ts';
import {
  EPOCH_MASK,
  EPOCH_SHIFT,
  HEADER_BYTES,
  STUB_TAG,
  TYPE_MASK,
  TYPE_STRING,
} from '#storage/keyspace/record.ts';
import { type SlotIndex, TABLE_ROOT_UNITS } from '#storage/keyspace/slot-index.ts';
import type { Tier } from '#storage/keyspace/tier/tier.ts';
import type { LargeValues } from './large-values.ts';
import { BYTES_PER_UNIT } from './open-value.ts';
import type { RecordReader } from './record-reader.ts';
import type { ScanVisitor } from './scan-visitor.ts';

/** An epoch may be reused only when no record can still have it. */
const MAX_ABANDONED = EPOCH_MASK - 1;
/** Skipping this many empty slots costs as much as one record. */
const EMPTY_SLOTS_PER_RECORD = 32;
/** The assumed cost of a record before any is measured, which keeps the first step short too. */
const FIRST_COST = 8;
/** The cost of a small collection. */
const COLLECTION_COST = 4;
/** The size of a cache line, and the most that is prefetched of a string record. */
const LINE_WORDS = 16;
const PREFETCH_WORDS = 20 * LINE_WORDS;

/** The part of the store that the point-in-time scan uses. */
interface ScanStore {
  readonly arena: Arena;
  readonly table: Table;
  readonly reader: RecordReader;
  readonly index: SlotIndex;
  readonly stagedIndex: SlotIndex | null;
  readonly large: LargeValues;
  readonly lazyFree: { scanning: boolean };
  readonly tier: Pick<Tier, 'marks'> | null;
  /** Slot and hash of the key located last. */
  readonly slot: number;
  readonly hash: number;
}

export class SnapshotScan {
  active = false;
  /** The current epoch. The scan does not emit records that have it. */
  epoch = 0;
  /** Number of scans that have started. */
  begun = 0;
  /** The number, as counted by {@link begun}, of the last scan that emitted everything and was not abandoned. */
  completed = 0;
  /** Number of scans that have updated the epochs of all records in the key index. */
  passes = 0;
  /** The last step ended early, because it waits for the tier file. */
  isWaiting = false;
  readonly #store: ScanStore;
  /** Null if the scan was abandoned but continues to its end to update the epochs. */
  #visitor: ScanVisitor | null = null;
  #index: SlotIndex | null = null;
  #slot = 0;
  #cursor = 0;
  /** Roots of the tables that were dropped during the scan. They are scanned last. */
  #dropped: number[] = [];
  /** The first dropped table for each table number. Later ones contain only keys that are newer than the scan. */
  readonly #firstDropped = new Map<number, number>();
  #abandoned = 0;
  /** The cost and number of the records in the current step, and the moving average of the cost per record. */
  #cost = 0;
  #seen = 0;
  #costEach = FIRST_COST;
  /** Records that the current step has found but not emitted yet. Empty between steps. */
  readonly #found = new Int32Array(MAX_PREFETCH_KEYS);
  #foundCount = 0;
  /** Accumulates the prefetched words, so that the compiler cannot eliminate the reads. */
  prefetched = 0;
  readonly #visit = (record: number): void => {
    this.#seen++;
    this.#cost++;
    this.#found[this.#foundCount++] = record;
    if (this.#foundCount === MAX_PREFETCH_KEYS) this.#emitFound();
  };

  constructor(store: ScanStore) {
    this.#store = store;
  }

  get visitor(): ScanVisitor | null {
    return this.#visitor;
  }

  /** Makes the next scan independent of earlier ones, so that an unchanged keyspace yields the same file. */
  resetCostEstimate(): void {
    this.#costEach = FIRST_COST;
  }

  /** Starts a scan that emits each current key to `visitor` exactly once. */
  begin(visitor: ScanVisitor): void {
    invariant(!this.active || this.#visitor === null, 'only one snapshot scan runs at a time');
    // Staged keys would wrongly become part of this scan when their import completes.
    invariant(this.#store.stagedIndex === null, 'no snapshot scan starts while keys are staged');
    while (this.active) this.step(1_000_000);
    while (this.settle(1_000_000));
    this.#store.large.beginScan(visitor);
    this.epoch = (this.epoch + 1) & EPOCH_MASK;
    this.begun++;
    this.active = true;
    this.#visitor = visitor;
    this.#index = this.#store.index;
    this.#slot = 0;
    this.#cursor = 0;
    this.#store.lazyFree.scanning = true;
  }

  /**
   * Emits about `maxRecords` records or elements of large values, where 512 bytes count as one more. Returns true when
   * the scan has ended.
   * @param mayBlock if false, the tier file is read asynchronously; see {@link isWaiting}.
   */
  step(maxRecords: number, mayBlock = true): boolean {
    const { large } = this.#store;
    let left = maxRecords;
    this.isWaiting = false;
    while (left > 0 && this.active && !this.isWaiting) {
      left -= large.any ? large.slice(left) : this.#stepTable(left, mayBlock);
    }
    return !this.active;
  }

  /** Finishes, in slices, the large values that abandoned scans left open. Returns true if work remains. */
  settle(maxElements: number): boolean {
    const { large } = this.#store;
    if (!this.active && large.any) large.slice(maxElements);
    return !this.active && large.any;
  }

  /** Abandons the scan. The visitor receives nothing more. */
  abandon(): void {
    if (!this.active) return;
    this.#store.large.abandon();
    this.#store.tier?.marks.clearMarks();
    if (this.#abandoned >= MAX_ABANDONED - 1) {
      this.#visitor = null;
      return;
    }
    this.#abandoned++;
    this.#end();
  }

  /** Ends the scan because the keyspace was cleared. */
  forget(): void {
    this.#store.large.forget();
    this.#abandoned = 0;
    this.#end();
  }

  /** Called before a record is changed or deleted. Emits it first if it has not been emitted yet. */
  beforeChange(record: number): void {
    const words = this.#store.arena.words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const head = words[at];
    const { epoch } = this;
    if (((head >>> EPOCH_SHIFT) & EPOCH_MASK) === epoch || this.#index === null) return;
    words[at] = (head & ~(EPOCH_MASK << EPOCH_SHIFT)) | (epoch << EPOCH_SHIFT);
    if (this.#visitor === null) return;
    const { reader, large, tier } = this.#store;
    if ((head & TYPE_MASK) === STUB_TAG) {
      tier?.marks.mark(record);
      return;
    }
    reader.read(record, this.#index.heap);
    if (reader.isLarge) {
      large.open(reader, record);
      return;
    }
    const isString = reader.type === TYPE_STRING;
    this.#cost += isString ? Math.floor(reader.value.length / BYTES_PER_UNIT) : COLLECTION_COST;
    this.#visitor.whole(reader);
  }

  /** Called after table `slot` of this index was detached and moved to `root`. */
  tableDropped(index: SlotIndex, slot: number, root: number): void {
    if (!this.active || index !== this.#index) return;
    this.#dropped.push(root);
    if (!this.#firstDropped.has(slot)) this.#firstDropped.set(slot, root);
  }

  /**
   * Called when a drop is undone, which abandons the scan first. A scan that still runs to its end must forget the part's
   * roots, which are freed. That scan, or one that has ended since the drop, may have missed the records, so they get
   * the current epoch now.
   */
  tablesRestored({ root, counts, scanPasses }: DroppedPart): void {
    if (!this.active && scanPasses === this.passes) return;
    const { table } = this.#store;
    const roots = new Set(Array.from(counts, (_, at) => root + at * TABLE_ROOT_UNITS));
    this.#dropped = this.#dropped.filter((dropped) => !roots.has(dropped));
    this.#firstDropped.clear();
    this.#cursor = 0;
    for (const restored of roots) {
      table.begin(restored);
      for (let record = table.next(); record !== 0; record = table.next())
        this.recordRestored(record);
    }
  }

  /** Called when a removal is undone. The record has missed the scans since then, so its epoch could be reused. */
  recordRestored(record: number): void {
    const words = this.#store.arena.words[record >>> CHUNK_SHIFT];
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    words[at] = (words[at] & ~(EPOCH_MASK << EPOCH_SHIFT)) | (this.epoch << EPOCH_SHIFT);
  }

  /**
   * Like {@link beforeChange}, for a record in a dropped table. Its key must be the one located last. If the table was
   * dropped before the scan started, the record is not emitted, regardless of its epoch.
   */
  beforeChangeOfDropped(record: number, key: ByteRange): void {
    const { table, slot, hash } = this.#store;
    const root = this.#firstDropped.get(slot);
    if (root === undefined) return;
    if (table.find(root, key.bytes, key.start, key.end, hash) === record) this.beforeChange(record);
  }

  #stepTable(budget: number, mayBlock: boolean): number {
    const { table, tier } = this.#store;
    const index = this.#index;
    const inIndex = this.#slot < TABLE_COUNT && index !== null;
    if (!inIndex && this.#dropped.length === 0) {
      if (tier?.marks.hasMarks === true) {
        const cost = tier.marks.emitMarked(budget, mayBlock);
        this.isWaiting = cost === 0;
        return cost;
      }
      this.#abandoned = 0;
      this.passes++;
      if (this.#visitor !== null) this.completed = this.begun;
      this.#end();
      return 0;
    }
    const root = inIndex ? index.rootOf(this.#slot) : this.#dropped[0];
    this.#seen = 0;
    this.#cost = 0;
    const count = Math.max(1, Math.floor(budget / this.#costEach));
    this.#cursor = table.scan(root, this.#cursor, count, this.#visit);
    this.#emitFound();
    if (this.#seen > 0) this.#costEach = (this.#costEach + this.#cost / this.#seen) / 2;
    if (this.#cursor === 0) {
      if (inIndex) this.#slot++;
      else this.#dropped.shift();
    }
    return this.#seen === 0 ? 1 / EMPTY_SLOTS_PER_RECORD : this.#cost;
  }

  /** Records are scattered over the arena. Reading several side by side lets the CPU overlap their cache misses. */
  #emitFound(): void {
    const { arena } = this.#store;
    const found = this.#found;
    const count = this.#foundCount;
    this.#foundCount = 0;
    let seen = arena.touch(found, count);
    for (let i = 0; i < count; i++) {
      const words = arena.words[found[i] >>> CHUNK_SHIFT];
      const at = (found[i] & UNIT_MASK) << WORD_SHIFT;
      if ((words[at] & TYPE_MASK) !== TYPE_STRING) continue;
      const bytes = HEADER_BYTES + words[at + 2] + words[at + 3];
      const last = at + Math.min((bytes - 1) >>> 2, PREFETCH_WORDS);
      for (let line = at + LINE_WORDS; line < last; line += LINE_WORDS) seen ^= words[line];
      seen ^= words[last];
    }
    this.prefetched = seen;
    for (let i = 0; i < count; i++) this.beforeChange(found[i]);
  }

  #end(): void {
    this.#store.tier?.marks.clearMarks();
    this.active = false;
    this.isWaiting = false;
    this.#visitor = null;
    this.#index = null;
    this.#dropped.length = 0;
    this.#firstDropped.clear();
    this.#store.lazyFree.scanning = false;
  }
}
