/**
 * Encodes a unit: the changes of one source stream that a target shard applies atomically, with their positions.
 * A unit is a head followed by items. Each item is a kind (u8), a database (u8), a length (u32) and that many bytes.
 */
import { ByteReader, ByteWriter, TruncatedError } from '#base/bytes.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { FollowingRefusal } from './refusals.ts';
import { STREAM_NAME, type StreamPosition } from './state.ts';

const VERSION = 1;
export const ITEM_COMMANDS = 1;
export const ITEM_EFFECTS = 2;
const LENGTH_BYTES = 4;

export interface UnitHead {
  readonly epoch: number;
  readonly stream: string;
  /** The shard's current offset in the stream; 0 for a stream that it does not know yet. */
  readonly expectedOffset: number;
  /** Its offset may equal the expected one only in a unit without items. */
  readonly reached: StreamPosition;
}

export interface Unit extends UnitHead {
  readonly items: Uint8Array;
}

/** Collects the items of a unit. Consecutive additions of the same kind and database share one item. */
export class UnitWriter {
  readonly #items = new ByteWriter(4096);
  #kind = 0;
  #database = 0;
  #itemStart = 0;

  /** The size of the items so far, in bytes. */
  get length(): number {
    return this.#items.length;
  }

  /** Adds complete RESP commands. The caller omits SELECT, MULTI, EXEC, PING, REPLCONF and published messages. */
  addCommands(database: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#open(ITEM_COMMANDS, database);
    this.#items.raw(bytes, start, end);
  }

  /** Adds complete effects, none of which changes the following state. */
  addEffects(bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#open(ITEM_EFFECTS, 0);
    this.#items.raw(bytes, start, end);
  }

  /** Adds the deletion of all keys in the slots from `first` to `last`. */
  addDrop(first: number, last: number): void {
    this.#open(ITEM_EFFECTS, 0);
    for (let slot = first; slot <= last; slot++) {
      this.#items.uint8(EFFECT.dropSlot);
      this.#items.leb128(slot);
    }
  }

  /** Returns the encoded unit and empties the writer. */
  finish({ epoch, stream, expectedOffset, reached }: UnitHead): Uint8Array {
    this.#close();
    const unit = new ByteWriter(this.length + reached.detail.length + 512);
    unit.uint8(VERSION);
    unit.uint53(epoch);
    unit.string(stream);
    unit.uint53(expectedOffset);
    unit.uint53(reached.offset);
    unit.float64(reached.timeMs);
    unit.string(reached.detail);
    unit.uint8(reached.hasEnded === true ? 1 : 0);
    unit.raw(this.#items.written);
    this.#items.clear();
    return unit.written;
  }

  #open(kind: number, database: number): void {
    if (kind === this.#kind && database === this.#database) return;
    this.#close();
    this.#kind = kind;
    this.#database = database;
    this.#items.uint8(kind);
    // A high number must not wrap around to a database that exists.
    this.#items.uint8(Math.min(database, 0xff));
    this.#items.uint32(0);
    this.#itemStart = this.length;
  }

  #close(): void {
    if (this.#kind === 0) return;
    this.#items.setUint32(this.#itemStart - LENGTH_BYTES, this.length - this.#itemStart);
    this.#kind = 0;
  }
}

export function malformedUnit(): FollowingRefusal {
  return new FollowingRefusal('UnitRefused', 'the unit is malformed');
}

/** Decodes the head of a unit. Throws a FollowingRefusal if it is invalid. */
export function decodeUnit(bytes: Uint8Array): Unit {
  // The keyspace expects `slice` to copy, which that of a Buffer does not.
  const reader = new ByteReader(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  try {
    if (reader.uint8() !== VERSION) throw malformedUnit();
    const unit: Unit = {
      epoch: reader.uint53(),
      stream: reader.string(),
      expectedOffset: reader.uint53(),
      reached: {
        offset: reader.uint53(),
        timeMs: reader.float64(),
        detail: reader.string(),
        ...(reader.uint8() === 1 ? { hasEnded: true } : {}),
      },
      items: reader.bytes.subarray(reader.at),
    };
    if (!isValid(unit)) throw malformedUnit();
    return unit;
  } catch (error) {
    throw error instanceof TruncatedError ? malformedUnit() : error;
  }
}

function isValid({ stream, expectedOffset, reached, items }: Unit): boolean {
  const { offset, timeMs } = reached;
  const advances = items.length > 0 ? offset > expectedOffset : offset >= expectedOffset;
  return (
    advances && Number.isSafeInteger(offset) && Number.isFinite(timeMs) && STREAM_NAME.test(stream)
  );
}

/** Returns the RESP commands of a unit's first item, or null if that item has no commands. */
export function firstCommandsOf(unit: Uint8Array): Uint8Array | null {
  const reader = new ByteReader(decodeUnit(unit).items);
  if (reader.left === 0 || reader.uint8() !== ITEM_COMMANDS) return null;
  reader.uint8();
  return reader.block();
}
