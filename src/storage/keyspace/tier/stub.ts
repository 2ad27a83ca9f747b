/**
 * Reads and writes *stubs*, the records of cold keys. A stub has the type tag 0, and keeps the encoding, scan epoch,
 * access time, expiry and name of the record that it replaces. Its value describes the item in the tier file:
 *
 *     digest (16 bytes) | segment ID | offset | length | size when loaded (3 bytes) | type (1 byte)
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { DigestWords } from '#storage/keyspace/digest/content-digest.ts';
import { HEADER_BYTES, STUB_TAG, TYPE_MASK, type ValueType } from '#storage/keyspace/record.ts';

export const STUB_VALUE_BYTES = 32;
export const MAX_LOADED_BYTES = 2 ** 24 - 1;
const SEGMENT_AT = 16;
const OFFSET_AT = 20;
const LENGTH_AT = 24;
const SIZE_AND_TYPE_AT = 28;
const TYPE_SHIFT = 24;

export class Stubs {
  readonly #arena: Arena;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  isStub(record: number): boolean {
    const head = this.#arena.words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << WORD_SHIFT];
    return (head & TYPE_MASK) === STUB_TAG;
  }

  segmentIdOf(stub: number): number {
    return this.#word(stub, SEGMENT_AT);
  }

  offsetOf(stub: number): number {
    return this.#word(stub, OFFSET_AT);
  }

  lengthOf(stub: number): number {
    return this.#word(stub, LENGTH_AT);
  }

  /** The memory that the record and its value took before the spill. */
  loadedBytesOf(stub: number): number {
    return this.#word(stub, SIZE_AND_TYPE_AT) & MAX_LOADED_BYTES;
  }

  /** The memory that the spill has saved. */
  savedBytesOf(stub: number): number {
    return this.loadedBytesOf(stub) - this.#arena.capacity(stub);
  }

  typeOf(stub: number): ValueType {
    return (this.#word(stub, SIZE_AND_TYPE_AT) >>> TYPE_SHIFT) as ValueType;
  }

  readDigest(stub: number, into: DigestWords): void {
    for (let word = 0; word < into.length; word++) into[word] = this.#word(stub, 4 * word);
  }

  describe(stub: number, type: ValueType, loadedBytes: number, digest: DigestWords): void {
    for (let word = 0; word < digest.length; word++) this.#setWord(stub, 4 * word, digest[word]);
    this.#setWord(stub, SIZE_AND_TYPE_AT, loadedBytes | (type << TYPE_SHIFT));
  }

  place(stub: number, segmentId: number, offset: number, length: number): void {
    this.#setWord(stub, SEGMENT_AT, segmentId);
    this.#setWord(stub, OFFSET_AT, offset);
    this.#setWord(stub, LENGTH_AT, length);
  }

  #word(stub: number, at: number): number {
    return this.#arena.views[stub >>> CHUNK_SHIFT].getInt32(this.#valueAt(stub) + at, true);
  }

  #setWord(stub: number, at: number, word: number): void {
    this.#arena.views[stub >>> CHUNK_SHIFT].setInt32(this.#valueAt(stub) + at, word, true);
  }

  #valueAt(stub: number): number {
    const at = (stub & UNIT_MASK) << WORD_SHIFT;
    return (at << 2) + HEADER_BYTES + this.#arena.words[stub >>> CHUNK_SHIFT][at + 2];
  }
}
