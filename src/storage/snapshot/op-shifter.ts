/**
 * Shifts the expiry times of keys and hash fields by a fixed offset while a snapshot file is read, so that a restore
 * can preserve the remaining TTLs. It passes the encoded records ("ops") on to another listener as if the file
 * contained the shifted times.
 */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { ENCODING_TIMED, TYPE_HASH, TYPE_MASK } from '#storage/keyspace/record.ts';
import {
  ENCODING_SHIFT,
  EXPIRES,
  MAX_INLINE_BYTES,
  OP_PART,
  OP_PIECE,
  OP_SHIFT,
  OP_WHOLE,
} from './format.ts';
import { type OpListener, OpReader } from './op-reader.ts';

const TIMED_HASH = TYPE_HASH | (ENCODING_TIMED << ENCODING_SHIFT);
const TIMED_HASH_MASK = TYPE_MASK | (ENCODING_TIMED << ENCODING_SHIFT);
const TIME_BYTES = 8;
const ACCESS_BYTES = 3;

/** Shifts the ops of one source file. Pass it to that file's `SnapshotReader` as the listener. */
export class OpShifter implements OpListener {
  readonly #listener: OpListener;
  readonly #byMs: number;
  /** Parses the modified ops again, because their digest changes. */
  readonly #reader: OpReader;
  readonly #changed = new ByteWriter();
  /** The numbers of the large hashes that have field expiry. */
  readonly #timed = new Set<number>();
  /** The offset of the next long byte string in `#changed`. */
  #pieceAt = 0;

  constructor(listener: OpListener, byMs: number) {
    this.#listener = listener;
    this.#byMs = byMs;
    this.#reader = new OpReader(null, listener);
  }

  onOp(ops: OpReader): void {
    const { kind, number, view, start, end, pieces } = ops;
    const first = view.getUint8(start);
    const isTimed =
      kind === OP_PART ? this.#timed.has(number) : (first & TIMED_HASH_MASK) === TIMED_HASH;
    if (kind === OP_WHOLE && !isTimed && (first & EXPIRES) === 0) {
      this.#listener.onOp(ops);
      return;
    }
    const changed = this.#changed;
    changed.clear();
    if (pieces.length > 0) {
      changed.uint8(OP_PIECE << OP_SHIFT);
      changed.leb128(pieces.length);
    }
    this.#pieceAt = changed.length;
    changed.raw(pieces);
    const at = changed.length;
    changed.view(view, start, end);
    const reader = new ByteReader(changed.bytes, at + 1, changed.length);
    if (kind === OP_PART) {
      reader.leb128();
      if (isTimed) this.#shiftFields(reader, reader.uint16());
      if (ops.isLast) this.#timed.delete(number);
    } else {
      if ((first & EXPIRES) !== 0) this.#shift(reader.skip(TIME_BYTES));
      reader.skip(ACCESS_BYTES);
      this.#string(reader);
      if (isTimed && kind === OP_WHOLE) this.#shiftFields(reader, reader.leb128());
      else if (isTimed) this.#timed.add(number);
    }
    this.#reader.read(changed.bytes, viewOf(changed.bytes), 0, changed.length, 0);
  }

  #shiftFields(reader: ByteReader, count: number): void {
    const view = viewOf(reader.bytes);
    for (let left = count; left > 0; left--) {
      this.#string(reader);
      const at = this.#string(reader);
      if (view.getFloat64(at, true) !== 0) this.#shift(at);
    }
  }

  #shift(at: number): void {
    const view = viewOf(this.#changed.bytes);
    // Avoid 0, which means no expiry.
    view.setFloat64(at, view.getFloat64(at, true) + this.#byMs || 1, true);
  }

  /** Skips a byte string and returns the offset of its bytes. */
  #string(reader: ByteReader): number {
    const length = reader.leb128();
    if (length <= MAX_INLINE_BYTES) return reader.skip(length);
    const at = this.#pieceAt;
    this.#pieceAt += length;
    return at;
  }
}
