/**
 * Writes records as they stand in an RDB file. A value there is in one stretch: what comes in parts is held until it is
 * whole, in the form that it will have.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { DATABASE_COUNT, ownNameStart } from '#node/keyspace/databases.ts';
import { ENCODING_TIMED, TYPE_NAMES } from '#node/keyspace/record.ts';
import type { PartTaker, RecordHead } from '#node/keyspace/transfer/record-visitor.ts';
import { DECLARATIONS } from '#node/keyspace/types/declarations.ts';
import { writeLength } from '#node/rdb/lengths.ts';
import { RDB_TYPE, WRITTEN_RDB_TYPES } from '#node/rdb/value-types.ts';
import { HeldStream } from './buffered-stream.ts';
import { TimedFields } from './expiring-fields.ts';
import type { RdbVersion } from './export-plan.ts';
import { OPCODE } from './opcodes.ts';
import { RdbUnsupportedTypeError } from './unsupported-type-error.ts';

const EXPIRY_BYTES = 9;
/** So much goes together. */
const PIECE_BYTES = 256 * 1024;
/** A larger buffer was for a value of its own size, and goes with it. */
const KEPT_BYTES = 4 * 1024 * 1024;
const NO_PLACE = -1;

/** A collection of which not all has come. */
interface Held {
  readonly place: number;
  /** What stands before the value, and then what has come of it. */
  readonly pieces: Uint8Array[];
  left: number;
  readonly stream: HeldStream | null;
  readonly timed: TimedFields | null;
}

interface HeldString {
  readonly place: number;
  readonly before: Uint8Array;
  readonly content: Uint8Array;
  left: number;
}

/** Elements of a list before their turn. */
interface Aside {
  readonly elements: ByteWriter;
  count: number;
}

export class RdbRecords implements PartTaker {
  /** Which database each place holds. */
  readonly databaseIn: number[];
  /** Keys, and those that expire, by place. */
  readonly keys = Array.from({ length: DATABASE_COUNT }, () => 0);
  readonly expiring = Array.from({ length: DATABASE_COUNT }, () => 0);
  hashesWithoutTimes = 0;
  /** The time of the shard whose records come. */
  nowMs = (): number => 0;
  readonly #version: RdbVersion;
  /** What comes before all that is in `out`. */
  #ready: Uint8Array[] = [];
  #out = new ByteWriter(2 * PIECE_BYTES);
  /** Whose records are written now. */
  #place = NO_PLACE;

  readonly #held = new Map<number, Held>();
  readonly #strings = new Map<number, HeldString>();
  readonly #asides = new Map<number, Aside>();
  #lastNumber = 0;

  // The collection that is filled: its number, what is held of it, from where on it is written; the rest as there.
  #number = 0;
  #resumed: Held | null = null;
  #start = 0;
  #left = 0;
  #stream: HeldStream | null = null;
  #timed: TimedFields | null = null;

  /** @param databaseIn as it was found out; null to find it out. */
  constructor(version: RdbVersion, databaseIn: readonly number[] | null) {
    this.#version = version;
    this.databaseIn = Array.from({ length: DATABASE_COUNT }, (_, place) =>
      databaseIn === null ? place : databaseIn[place],
    );
  }

  /** Nothing is half there. */
  get settled(): boolean {
    return this.#held.size === 0 && this.#strings.size === 0;
  }

  /** What is finished, in its order; good until more records come. */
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
    const place = this.#placeOf(key);
    if (place === NO_PLACE) {
      this.#readPlaces(value);
      return true;
    }
    this.#select(place);
    this.#before(head, key);
    this.#string(this.#out, value);
    this.#count(place, head.expiresAtMs !== 0);
    return true;
  }

  beginString(head: RecordHead, key: ByteRange, length: number): number {
    const start = this.#out.length;
    this.#before(head, key);
    writeLength(this.#out, length);
    const before = this.#cut(start);
    const place = this.#placeOf(key);
    const content = new Uint8Array(length);
    this.#strings.set(++this.#lastNumber, { place, before, content, left: length });
    return this.#lastNumber;
  }

  writeString(record: number, offset: number, { view, start, end }: ByteRange): void {
    const held = this.#strings.get(record);
    invariant(held !== undefined, 'a string that is written was begun');
    copyBytes(viewOf(held.content), offset, view, start, end - start);
    held.left -= end - start;
    if (held.left > 0) return;
    this.#strings.delete(record);
    this.#give(held.place, [held.before, held.content]);
  }

  begin(head: RecordHead, key: ByteRange, size: number): number {
    const { type, encoding } = head;
    const { rdbForm } = DECLARATIONS[type];
    const place = this.#placeOf(key);
    this.#select(place);
    this.#start = this.#out.length;
    this.#before(head, key);
    this.#timed =
      rdbForm === 'hash' && (encoding & ENCODING_TIMED) !== 0 ? new TimedFields() : null;
    this.#stream = rdbForm === 'stream' ? new HeldStream() : null;
    if (this.#timed === null && this.#stream === null) writeLength(this.#out, size);
    this.#left = size;
    this.#resumed = null;
    this.#number = ++this.#lastNumber;
    return this.#number;
  }

  resume(record: number): void {
    const held = this.#held.get(record);
    invariant(held !== undefined, 'a collection that is resumed was begun');
    this.#resumed = held;
    this.#number = record;
    this.#start = this.#out.length;
    this.#left = held.left;
    this.#stream = held.stream;
    this.#timed = held.timed;
  }

  end(): void {
    const resumed = this.#resumed;
    if (this.#left > 0) {
      this.#hold();
    } else if (resumed === null) {
      this.#finish(this.#place, this.#start);
    } else {
      this.#held.delete(this.#number);
      if (this.#out.length > this.#start) resumed.pieces.push(this.#cut(this.#start));
      if (this.#timed === null && this.#stream === null) {
        this.#give(resumed.place, resumed.pieces);
        return;
      }
      this.#select(resumed.place);
      const start = this.#out.length;
      this.#out.raw(resumed.pieces[0]);
      this.#finish(resumed.place, start);
    }
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    this.#left--;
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
    this.#stream?.add(part);
    return true;
  }

  addElement(element: ByteRange): void {
    this.#left--;
    this.#string(this.#out, element);
  }

  beginAside(): number {
    this.#asides.set(++this.#lastNumber, { elements: new ByteWriter(), count: 0 });
    return this.#lastNumber;
  }

  addAside(root: number, element: ByteRange): number {
    const aside = this.#asideAt(root);
    this.#string(aside.elements, element);
    aside.count++;
    return root;
  }

  takeAside(root: number): void {
    const { elements, count } = this.#asideAt(root);
    this.#out.raw(elements.bytes, 0, elements.length);
    this.#left -= count;
    this.#asides.delete(root);
  }

  #asideAt(root: number): Aside {
    const aside = this.#asides.get(root);
    invariant(aside !== undefined, 'what is put aside was begun');
    return aside;
  }

  /** The collection that was filled has all elements, and stands from `start` on. */
  #finish(place: number, start: number): void {
    const out = this.#out;
    const expires = out.bytes[start] === OPCODE.expiryMs;
    this.#stream?.finish(out);
    const timed = this.#timed;
    if (timed !== null) {
      const typeAt = expires ? start + EXPIRY_BYTES : start;
      if (timed.anyExpires && this.#version >= 12) {
        out.bytes[typeAt] = RDB_TYPE.hashTimed;
        timed.write(out);
      } else if (timed.writeWithoutTimes(out, this.nowMs())) {
        if (timed.anyExpires) this.hashesWithoutTimes++;
      } else {
        // all of it is past
        out.length = start;
        return;
      }
    }
    this.#count(place, expires);
  }

  /** More will come of the collection that was filled. */
  #hold(): void {
    const place = this.#resumed?.place ?? this.#place;
    const held = this.#resumed ?? {
      place,
      pieces: [],
      left: 0,
      stream: this.#stream,
      timed: this.#timed,
    };
    if (this.#out.length > this.#start) held.pieces.push(this.#cut(this.#start));
    held.left = this.#left;
    this.#held.set(this.#number, held);
  }

  /** Writes a record whose bytes these are. */
  #give(place: number, pieces: readonly Uint8Array[]): void {
    this.#select(place);
    this.#ready.push(this.#cut(0), ...pieces);
    this.#count(place, pieces[0][0] === OPCODE.expiryMs);
  }

  /** Takes out what is written from `start` on. */
  #cut(start: number): Uint8Array {
    const out = this.#out;
    const piece = out.bytes.slice(start, out.length);
    out.length = start;
    return piece;
  }

  #count(place: number, expires: boolean): void {
    this.keys[place]++;
    if (expires) this.expiring[place]++;
  }

  /** {@link NO_PLACE} for the record that says which database is where. */
  #placeOf({ bytes, start, end }: ByteRange): number {
    const own = ownNameStart(bytes, start, end);
    if (own === start) return 0;
    return bytes[own - 1] === 0 ? NO_PLACE : bytes[own - 1];
  }

  #readPlaces({ bytes, start, end }: ByteRange): void {
    for (let at = start; at < end; at++) this.databaseIn[bytes[at]] = at - start;
  }

  #select(place: number): void {
    if (place === this.#place) return;
    this.#place = place;
    this.#out.uint8(OPCODE.selectDatabase);
    writeLength(this.#out, this.databaseIn[place]);
  }

  /** Writes what stands before a value. */
  #before({ type, expiresAtMs }: RecordHead, { bytes, view, start, end }: ByteRange): void {
    const out = this.#out;
    if (expiresAtMs !== 0) {
      out.uint8(OPCODE.expiryMs);
      if (expiresAtMs > 0) out.uint53(Math.floor(expiresAtMs));
      else out.bigInt64(BigInt(Math.floor(expiresAtMs)));
    }
    const own = ownNameStart(bytes, start, end);
    const { rdbForm } = DECLARATIONS[type];
    if (rdbForm === null)
      throw new RdbUnsupportedTypeError(bytes.subarray(own, end), TYPE_NAMES[type]);
    out.uint8(WRITTEN_RDB_TYPES[rdbForm]);
    writeLength(out, end - own);
    out.view(view, own, end);
  }

  #string(out: ByteWriter, { view, start, end }: ByteRange): void {
    writeLength(out, end - start);
    out.view(view, start, end);
  }
}
