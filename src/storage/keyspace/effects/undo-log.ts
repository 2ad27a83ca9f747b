/**
 * Records how to revert changes that the primary has executed but that are not committed. A primary that steps down
 * must undo the changes whose entries the log did not keep (rule W6 in docs/internals/write-path.md). For each change,
 * the undo log appends a *row*: the inverse change, encoded like an effect. For a value that was deleted or replaced as
 * a whole, it keeps the old record instead of copying it, and frees the record when its batch is committed.
 *
 * A row is [previous OBJECT ENCODING of the key][operation, operands][length of the preceding, u32] and is read from
 * its end, newest row first. If a change is too expensive to record, its whole batch becomes not undoable. Reverting
 * such a batch requires rebuilding the keyspace from the log.
 *
 * A position in the open batch (the one that is collecting changes) can be marked as a savepoint, so that an aborted
 * unit can be rolled back. If the batch is already not undoable at that time, the changes after the savepoint form a
 * separate section with the same batch number, which can still be undone.
 *
 * While a savepoint is set, expensive changes are recorded too, and older rows move into the memory that removed
 * elements have freed (row-stash.ts). The batch then becomes not undoable only when its last savepoint is released, or
 * if the rows need too much new memory or time.
 *
 * Invariants: batch numbers never decrease and the last batch is the open one; a kept record is in no key index.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { ExpiryHeap } from '#storage/keyspace/memory/expiry-heap.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';
import { EffectWriter, UNDO } from './effects.ts';
import { RowStash } from './row-stash.ts';

/** A value longer than this is copied into a row only for a savepoint. */
export const MAX_COPIED_BYTES = 4096;
/** Limit on the rows of all uncommitted batches together. */
const MAX_ROW_BYTES = 64 * 1024 * 1024;
/** Writing or applying more rows for a savepoint would hold the thread long enough to cause an election. */
const MAX_EXPENSIVE_ROWS = 1 << 20;
const MAX_STASHED_BYTES = 512 * 1024 * 1024;
const LENGTH_BYTES = 4;
/** Committed rows are removed from the buffer once they take at least this many bytes. */
const COMPACTED_BYTES = 64 * 1024;
/** A buffer of this size is replaced when most of it becomes unused. */
const SHRUNK_BYTES = 16 * 1024 * 1024;

/** A larger array of kept records is released when it becomes empty. */
const MAX_IDLE_RECORDS = 1 << 20;

/** Keys that were dropped together: the whole key index (FLUSHALL), or the tables of a slot or a database. */
export interface DroppedPart {
  readonly number: number;
  /** The whole key index, or null if only some tables were dropped. */
  readonly index: SlotIndex | null;
  /** The number and root of the first dropped table. The other tables follow it. */
  readonly first: number;
  readonly root: number;
  /** For each table, the number of keys, the number of keys with an expiry, and the cold bytes. */
  readonly counts: Int32Array;
  readonly expiring: Int32Array;
  readonly coldBytes: Float64Array;
  heap: ExpiryHeap;
  /** Dropped records that were removed from the expiry heap because they became due, with their times. */
  readonly due: { readonly record: number; readonly timeMs: number }[];
  /** Approximate arena bytes of the dropped keys. */
  deadBytes: number;
  /** `deadBytes` assumes that the keys have the average size, and can be far off until they are measured. */
  isEstimate: boolean;
  /** `SnapshotScan.passes` at the time of the drop. */
  readonly scanPasses: number;
}

/** Frees kept data once its batch is committed. */
export interface KeptReceiver {
  releaseRecord(record: number): void;
  releasePart(part: DroppedPart): void;
}

/** Receives a row, without its length suffix, as bytes[start, end). */
type RowVisitor = (bytes: Uint8Array, start: number, end: number) => void;

interface Batch {
  number: number;
  rowStart: number;
  keptStart: number;
  undoable: boolean;
}

/** The row bytes and the number of kept records that the open batch had at a savepoint. */
export interface UndoMark {
  rows: number;
  kept: number;
  losses: number;
}

export class UndoLog {
  /** True while the open batch can still be undone. */
  possible = true;
  /** Batches with a FLUSHALL whose old keys could not be kept. May include batches that are already committed. */
  lostFlushes: number[] = [];
  /** Limit on the rows of the open batch. A short effect can need many rows, as when it removes a range. */
  maxOpenBytes = MAX_ROW_BYTES;
  /** The key's encoding before the change that is recorded next. */
  encoding = 0;
  /** Counts the calls of {@link keepPart}. */
  drops = 0;
  readonly #writer = new ByteWriter(4096);
  readonly #encoder = new EffectWriter(this.#writer);
  readonly #receiver: KeptReceiver;
  #rowStart = 0;
  #tooLong = false;
  #kept = new Int32Array(256);
  /** Prefix sums: the bytes of all records before each position of `#kept`, including the position after the last. */
  #keptBytes = new Float64Array(257);
  #keptStart = 0;
  #keptEnd = 0;
  #parts: DroppedPart[] = [];
  /** The uncommitted batches. The last one is open. */
  #batches: Batch[] = [{ number: 1, rowStart: 0, keptStart: 0, undoable: true }];
  /** Counts the times that the open batch became not undoable. */
  #losses = 0;
  /** The oldest rows of the open batch. Empty unless `#isExpensive`. */
  readonly #stash: RowStash;
  #savepoints = 0;
  /** The open batch has rows that are kept only for its savepoints. */
  #isExpensive = false;
  #expensiveRows = 0;

  constructor(receiver: KeptReceiver, arena: Arena) {
    this.#stash = new RowStash(arena);
    this.#receiver = receiver;
  }

  /** True if nothing is kept, so the undo log holds no arena memory. */
  get empty(): boolean {
    return (
      this.#keptStart === this.#keptEnd && this.#parts.length === 0 && this.#stash.length === 0
    );
  }

  /** Bytes in the arena that belong to kept records and flushed indexes. */
  get deadBytes(): number {
    let bytes = this.#keptBytes[this.#keptEnd] - this.#keptBytes[this.#keptStart];
    for (const part of this.#parts) bytes += part.deadBytes;
    return bytes;
  }

  /** Bytes in the arena that hold rows. */
  get stashedBytes(): number {
    return this.#stash.arenaBytes;
  }

  get hasSavepoint(): boolean {
    return this.#savepoints > 0;
  }

  /** The part of the open batch's rows that counts toward a script's limit. The undo log limits the rest itself. */
  get chargedBytes(): number {
    return Math.min(this.#openRowBytes, this.#segmentBytes);
  }

  /** With a savepoint, the rows of the open batch move to the stash when they exceed this. */
  get #segmentBytes(): number {
    return Math.min(this.maxOpenBytes, MAX_ROW_BYTES) >> 2;
  }

  /** Bytes of the rows of the open batch that are not in the stash. */
  get #openRowBytes(): number {
    return this.#writer.length - this.#batches[this.#batches.length - 1].rowStart;
  }

  /** Sets the batch number for subsequent changes. */
  openBatch(number: number): void {
    if (this.#isExpensive) this.markNotUndoable();
    const open = this.#batches[this.#batches.length - 1];
    const isUnused = open.rowStart === this.#writer.length && open.keptStart === this.#keptEnd;
    if (isUnused && open.undoable) {
      open.number = number;
    } else if (open.number !== number) {
      this.#batches.push({
        number,
        rowStart: this.#writer.length,
        keptStart: this.#keptEnd,
        undoable: true,
      });
    }
    this.possible = this.#batches[this.#batches.length - 1].undoable;
  }

  // To write a row, call begin(), write the operands, and call end().

  begin(op: number, key: Uint8Array, start: number, end: number): void {
    this.#beginRow();
    this.#writer.uint8(this.encoding);
    this.#encoder.begin(op, key, start, end);
  }

  bytes(source: Uint8Array, start: number, end: number): void {
    if (end - start > MAX_COPIED_BYTES && !this.#admitsLong(end - start)) this.#tooLong = true;
    else this.#encoder.bytes(source, start, end);
  }

  view(source: DataView, start: number, end: number): void {
    if (end - start > MAX_COPIED_BYTES && !this.#admitsLong(end - start)) this.#tooLong = true;
    else this.#encoder.view(source, start, end);
  }

  range(range: ByteRange): void {
    this.view(range.view, range.start, range.end);
  }

  integer(value: number): void {
    this.#encoder.integer(value);
  }

  uint8(value: number): void {
    this.#writer.uint8(value);
  }

  float64(value: number): void {
    this.#writer.float64(value);
  }

  end(): void {
    const writer = this.#writer;
    const isOver = writer.length > MAX_ROW_BYTES || this.#openRowBytes > this.maxOpenBytes;
    if (
      this.#tooLong ||
      !this.possible ||
      ((isOver || this.#isExpensive) && !this.#admitsLong(0))
    ) {
      this.markNotUndoable();
      return;
    }
    writer.uint32(writer.length - this.#rowStart);
  }

  #beginRow(): void {
    // By now, the change of the previous row has freed its memory.
    if (this.#savepoints > 0 && this.#openRowBytes > this.#segmentBytes) this.#stashRows();
    this.#rowStart = this.#writer.length;
    this.#tooLong = false;
  }

  #stashRows(): void {
    const { bytes, length } = this.#writer;
    this.#isExpensive = true;
    if (this.#stash.push(bytes, length - this.#openRowBytes, length)) this.#cutOpenRows();
    else this.markNotUndoable();
  }

  #cutOpenRows(): void {
    const writer = this.#writer;
    writer.length -= this.#openRowBytes;
    if (writer.bytes.length < SHRUNK_BYTES + 4 * writer.length) return;
    const earlier = writer.bytes.slice(0, writer.length);
    writer.clear();
    writer.raw(earlier);
  }

  /** A buffer of `maxOpenBytes` can take twice as much while it grows, so a savepoint may use that amount. */
  #admitsLong(moreBytes: number): boolean {
    const bytes = this.#stash.addedBytes + this.#openRowBytes + moreBytes;
    this.#isExpensive = true;
    if (++this.#expensiveRows > MAX_EXPENSIVE_ROWS || this.#stash.length > MAX_STASHED_BYTES)
      return false;
    return this.hasSavepoint && bytes <= 2 * this.maxOpenBytes;
  }

  /** Announces a change that is recorded only for a savepoint. Check {@link possible} afterward. */
  noteExpensive(): void {
    if (this.hasSavepoint) this.#isExpensive = true;
    else this.markNotUndoable();
  }

  /** Keeps the unlinked record of a deleted or replaced value, with its expiry. `bytes` is its memory size. */
  keepRecord(record: number, expiresAtMs: number, bytes: number): void {
    this.#beginRow();
    this.#writer.uint8(0);
    this.#writer.uint8(UNDO.restore);
    this.#writer.uint32(record >>> 0);
    this.#writer.float64(expiresAtMs);
    if (this.#keptEnd === this.#kept.length) this.#growKept();
    this.#keptBytes[this.#keptEnd + 1] = this.#keptBytes[this.#keptEnd] + bytes;
    this.#kept[this.#keptEnd++] = record;
    this.end();
  }

  /** Keeps dropped tables until their batch is committed. */
  keepPart(part: DroppedPart): void {
    this.drops = (this.drops + 1) | 0;
    this.#parts.push(part);
    this.#beginRow();
    this.#writer.uint8(0);
    this.#writer.uint8(part.index === null ? UNDO.drop : UNDO.flushAll);
    this.end();
  }

  /** Marks the open batch as not undoable and discards its rows. */
  markNotUndoable(): void {
    const open = this.#batches[this.#batches.length - 1];
    open.undoable = false;
    this.#losses = (this.#losses + 1) | 0;
    this.possible = false;
    this.#isExpensive = false;
    this.#expensiveRows = 0;
    this.#stash.clear();
    this.#cutOpenRows();
  }

  /** Releases everything that was kept for the batches up to and including `number`. */
  committed(number: number): void {
    const batches = this.#batches;
    if (batches[0].number > number) return;
    let done = 0;
    while (done < batches.length && batches[done].number <= number) done++;
    if (done === batches.length) {
      this.#release(this.#keptEnd, number);
      this.#writer.clear();
      this.#reset(number + 1);
      return;
    }
    batches.splice(0, done);
    this.#release(batches[0].keptStart, number);
    this.#dropRows(batches[0].rowStart);
  }

  /** Resets the log without freeing the kept data, before the whole arena is cleared. */
  forget(): void {
    this.#parts = [];
    this.#reset(this.#batches[this.#batches.length - 1].number);
  }

  /** True if all batches after `afterNumber` can be undone. */
  canUndo(afterNumber: number): boolean {
    if (this.#stash.length > 0) return false;
    return this.#batches.every((batch) => batch.number <= afterNumber || batch.undoable);
  }

  /**
   * Passes the rows of the batches after `afterNumber` to `apply`, newest first, and removes them and their kept
   * records.
   */
  takeRows(afterNumber: number, apply: RowVisitor): void {
    const batches = this.#batches;
    while (batches.length > 0 && batches[batches.length - 1].number > afterNumber) {
      const { rowStart, keptStart } = batches[batches.length - 1];
      this.#takeFrom(rowStart, keptStart, apply);
      batches.pop();
    }
    if (batches.length > 0) this.#pushOpen(afterNumber + 1);
    else this.#reset(afterNumber + 1);
  }

  /** Sets a savepoint. Later changes in the open batch can be undone separately while {@link reaches} is true. */
  mark(into: UndoMark): void {
    if (!this.possible) this.#pushOpen(this.#batches[this.#batches.length - 1].number);
    const { rowStart, keptStart } = this.#batches[this.#batches.length - 1];
    this.#savepoints++;
    into.rows = this.#stash.length + this.#writer.length - rowStart;
    into.kept = this.#keptEnd - keptStart;
    into.losses = this.#losses;
  }

  /** Call it once for each {@link mark}. */
  releaseMark(): void {
    if (--this.#savepoints === 0 && this.#isExpensive) this.markNotUndoable();
  }

  reaches({ losses }: UndoMark): boolean {
    return losses === this.#losses;
  }

  /** Like {@link takeRows}, for the rows after the mark. */
  takeMarked({ rows, kept }: UndoMark, apply: RowVisitor): void {
    const { rowStart, keptStart } = this.#batches[this.#batches.length - 1];
    while (this.#stash.length > rows) {
      this.#takeFrom(rowStart, this.#keptEnd, apply);
      this.#stash.pop(this.#writer);
    }
    this.#takeFrom(rowStart + rows - this.#stash.length, keptStart + kept, apply);
  }

  #takeFrom(rowStart: number, keptStart: number, apply: RowVisitor): void {
    const writer = this.#writer;
    const view = new DataView(writer.bytes.buffer, writer.bytes.byteOffset);
    for (let end = writer.length; end > rowStart;) {
      const rowEnd = end - LENGTH_BYTES;
      const start = rowEnd - view.getUint32(rowEnd, true);
      apply(writer.bytes, start, rowEnd);
      end = start;
    }
    writer.length = rowStart;
    this.#keptEnd = keptStart;
  }

  /** The uncommitted drops, newest last. */
  get parts(): readonly DroppedPart[] {
    return this.#parts;
  }

  /** Removes and returns the newest drop, which is being undone. */
  takePart(): DroppedPart | undefined {
    return this.#parts.pop();
  }

  #pushOpen(number: number): void {
    const { length: rowStart } = this.#writer;
    this.#batches.push({ number, rowStart, keptStart: this.#keptEnd, undoable: true });
    this.possible = true;
  }

  #reset(number: number): void {
    this.#batches = [{ number, rowStart: 0, keptStart: 0, undoable: true }];
    this.#writer.clear();
    this.#stash.clear();
    this.#isExpensive = false;
    this.#expensiveRows = 0;
    this.#keptStart = 0;
    this.#keptEnd = 0;
    this.#keptBytes[0] = 0;
    if (this.#kept.length > MAX_IDLE_RECORDS) {
      this.#kept = new Int32Array(256);
      this.#keptBytes = new Float64Array(257);
    }
    this.possible = true;
  }

  #release(keptEnd: number, number: number): void {
    while (this.#keptStart < keptEnd) this.#receiver.releaseRecord(this.#kept[this.#keptStart++]);
    while (this.#parts.length > 0 && this.#parts[0].number <= number) {
      const part = this.#parts.shift();
      if (part !== undefined) this.#receiver.releasePart(part);
    }
  }

  #dropRows(count: number): void {
    const writer = this.#writer;
    if (count < COMPACTED_BYTES || count < writer.length >> 1) return;
    writer.bytes.copyWithin(0, count, writer.length);
    writer.length -= count;
    for (const batch of this.#batches) batch.rowStart -= count;
  }

  /** Reallocates the array of kept records: removes released entries and leaves space for as many again. */
  #growKept(): void {
    const live = this.#kept.subarray(this.#keptStart, this.#keptEnd);
    const grown = new Int32Array(Math.max(256, live.length * 2));
    const grownBytes = new Float64Array(grown.length + 1);
    grown.set(live);
    grownBytes.set(this.#keptBytes.subarray(this.#keptStart, this.#keptEnd + 1));
    for (const batch of this.#batches) batch.keptStart -= this.#keptStart;
    this.#kept = grown;
    this.#keptBytes = grownBytes;
    this.#keptEnd -= this.#keptStart;
    this.#keptStart = 0;
  }
}
