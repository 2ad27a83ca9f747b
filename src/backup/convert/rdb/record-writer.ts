/**
 * Encodes snapshot records in RDB format. RDB stores each value contiguously, so a value that arrives in parts is
 * buffered, already encoded, until it is complete.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { DATABASE_COUNT, clientNameStart } from '#storage/keyspace/databases.ts';
import { ENCODING_TIMED, TYPE_NAMES } from '#storage/keyspace/record.ts';
import type { RecordPartVisitor, RecordHead } from '#storage/keyspace/transfer/record-visitor.ts';
import type { RdbForm } from '#storage/keyspace/types/declaration.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import { ExpiringFields } from '#storage/rdb/expiring-fields.ts';
import { hasCodec, MODULE_CODECS, type ModuleWriter } from '#storage/rdb/modules/codecs.ts';
import { writeLength } from '#storage/rdb/lengths.ts';
import { RDB_TYPE, WRITTEN_RDB_TYPES } from '#storage/rdb/value-types.ts';
import { BufferedStream } from './buffered-stream.ts';
import type { RdbVersion } from './export-plan.ts';
import { OPCODE } from './opcodes.ts';
import { RdbUnsupportedTypeError } from './unsupported-type-error.ts';

const EXPIRY_BYTES = 9;
/** The typical size of an output chunk. */
const PIECE_BYTES = 256 * 1024;
/** A buffer larger than this is released after the large value that needed it. */
const KEPT_BYTES = 4 * 1024 * 1024;
const NO_STORAGE_INDEX = -1;

/** Buffers a value that can be encoded only when all its elements have arrived. */
type WholeValue = BufferedStream | ModuleWriter;

function wholeValueOf(form: RdbForm | null): WholeValue | null {
  if (form !== null && hasCodec(form)) return MODULE_CODECS[form].createWriter(Infinity);
  return form === 'stream' ? new BufferedStream() : null;
}

/** A collection that has been received only in part. */
interface BufferedCollection {
  readonly physicalDb: number;
  /** The record header, followed by the encoded elements received so far. */
  readonly pieces: Uint8Array[];
  left: number;
  readonly whole: WholeValue | null;
  readonly timed: ExpiringFields | null;
}

interface BufferedString {
  readonly physicalDb: number;
  readonly before: Uint8Array;
  readonly content: Uint8Array;
  left: number;
}

/** List elements that arrived before the elements that precede them. */
interface StagedList {
  readonly elements: ByteWriter;
  count: number;
}

export class RdbRecordWriter implements RecordPartVisitor {
  /** Maps each storage index to the database number that clients see. */
  readonly databaseIn: number[];
  /** The number of keys, and of keys with an expiry time, by storage index. */
  readonly keys = Array.from({ length: DATABASE_COUNT }, () => 0);
  readonly expiring = Array.from({ length: DATABASE_COUNT }, () => 0);
  hashesWithoutTimes = 0;
  /** The number of streams that were skipped because some servers could crash on them. */
  unportableStreams = 0;
  /** Returns the shard time of the backup part that is being read. */
  nowMs = (): number => 0;
  readonly #version: RdbVersion;
  /** Finished chunks that precede the content of `out`. */
  #ready: Uint8Array[] = [];
  #out = new ByteWriter(2 * PIECE_BYTES);
  /** The storage index of the database that is currently selected in the output. */
  #storageIndex = NO_STORAGE_INDEX;

  readonly #held = new Map<number, BufferedCollection>();
  readonly #strings = new Map<number, BufferedString>();
  readonly #stagedLists = new Map<number, StagedList>();
  #lastNumber = 0;

  // The current collection: its record number, its buffered state if resumed, and its start in the output. The
  // remaining fields are as in `BufferedCollection`.
  #number = 0;
  #resumed: BufferedCollection | null = null;
  #start = 0;
  #left = 0;
  #whole: WholeValue | null = null;
  #timed: ExpiringFields | null = null;

  /** @param databaseIn the mapping found in the first pass, or null during the first pass. */
  constructor(version: RdbVersion, databaseIn: readonly number[] | null) {
    this.#version = version;
    this.databaseIn = Array.from({ length: DATABASE_COUNT }, (_, physicalDb) =>
      databaseIn === null ? physicalDb : databaseIn[physicalDb],
    );
  }

  /** True if no value is incomplete. */
  get settled(): boolean {
    return this.#held.size === 0 && this.#strings.size === 0;
  }

  /** Returns the finished chunks in order. They are valid until the next record is added. */
  take(): Uint8Array[] {
    const pieces = this.#ready;
    const out = this.#out;
    this.#ready = [];
    if (out.length > 0) pieces.push(out.written);
    if (out.bytes.length > KEPT_BYTES) this.#out = new ByteWriter(2 * PIECE_BYTES);
    else out.length = 0;
    return pieces;
  }

  addString(head: RecordHead, key: ByteRange, value: ByteRange): boolean {
    const physicalDb = this.#storageIndexOf(key);
    if (physicalDb === NO_STORAGE_INDEX) {
      this.#readDatabaseMap(value);
      return true;
    }
    this.#select(physicalDb);
    this.#writeHeader(head, key);
    this.#string(this.#out, value);
    this.#count(physicalDb, head.expiresAtMs !== 0);
    return true;
  }

  beginString(head: RecordHead, key: ByteRange, length: number): number {
    const start = this.#out.length;
    this.#writeHeader(head, key);
    writeLength(this.#out, length);
    const before = this.#cut(start);
    const physicalDb = this.#storageIndexOf(key);
    const content = new Uint8Array(length);
    this.#strings.set(++this.#lastNumber, { physicalDb, before, content, left: length });
    return this.#lastNumber;
  }

  writeString(record: number, offset: number, { view, start, end }: ByteRange): void {
    const held = this.#strings.get(record);
    invariant(held !== undefined, 'a string is begun before its parts are written');
    copyBytes(viewOf(held.content), offset, view, start, end - start);
    held.left -= end - start;
    if (held.left > 0) return;
    this.#strings.delete(record);
    this.#emitRecord(held.physicalDb, [held.before, held.content]);
  }

  begin(head: RecordHead, key: ByteRange, size: number): number {
    const { type, encoding } = head;
    const { rdbForm } = DECLARATIONS[type];
    const physicalDb = this.#storageIndexOf(key);
    this.#select(physicalDb);
    this.#start = this.#out.length;
    this.#writeHeader(head, key);
    this.#timed =
      rdbForm === 'hash' && (encoding & ENCODING_TIMED) !== 0 ? new ExpiringFields() : null;
    this.#whole = wholeValueOf(rdbForm);
    if (this.#timed === null && this.#whole === null) writeLength(this.#out, size);
    this.#left = size;
    this.#resumed = null;
    this.#number = ++this.#lastNumber;
    return this.#number;
  }

  resume(record: number): void {
    const held = this.#held.get(record);
    invariant(held !== undefined, 'a collection is begun before it is resumed');
    this.#resumed = held;
    this.#number = record;
    this.#start = this.#out.length;
    this.#left = held.left;
    this.#whole = held.whole;
    this.#timed = held.timed;
  }

  end(): void {
    const resumed = this.#resumed;
    if (this.#left > 0) {
      this.#hold();
    } else if (resumed === null) {
      this.#finish(this.#storageIndex, this.#start);
    } else {
      this.#held.delete(this.#number);
      if (this.#out.length > this.#start) resumed.pieces.push(this.#cut(this.#start));
      if (this.#timed === null && this.#whole === null) {
        this.#emitRecord(resumed.physicalDb, resumed.pieces);
        return;
      }
      this.#select(resumed.physicalDb);
      const start = this.#out.length;
      this.#out.raw(resumed.pieces[0]);
      this.#finish(resumed.physicalDb, start);
    }
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    this.#left--;
    if (this.#whole !== null && !(this.#whole instanceof BufferedStream)) {
      this.#whole.add(field, new Uint8Array(value.bytes.subarray(value.start, value.end)));
      return true;
    }
    if (this.#timed !== null) {
      this.#timed.add(field, value);
      return true;
    }
    const out = this.#out;
    this.#string(out, field);
    this.#string(out, value);
    return true;
  }

  addMember(member: ByteRange): boolean {
    this.#left--;
    this.#string(this.#out, member);
    return true;
  }

  addScored(score: number, member: ByteRange): boolean {
    this.#left--;
    this.#string(this.#out, member);
    this.#out.float64(score);
    return true;
  }

  addPart(part: ByteRange): boolean {
    this.#left--;
    if (this.#whole instanceof BufferedStream) this.#whole.add(part);
    return true;
  }

  addElement(element: ByteRange): void {
    this.#left--;
    this.#string(this.#out, element);
  }

  beginStagedList(): number {
    this.#stagedLists.set(++this.#lastNumber, { elements: new ByteWriter(), count: 0 });
    return this.#lastNumber;
  }

  addToStagedList(root: number, element: ByteRange): number {
    const staged = this.#stagedListAt(root);
    this.#string(staged.elements, element);
    staged.count++;
    return root;
  }

  appendStagedList(root: number): void {
    const { elements, count } = this.#stagedListAt(root);
    this.#out.raw(elements.bytes, 0, elements.length);
    this.#left -= count;
    this.#stagedLists.delete(root);
  }

  #stagedListAt(root: number): StagedList {
    const staged = this.#stagedLists.get(root);
    invariant(staged !== undefined, 'a staged list is begun before it is used');
    return staged;
  }

  /** Finishes the current collection, which has all its elements and begins at `start` in the output. */
  #finish(physicalDb: number, start: number): void {
    const out = this.#out;
    const expires = out.bytes[start] === OPCODE.expiryMs;
    if (this.#whole instanceof BufferedStream && !this.#whole.isPortable) {
      this.unportableStreams++;
      out.length = start;
      return;
    }
    this.#whole?.finish(out);
    const timed = this.#timed;
    if (timed !== null) {
      const typeAt = expires ? start + EXPIRY_BYTES : start;
      if (timed.anyExpires && this.#version >= 12) {
        out.bytes[typeAt] = RDB_TYPE.hashTimed;
        timed.writeForRedis(out);
      } else if (timed.writeWithoutTimes(out, this.nowMs())) {
        if (timed.anyExpires) this.hashesWithoutTimes++;
      } else {
        // All fields have expired, so omit the key.
        out.length = start;
        return;
      }
    }
    this.#count(physicalDb, expires);
  }

  /** Buffers the current collection until its remaining elements arrive. */
  #hold(): void {
    const physicalDb = this.#resumed?.physicalDb ?? this.#storageIndex;
    const held = this.#resumed ?? {
      physicalDb,
      pieces: [],
      left: 0,
      whole: this.#whole,
      timed: this.#timed,
    };
    if (this.#out.length > this.#start) held.pieces.push(this.#cut(this.#start));
    held.left = this.#left;
    this.#held.set(this.#number, held);
  }

  /** Outputs a complete record from its buffered chunks. */
  #emitRecord(physicalDb: number, pieces: readonly Uint8Array[]): void {
    this.#select(physicalDb);
    this.#ready.push(this.#cut(0), ...pieces);
    this.#count(physicalDb, pieces[0][0] === OPCODE.expiryMs);
  }

  /** Removes the output from `start` onward and returns it. */
  #cut(start: number): Uint8Array {
    const out = this.#out;
    const piece = out.bytes.slice(start, out.length);
    out.length = start;
    return piece;
  }

  #count(physicalDb: number, expires: boolean): void {
    this.keys[physicalDb]++;
    if (expires) this.expiring[physicalDb]++;
  }

  /**
   * Returns the storage index of a key's database, or {@link NO_STORAGE_INDEX} for the record that stores the database
   * map.
   */
  #storageIndexOf({ bytes, start, end }: ByteRange): number {
    const own = clientNameStart(bytes, start, end);
    if (own === start) return 0;
    return bytes[own - 1] === 0 ? NO_STORAGE_INDEX : bytes[own - 1];
  }

  #readDatabaseMap({ bytes, start, end }: ByteRange): void {
    for (let at = start; at < end; at++) this.databaseIn[bytes[at]] = at - start;
  }

  #select(physicalDb: number): void {
    if (physicalDb === this.#storageIndex) return;
    this.#storageIndex = physicalDb;
    this.#out.uint8(OPCODE.selectDatabase);
    writeLength(this.#out, this.databaseIn[physicalDb]);
  }

  /** Writes the record header: the expiry time, the value type and the key. */
  #writeHeader({ type, expiresAtMs }: RecordHead, { bytes, view, start, end }: ByteRange): void {
    const out = this.#out;
    if (expiresAtMs !== 0) {
      out.uint8(OPCODE.expiryMs);
      if (expiresAtMs > 0) out.uint53(Math.min(Math.floor(expiresAtMs), Number.MAX_SAFE_INTEGER));
      else out.bigInt64(BigInt(Math.floor(expiresAtMs)));
    }
    const own = clientNameStart(bytes, start, end);
    const { rdbForm } = DECLARATIONS[type];
    if (rdbForm === null)
      throw new RdbUnsupportedTypeError(bytes.subarray(own, end), TYPE_NAMES[type]);
    out.uint8(hasCodec(rdbForm) ? RDB_TYPE.module : WRITTEN_RDB_TYPES[rdbForm]);
    writeLength(out, end - own);
    out.view(view, own, end);
  }

  #string(out: ByteWriter, { view, start, end }: ByteRange): void {
    writeLength(out, end - start);
    out.view(view, start, end);
  }
}
