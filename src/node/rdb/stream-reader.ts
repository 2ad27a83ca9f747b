/**
 * Streams in RDB format: the entries in listpacks, each with the names of the fields that most of its entries have,
 * then what the stream knows of itself, then its groups. It hands out parts (node/data/stream/parts.ts).
 */
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { StreamId } from '#node/data/stream/id.ts';
import { PartMaker } from '#node/data/stream/parts.ts';
import { ensure, TooLargeError } from './damage.ts';
import type { RdbInput } from './input.ts';
import { Listpack } from './encodings/listpack.ts';
import { Piece } from './piece.ts';
import { RDB_TYPE } from './value-types.ts';

const DELETED = 1;
const SAME_FIELDS = 2;
const ID_BYTES = 16;
/** Redis' unsigned integer for what is not known. */
const UNKNOWN = -1;

interface Delivery {
  readonly atMs: number;
  readonly count: number;
}

/** Takes a part; false when it is there already, or belongs to nothing. */
export type PartTaker = (part: ByteRange) => boolean;

export class StreamReader {
  readonly #input: RdbInput;
  readonly #type: number;
  readonly #taker: PartTaker;
  #bytesLeft: number;
  readonly #maker = new PartMaker();
  readonly #piece = new Piece();
  readonly #name = new Piece();
  readonly #id = new StreamId();
  readonly #lastId = new StreamId();
  readonly #highest = new StreamId();
  #firstId: StreamId | null = null;
  #length = 0;

  /** @param mostBytes that its parts may take. */
  constructor(input: RdbInput, type: number, taker: PartTaker, mostBytes: number) {
    this.#input = input;
    this.#type = type;
    this.#taker = taker;
    this.#bytesLeft = mostBytes;
  }

  read(): void {
    const input = this.#input;
    for (let nodes = input.length(); nodes > 0; nodes--) this.#readNode();
    ensure(input.length() === this.#length, 'a stream says how many entries it has');
    this.#readNumbers(this.#lastId);
    ensure(this.#highest.compare(this.#lastId) <= 0, 'no entry comes after the last id');
    const maxDeletedId = new StreamId();
    let entriesAdded = this.#length;
    if (this.#type !== RDB_TYPE.stream) {
      this.#readNumbers(this.#id);
      this.#readNumbers(maxDeletedId);
      entriesAdded = Number(input.integer64());
    }
    this.#give(this.#maker.ids(this.#lastId, maxDeletedId, entriesAdded));
    for (let groups = input.length(); groups > 0; groups--) this.#readGroup();
  }

  #readNode(): void {
    const input = this.#input;
    const piece = this.#piece;
    input.string(piece);
    ensure(piece.length === ID_BYTES, 'a node has an id');
    const key = new StreamId();
    key.readFrom(piece.view, piece.start);
    const whole = new Piece();
    input.string(whole);
    const row = new Listpack(whole);
    const held = this.#integer(row);
    const deleted = this.#integer(row);
    const names: Uint8Array[] = [];
    for (let left = this.#integer(row); left > 0n; left--) {
      this.#next(row);
      names.push(piece.bytes.slice(piece.start, piece.end));
    }
    ensure(this.#integer(row) === 0n, 'the names of a node end with a mark');
    let entries = 0n;
    while (row.next(piece)) if (this.#readEntry(row, key, names)) entries++;
    ensure(entries === held && deleted >= 0n, 'a node says how many entries it has');
  }

  /** Reads an entry whose first number, the flags, has been read; false when it is a deleted one. */
  #readEntry(row: Listpack, key: StreamId, names: readonly Uint8Array[]): boolean {
    const maker = this.#maker;
    const piece = this.#piece;
    const name = this.#name;
    const flags = Number(integerOf(piece));
    const isDeleted = (flags & DELETED) !== 0;
    const hasSame = (flags & SAME_FIELDS) !== 0;
    const id = this.#id;
    // what is above 64 bits is left out, as Redis does
    id.view.setBigUint64(0, key.view.getBigUint64(0) + this.#integer(row));
    id.view.setBigUint64(8, key.view.getBigUint64(8) + this.#integer(row));
    const fields = hasSame ? names.length : Number(this.#integer(row));
    ensure(fields > 0, 'an entry has fields');
    maker.beginEntry(id, fields);
    for (let i = 0; i < fields; i++) {
      if (hasSame) {
        name.bytesAt(names[i], 0, names[i].length);
        maker.string(name);
      } else {
        this.#next(row);
        maker.string(piece);
      }
      this.#next(row);
      maker.string(piece);
    }
    // how many there were, to be read backwards
    this.#next(row);
    if (isDeleted) return false;
    this.#give(maker.end());
    this.#length++;
    if (id.compare(this.#highest) > 0) this.#highest.copyFrom(id);
    if (this.#firstId === null) {
      this.#firstId = new StreamId();
      this.#firstId.copyFrom(id);
    }
    return true;
  }

  #readGroup(): void {
    const input = this.#input;
    const name = this.#name;
    const id = this.#id;
    input.string(name);
    const group = new Piece();
    const bytes = name.bytes.slice(name.start, name.end);
    group.bytesAt(bytes, 0, bytes.length);
    this.#readNumbers(id);
    const entriesRead =
      this.#type === RDB_TYPE.stream
        ? this.#entriesRead(id)
        : Number(BigInt.asIntN(64, input.integer64()));
    this.#give(this.#maker.group(group, id, entriesRead));
    const pending = new Map<string, Delivery>();
    for (let left = input.length(); left > 0; left--) {
      const key = this.#rawId();
      const atMs = Number(input.view.getBigInt64(input.skip(8), true));
      pending.set(key, { atMs, count: input.length() });
    }
    for (let left = input.length(); left > 0; left--) this.#readConsumer(group, pending);
    ensure(pending.size === 0, 'what is pending has a consumer');
  }

  #readConsumer(group: ByteRange, pending: Map<string, Delivery>): void {
    const input = this.#input;
    const name = new Piece();
    input.string(name);
    // when it was seen, and from 7.2 on when it last got something
    input.skip(this.#type === RDB_TYPE.stream3 ? 16 : 8);
    this.#give(this.#maker.consumer(group, name));
    for (let left = input.length(); left > 0; left--) {
      const key = this.#rawId();
      const delivery = pending.get(key);
      ensure(delivery !== undefined, 'what a consumer has is pending in its group');
      pending.delete(key);
      const { atMs, count } = delivery;
      this.#give(this.#maker.pending(group, name, this.#id, atMs, count));
    }
  }

  /** Of a group as Redis before 7.0 kept it: known at the ends of a stream alone. */
  #entriesRead(lastDeliveredId: StreamId): number {
    if (lastDeliveredId.compare(this.#lastId) === 0) return this.#length;
    if (this.#firstId === null) return UNKNOWN;
    const order = lastDeliveredId.compare(this.#firstId);
    return order > 0 ? UNKNOWN : order === 0 ? 1 : 0;
  }

  /** Reads the 16 bytes of an id; they also make the key of a map. */
  #rawId(): string {
    const input = this.#input;
    const at = input.skip(ID_BYTES);
    this.#id.readFrom(input.view, at);
    return latin1(input.bytes, at, at + ID_BYTES);
  }

  /** Reads an id that stands as two integers. */
  #readNumbers(id: StreamId): void {
    id.view.setBigUint64(0, this.#input.integer64());
    id.view.setBigUint64(8, this.#input.integer64());
  }

  #next(row: Listpack): void {
    ensure(row.next(this.#piece), 'an entry is whole');
  }

  #integer(row: Listpack): bigint {
    this.#next(row);
    return integerOf(this.#piece);
  }

  #give(part: ByteRange): void {
    this.#bytesLeft -= part.length;
    if (this.#bytesLeft < 0) throw new TooLargeError('a value is too large');
    ensure(this.#taker(part), 'each part of a stream is there once');
  }
}

function integerOf({ bytes, start, end }: ByteRange): bigint {
  const text = latin1(bytes, start, Math.min(end, start + 21));
  ensure(/^-?\d+$/.test(text), 'an integer is one');
  return BigInt(text);
}
