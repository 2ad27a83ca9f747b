/**
 * Buffers a hash with expiring fields for DUMP or for export to an RDB file. Redis stores the earliest expiry time
 * before the first field, so nothing can be written until all fields are known.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { TIME_BYTES } from './expiring-row.ts';
import { writeInteger64, writeLength } from './lengths.ts';

/** Redis rejects a hash in which a field expires later than this, in the year 10889. */
const LATEST_REDIS_TIME_MS = 2 ** 48 - 1;

export class ExpiringFields {
  readonly #fields = new ByteWriter();
  #count = 0;
  #first = Infinity;

  /** The number of bytes that are buffered. */
  get length(): number {
    return this.#fields.length;
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** Adds a field whose value is prefixed with its expiry time, unless it expired before `nowMs`. */
  add(field: ByteRange, { view, start, end }: ByteRange, nowMs = 0): void {
    const time = view.getFloat64(start, true);
    if (time !== 0 && time < nowMs) return;
    if (time !== 0) this.#first = Math.min(this.#first, time);
    const fields = this.#fields;
    fields.float64(time);
    fields.shortBlock(field.view, field.start, field.end);
    fields.shortBlock(view, start + TIME_BYTES, end);
    this.#count++;
  }

  /** True if at least one field has an expiry time. */
  get anyExpires(): boolean {
    return this.#first !== Infinity;
  }

  /** Writes the hash in the encoding of Redis 7.4 (`RDB_TYPE.hashTimed`). */
  writeForRedis(out: ByteWriter): void {
    const first = this.anyExpires ? Math.min(this.#first, LATEST_REDIS_TIME_MS) : 0;
    out.bigInt64(BigInt(Math.floor(first)));
    writeLength(out, this.#count);
    this.#each((time, bytes, field, fieldEnd, value, valueEnd) => {
      if (time === 0) writeLength(out, 0);
      else
        writeInteger64(out, BigInt(Math.floor(Math.min(time, LATEST_REDIS_TIME_MS) - first) + 1));
      writeBytes(out, bytes, field, fieldEnd);
      writeBytes(out, bytes, value, valueEnd);
    });
  }

  /** Writes the hash in the encoding of Valkey 9 (`RDB_TYPE.hashValkey`). */
  writeForValkey(out: ByteWriter): void {
    writeLength(out, this.#count);
    this.#each((time, bytes, field, fieldEnd, value, valueEnd) => {
      writeBytes(out, bytes, field, fieldEnd);
      writeBytes(out, bytes, value, valueEnd);
      out.bigInt64(time === 0 ? -1n : BigInt(Math.floor(time)));
    });
  }

  /**
   * Writes the hash without expiry times, omitting fields that have expired at `nowMs`. Returns false if none remain.
   */
  writeWithoutTimes(out: ByteWriter, nowMs: number): boolean {
    let left = 0;
    this.#each((time) => {
      if (time === 0 || time >= nowMs) left++;
    });
    if (left === 0) return false;
    writeLength(out, left);
    this.#each((time, bytes, field, fieldEnd, value, valueEnd) => {
      if (time !== 0 && time < nowMs) return;
      writeBytes(out, bytes, field, fieldEnd);
      writeBytes(out, bytes, value, valueEnd);
    });
    return true;
  }

  #each(visit: FieldVisitor): void {
    const { bytes, length } = this.#fields;
    const reader = new ByteReader(bytes, 0, length);
    while (reader.left > 0) {
      const time = reader.float64();
      const field = reader.skipShortBlock();
      const fieldEnd = reader.at;
      const value = reader.skipShortBlock();
      visit(time, bytes, field, fieldEnd, value, reader.at);
    }
  }
}

type FieldVisitor = (
  time: number,
  bytes: Uint8Array,
  field: number,
  fieldEnd: number,
  value: number,
  valueEnd: number,
) => void;

function writeBytes(out: ByteWriter, bytes: Uint8Array, start: number, end: number): void {
  writeLength(out, end - start);
  out.raw(bytes, start, end);
}
