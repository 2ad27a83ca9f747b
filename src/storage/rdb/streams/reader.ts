/**
 * Reads a stream in RDB format and emits it as stream parts (storage/data/stream/parts.ts). The format stores the
 * entries in listpack nodes, each with a shared list of field names, then the stream's metadata, then its consumer
 * groups.
 *
 * The IDs that the idempotent producers of Redis 8 have used are skipped, because only `XADD IDMP` reads them. A
 * pending entry that `XNACK` released has no consumer, so it is assigned to a reserved one.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, latin1 } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import {
  isReleasedOwner,
  MAX_DELIVERY_COUNT,
  RELEASED_OWNER_BYTES,
} from '#storage/data/stream/delivery.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { PartMaker } from '#storage/data/stream/parts.ts';
import { ensure, TooLargeError } from '#storage/rdb/damage.ts';
import { Listpack } from '#storage/rdb/encodings/listpack.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { PendingIndex } from './pending-index.ts';
import { Piece } from '#storage/rdb/piece.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';

const DELETED = 1;
const SAME_FIELDS = 2;
const ID_BYTES = 16;
/** The entries-read value that means unknown. Redis writes it as an unsigned integer. */
const UNKNOWN = -1;

/** Receives a stream part. Returns false if it is a duplicate or if its group or consumer does not exist. */
export type StreamPartVisitor = (part: ByteRange) => boolean;

export class StreamReader {
  /** The number of idempotent producers whose state was skipped. */
  producers = 0;
  /** Called after the parts of each consumer. `activeAtMs` is null in the formats before Redis 7.2. */
  onConsumerTimes: ((seenAtMs: number, activeAtMs: number | null) => void) | null = null;
  readonly #input: RdbInput;
  readonly #type: number;
  readonly #visitor: StreamPartVisitor;
  #bytesLeft: number;
  readonly #maker = new PartMaker();
  readonly #piece = new Piece();
  readonly #name = new Piece();
  /** The field names of the current node, each after its length. */
  readonly #names = new ByteWriter();
  readonly #id = new StreamId();
  readonly #lastId = new StreamId();
  readonly #highest = new StreamId();
  #firstId: StreamId | null = null;
  #length = 0;

  /** @param maxBytes the maximum total size of the stream's parts. */
  constructor(input: RdbInput, type: number, visitor: StreamPartVisitor, maxBytes: number) {
    this.#input = input;
    this.#type = type;
    this.#visitor = visitor;
    this.#bytesLeft = maxBytes;
  }

  read(): void {
    const input = this.#input;
    for (let nodes = input.length(); nodes > 0; nodes--) this.#readNode();
    ensure(input.length() === this.#length, 'a stream has the wrong entry count');
    this.#readNumbers(this.#lastId);
    ensure(
      this.#highest.compare(this.#lastId) <= 0,
      'a stream entry has an ID above the last ID of the stream',
    );
    const maxDeletedId = new StreamId();
    let entriesAdded = this.#length;
    if (this.#type !== RDB_TYPE.stream) {
      this.#readNumbers(this.#id);
      this.#readNumbers(maxDeletedId);
      entriesAdded = Number(input.integer64());
    }
    this.#emit(this.#maker.ids(this.#lastId, maxDeletedId, entriesAdded));
    for (let groups = input.length(); groups > 0; groups--) this.#readGroup();
    this.producers = skipProducers(input, this.#type);
  }

  #readNode(): void {
    const input = this.#input;
    const piece = this.#piece;
    input.string(piece);
    ensure(piece.length === ID_BYTES, 'a stream node has an invalid ID');
    const key = new StreamId();
    key.readFrom(piece.view, piece.start);
    const whole = new Piece();
    input.string(whole);
    const row = new Listpack(whole);
    const held = this.#integer(row);
    const deleted = this.#integer(row);
    const names = this.#names;
    names.clear();
    const nameCount = Number(this.#integer(row));
    for (let left = nameCount; left > 0; left--) {
      this.#next(row);
      names.block(piece.bytes, piece.start, piece.end);
    }
    ensure(this.#integer(row) === 0n, 'the field names of a stream node have no terminator');
    let entries = 0n;
    while (row.next(piece)) if (this.#readEntry(row, key, nameCount)) entries++;
    ensure(entries === held && deleted >= 0n, 'a stream node has the wrong entry count');
  }

  /** Reads the rest of an entry whose flags were just read. Returns false if the entry is marked as deleted. */
  #readEntry(row: Listpack, key: StreamId, nameCount: number): boolean {
    const maker = this.#maker;
    const piece = this.#piece;
    const name = this.#name;
    const flags = Number(integerOf(piece));
    const isDeleted = (flags & DELETED) !== 0;
    const hasSame = (flags & SAME_FIELDS) !== 0;
    const id = this.#id;
    // The sums wrap around at 64 bits, as in Redis.
    id.view.setBigUint64(0, key.view.getBigUint64(0) + this.#integer(row));
    id.view.setBigUint64(8, key.view.getBigUint64(8) + this.#integer(row));
    const fields = hasSame ? nameCount : Number(this.#integer(row));
    ensure(fields > 0, 'a stream entry has no fields');
    maker.beginEntry(id, fields);
    const { bytes } = this.#names;
    for (let i = 0, at = 0; i < fields; i++) {
      if (hasSame) {
        name.bytesAt(bytes, at + 4, at + 4 + viewOf(bytes).getUint32(at, true));
        at = name.end;
        maker.string(name);
      } else {
        this.#next(row);
        maker.string(piece);
      }
      this.#next(row);
      maker.string(piece);
    }
    // Skip the entry's element count, which serves backward iteration.
    this.#next(row);
    if (isDeleted) return false;
    this.#emit(maker.end());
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
    this.#emit(this.#maker.group(group, id, entriesRead));
    const pending = new PendingIndex(input);
    const consumer = new Piece();
    let hasReleasedOwner = false;
    for (let left = input.length(); left > 0; left--) {
      input.string(consumer);
      hasReleasedOwner ||= isReleasedOwner(consumer);
      const seenAtMs = this.#time();
      const activeAtMs = this.#type >= RDB_TYPE.stream3 ? this.#time() : null;
      this.#emit(this.#maker.consumer(group, consumer));
      this.#readOwned(group, consumer, input.length(), pending);
      this.onConsumerTimes?.(seenAtMs, activeAtMs);
    }
    const released = this.#type >= RDB_TYPE.stream5 ? input.length() : 0;
    if (released > 0) {
      consumer.bytesAt(RELEASED_OWNER_BYTES, 0, RELEASED_OWNER_BYTES.length);
      if (!hasReleasedOwner) this.#emit(this.#maker.consumer(group, consumer));
      this.#readOwned(group, consumer, released, pending);
    }
    ensure(pending.left === 0, 'a pending stream entry has no consumer');
  }

  /** Reads the IDs of the entries that the consumer `name` owns, and removes them from `pending`. */
  #readOwned(group: ByteRange, name: ByteRange, size: number, pending: PendingIndex): void {
    const input = this.#input;
    for (let left = size; left > 0; left--) {
      const idAt = input.skip(ID_BYTES);
      const deliveryAt = pending.take(idAt);
      ensure(deliveryAt !== 0, 'a stream consumer has an entry that is not pending in its group');
      this.#id.readFrom(input.view, idAt);
      input.at = deliveryAt;
      const atMs = this.#time();
      const count = Math.min(input.length(), MAX_DELIVERY_COUNT);
      input.at = idAt + ID_BYTES;
      this.#emit(this.#maker.pending(group, name, this.#id, atMs, count));
    }
  }

  /** Derives entries-read for a group written before Redis 7.0. It is known only at either end of the stream. */
  #entriesRead(lastDeliveredId: StreamId): number {
    if (lastDeliveredId.compare(this.#lastId) === 0) return this.#length;
    if (this.#firstId === null) return UNKNOWN;
    const order = lastDeliveredId.compare(this.#firstId);
    return order > 0 ? UNKNOWN : order === 0 ? 1 : 0;
  }

  #time(): number {
    const input = this.#input;
    return Number(input.view.getBigInt64(input.skip(8), true));
  }

  /** Reads an ID that is stored as two integers. */
  #readNumbers(id: StreamId): void {
    id.view.setBigUint64(0, this.#input.integer64());
    id.view.setBigUint64(8, this.#input.integer64());
  }

  #next(row: Listpack): void {
    ensure(row.next(this.#piece), 'truncated stream entry');
  }

  #integer(row: Listpack): bigint {
    this.#next(row);
    return integerOf(this.#piece);
  }

  #emit(part: ByteRange): void {
    this.#bytesLeft -= part.length;
    if (this.#bytesLeft < 0) throw new TooLargeError('a stream exceeds the size limit');
    ensure(this.#visitor(part), 'a stream has a duplicate or invalid entry, group or consumer');
  }
}

/** Returns the size of a consumer's seen time and, since Redis 7.2, its active time. */
export function consumerTimeBytes(type: number): number {
  return type >= RDB_TYPE.stream3 ? 16 : 8;
}

/** Skips the state of the idempotent producers, which ends a stream since Redis 8.6. Returns their number. */
export function skipProducers(input: RdbInput, type: number): number {
  if (type < RDB_TYPE.stream4) return 0;
  // The retention time and the maximum number of IDs.
  input.skipIntegers(2);
  const producers = input.length();
  for (let left = producers; left > 0; left--) {
    input.skipString();
    for (let ids = input.length(); ids > 0; ids--) {
      input.skipString();
      input.skipIntegers(2);
    }
  }
  // The counters of added and duplicate IDs.
  input.skipIntegers(2);
  return producers;
}

function integerOf({ bytes, start, end }: ByteRange): bigint {
  const text = latin1(bytes, start, Math.min(end, start + 21));
  ensure(/^-?\d+$/.test(text), 'a stream node has an invalid integer');
  return BigInt(text);
}
