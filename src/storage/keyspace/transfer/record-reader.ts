/**
 * Reads whole records, for snapshot scans and digests. It has its own collection cursors, so it does not disturb those
 * of commands. A single instance is reused, so reading allocates no objects.
 */
import { ByteRange } from '#base/byte-range.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { DigestWords } from '#storage/keyspace/digest/content-digest.ts';
import type { ExpiryHeap } from '#storage/keyspace/memory/expiry-heap.ts';
import {
  CHUNK_BYTES,
  ENCODING_MASK,
  ENCODING_SHIFT,
  HEADER_BYTES,
  KEY_TIME_AT,
  STUB_TAG,
  TIME_SHIFT,
  TIMED_HASH,
  TIMED_HASH_MASK,
  TYPE_MASK,
  TYPE_STRING,
  type ValueType,
} from '#storage/keyspace/record.ts';
import { typeOfRecord } from '#storage/keyspace/records.ts';
import { Stubs } from '#storage/keyspace/tier/stub.ts';
import type { Values } from '#storage/keyspace/values.ts';

export class RecordReader {
  readonly key = new ByteRange();
  /** The value, if the record is a string. */
  readonly value = new ByteRange();
  type: ValueType = TYPE_STRING;
  encoding = 0;
  /** Milliseconds since the Unix epoch; 0 when it does not expire. */
  expiresAtMs = 0;
  /** Seconds, modulo 2^24. */
  accessedAt24 = 0;
  /** True for a string of more than one chunk (content-digest.ts), and for a collection that is not packed. */
  isLarge = false;
  /** The record is a stub. Its value is not readable, but has this digest. */
  isCold = false;
  readonly coldDigest: DigestWords = new Int32Array(4);
  /** If the record is a collection, it is open in the cursor for its type. */
  readonly values: Values;
  readonly #arena: Arena;
  readonly #stubs: Stubs;

  constructor(arena: Arena, values: Values) {
    this.#arena = arena;
    this.#stubs = new Stubs(arena);
    this.values = values;
  }

  /** Reads a record. `heap` is the expiry heap of the record's index. */
  read(record: number, heap: ExpiryHeap): void {
    const { words, bytes, views } = this.#arena;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const head = words[chunk][at];
    const heapPosition = words[chunk][at + 1];
    const start = (at << 2) + HEADER_BYTES;
    const keyEnd = start + words[chunk][at + 2];
    this.type = typeOfRecord(this.#arena, record, head);
    this.encoding = (head >>> ENCODING_SHIFT) & ENCODING_MASK;
    this.accessedAt24 = head >>> TIME_SHIFT;
    this.expiresAtMs = heapPosition === 0 ? 0 : heap.timeAt(heapPosition - 1);
    if ((head & TIMED_HASH_MASK) === TIMED_HASH) {
      this.expiresAtMs = views[chunk].getFloat64(keyEnd + KEY_TIME_AT, true);
    }
    this.key.set(bytes[chunk], views[chunk], start, keyEnd);
    this.isCold = (head & TYPE_MASK) === STUB_TAG;
    if (this.isCold) {
      this.type = this.#stubs.typeOf(record);
      this.#stubs.readDigest(record, this.coldDigest);
      this.isLarge = false;
    } else if (this.type === TYPE_STRING) {
      const length = words[chunk][at + 3];
      this.value.set(bytes[chunk], views[chunk], keyEnd, keyEnd + length);
      this.isLarge = length > CHUNK_BYTES;
    } else {
      const root = views[chunk].getInt32(keyEnd, true);
      this.values.open(this.type, root);
      this.isLarge = !this.values.isPacked(this.type, root);
    }
  }
}
