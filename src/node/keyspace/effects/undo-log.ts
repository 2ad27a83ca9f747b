/**
 * How to take back what was executed and not committed (rule W6): for each change, newest last, the change that
 * undoes it, in the encoding of effects; and of values that were deleted or replaced whole, the old record, which
 * is not freed until its batch is committed.
 *
 * A row is [encoding of the key before][operation, operands][length of all that, u32]: it is read from its end.
 * A change that would cost too much to note makes its batch one that cannot be undone.
 *
 * Within the open batch one place can be marked, to go back to there alone. If the batch cannot be undone by then, what
 * comes after the mark is a part of its own: two parts have the same number then.
 *
 * Invariants: parts are numbered upwards and the last is the open one; a kept record is in no index.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import type { ExpiryHeap } from '#node/keyspace/memory/expiry-heap.ts';
import type { SlotIndex } from '#node/keyspace/slot-index.ts';
import { EffectWriter, UNDO } from './effects.ts';

/** A value longer than this is not copied into a row. */
export const MOST_COPIED_BYTES = 4096;
/** Rows of all batches in flight. */
const MOST_ROW_BYTES = 64 * 1024 * 1024;
const LENGTH_BYTES = 4;
/** Rows that are committed are moved over when they are at least this much. */
const COMPACTED_BYTES = 64 * 1024;

/** A larger array of kept records is dropped when none is kept. */
const MOST_IDLE_RECORDS = 1 << 20;

/** A whole index (FLUSHALL), or the tables of a slot or a database, that went out of use. */
export interface DroppedPart {
  readonly number: number;
  /** Null when it is not all of one. */
  readonly index: SlotIndex | null;
  /** Its first table, and the root of that; the others follow. */
  readonly first: number;
  readonly root: number;
  /** Keys in each table, and those that have an expiry. */
  readonly counts: Int32Array;
  readonly expiring: Int32Array;
  heap: ExpiryHeap;
  /** Records of it that the heap had to let go, each with its time: they were due. */
  readonly due: { readonly record: number; readonly timeMs: number }[];
  /** Bytes in the arena that belong to it, about. */
  deadBytes: number;
}

/** Takes what is committed, to free it. */
export interface KeptReceiver {
  releaseRecord(record: number): void;
  releasePart(part: DroppedPart): void;
}

/** Takes a row without its length: bytes[start, end). */
type RowTaker = (bytes: Uint8Array, start: number, end: number) => void;

interface Batch {
  number: number;
  rowStart: number;
  keptStart: number;
  undoable: boolean;
}

export class UndoLog {
  /** The open batch can be undone as yet. */
  possible = true;
  /** Batches in flight, and maybe older ones, with a FLUSHALL that could not be kept. */
  lostFlushes: number[] = [];
  /** The encoding of the key before the change that is noted next. */
  encoding = 0;
  readonly #writer = new ByteWriter(4096);
  readonly #encoder = new EffectWriter(this.#writer);
  readonly #receiver: KeptReceiver;
  #rowStart = 0;
  #tooLong = false;
  #kept = new Int32Array(256);
  /** What the records before each place of `#kept` take, in bytes; of the place after the last, too. */
  #keptBytes = new Float64Array(257);
  #keptStart = 0;
  #keptEnd = 0;
  #parts: DroppedPart[] = [];
  /** In flight, and last the open one. */
  #batches: Batch[] = [{ number: 1, rowStart: 0, keptStart: 0, undoable: true }];
  /** Of the open batch: what rows took, in bytes, and how many records were kept when it was marked. */
  #markedRows = 0;
  #markedKept = 0;

  constructor(receiver: KeptReceiver) {
    this.#receiver = receiver;
  }

  /** Nothing is kept: all memory in use is that of the index. */
  get empty(): boolean {
    return this.#keptStart === this.#keptEnd && this.#parts.length === 0;
  }

  /** Bytes in the arena that belong to kept records and flushed indexes. */
  get deadBytes(): number {
    let bytes = this.#keptBytes[this.#keptEnd] - this.#keptBytes[this.#keptStart];
    for (const part of this.#parts) bytes += part.deadBytes;
    return bytes;
  }

  /** Bytes of the rows of the open batch. */
  get openRowBytes(): number {
    return this.#writer.length - this.#batches[this.#batches.length - 1].rowStart;
  }

  /** The number that changes have from now on. */
  openBatch(number: number): void {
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

  // A row: begin(), operands, end().

  begin(op: number, key: Uint8Array, start: number, end: number): void {
    this.#rowStart = this.#writer.length;
    this.#tooLong = false;
    this.#writer.uint8(this.encoding);
    this.#encoder.begin(op, key, start, end);
  }

  bytes(source: Uint8Array, start: number, end: number): void {
    if (end - start > MOST_COPIED_BYTES) this.#tooLong = true;
    else this.#encoder.bytes(source, start, end);
  }

  view(source: DataView, start: number, end: number): void {
    if (end - start > MOST_COPIED_BYTES) this.#tooLong = true;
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
    if (this.#tooLong || writer.length > MOST_ROW_BYTES) {
      this.giveUp();
      return;
    }
    writer.uint32(writer.length - this.#rowStart);
  }

  /** The record of a deleted or replaced value, in no index any more, with the expiry it had; it takes `bytes`. */
  keepRecord(record: number, expiresAtMs: number, bytes: number): void {
    this.#rowStart = this.#writer.length;
    this.#tooLong = false;
    this.#writer.uint8(0);
    this.#writer.uint8(UNDO.restore);
    this.#writer.uint32(record >>> 0);
    this.#writer.float64(expiresAtMs);
    if (this.#keptEnd === this.#kept.length) this.#makeRoom();
    this.#keptBytes[this.#keptEnd + 1] = this.#keptBytes[this.#keptEnd] + bytes;
    this.#kept[this.#keptEnd++] = record;
    this.end();
  }

  /** What went out of use. */
  keepPart(part: DroppedPart): void {
    this.#parts.push(part);
    this.#rowStart = this.#writer.length;
    this.#tooLong = false;
    this.#writer.uint8(0);
    this.#writer.uint8(part.index === null ? UNDO.drop : UNDO.flushAll);
    this.end();
  }

  /** The open batch cannot be undone. */
  giveUp(): void {
    const open = this.#batches[this.#batches.length - 1];
    open.undoable = false;
    this.possible = false;
    this.#writer.length = open.rowStart;
  }

  /** Everything up to this number is committed: what was kept for it is released. */
  committed(number: number): void {
    const batches = this.#batches;
    if (batches[0].number > number) return;
    let done = 0;
    while (done < batches.length && batches[done].number <= number) done++;
    if (done === batches.length) {
      this.#release(this.#keptEnd, number);
      this.#writer.clear();
      this.#startAnew(number + 1);
      return;
    }
    batches.splice(0, done);
    this.#release(batches[0].keptStart, number);
    this.#dropRows(batches[0].rowStart);
  }

  /** Nothing was kept: the whole keyspace has been forgotten. */
  forget(): void {
    this.#parts = [];
    this.#startAnew(this.#batches[this.#batches.length - 1].number);
  }

  /** Can everything after this number be undone? */
  canUndo(afterNumber: number): boolean {
    return this.#batches.every((batch) => batch.number <= afterNumber || batch.undoable);
  }

  /** Hands out the rows after `afterNumber`, the newest first, and forgets them and what they restore. */
  takeRows(afterNumber: number, apply: RowTaker): void {
    const batches = this.#batches;
    while (batches.length > 0 && batches[batches.length - 1].number > afterNumber) {
      const { rowStart, keptStart } = batches[batches.length - 1];
      this.#takeFrom(rowStart, keptStart, apply);
      batches.pop();
    }
    if (batches.length > 0) this.#pushOpen(afterNumber + 1);
    else this.#startAnew(afterNumber + 1);
  }

  /** What the open batch has from now on can be undone alone, as long as it is {@link possible}. */
  mark(): void {
    if (!this.possible) this.#pushOpen(this.#batches[this.#batches.length - 1].number);
    const { rowStart, keptStart } = this.#batches[this.#batches.length - 1];
    this.#markedRows = this.#writer.length - rowStart;
    this.#markedKept = this.#keptEnd - keptStart;
  }

  /** As {@link takeRows}, of those after the mark. */
  takeMarked(apply: RowTaker): void {
    const { rowStart, keptStart } = this.#batches[this.#batches.length - 1];
    this.#takeFrom(rowStart + this.#markedRows, keptStart + this.#markedKept, apply);
  }

  #takeFrom(rowStart: number, keptStart: number, apply: RowTaker): void {
    const writer = this.#writer;
    const view = new DataView(writer.bytes.buffer, writer.bytes.byteOffset);
    for (let end = writer.length; end > rowStart; ) {
      const rowEnd = end - LENGTH_BYTES;
      const start = rowEnd - view.getUint32(rowEnd, true);
      apply(writer.bytes, start, rowEnd);
      end = start;
    }
    writer.length = rowStart;
    this.#keptEnd = keptStart;
  }

  /** What went out of use and is not committed, the newest last. */
  get parts(): readonly DroppedPart[] {
    return this.#parts;
  }

  /** The part that was kept last, which is in use again. */
  takePart(): DroppedPart | undefined {
    return this.#parts.pop();
  }

  #pushOpen(number: number): void {
    const { length: rowStart } = this.#writer;
    this.#batches.push({ number, rowStart, keptStart: this.#keptEnd, undoable: true });
    this.possible = true;
  }

  #startAnew(number: number): void {
    this.#batches = [{ number, rowStart: 0, keptStart: 0, undoable: true }];
    this.#writer.clear();
    this.#keptStart = 0;
    this.#keptEnd = 0;
    this.#keptBytes[0] = 0;
    if (this.#kept.length > MOST_IDLE_RECORDS) {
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

  /** Drops what was released, or makes the array longer. */
  #makeRoom(): void {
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
