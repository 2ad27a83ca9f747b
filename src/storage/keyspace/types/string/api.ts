/**
 * The API that sets strings and writes into them. A string is stored in its key's record. It is overwritten in
 * place if the block has about the right size, and reallocated otherwise.
 *
 * A growing string gets 50% extra capacity, so repeated appends copy each byte a bounded number of times on average.
 */
import { copyBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { CHUNK_BYTES } from '#storage/data/arena-chunks.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import {
  ENCODING_SHIFT,
  EPOCH_MASK,
  EPOCH_SHIFT,
  HEADER_BYTES,
  STRING_RAW,
  TYPE_MASK,
  TYPE_STRING,
} from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import { beforeBytes } from './scan.ts';

/** A longer value is not copied into an undo row; its record is kept instead. */
const MAX_COPIED_VALUE = 256;
/** A block is reused if it exceeds the needed size by at most this many bytes, or by an eighth. */
const SPARE_BYTES = 16;

export class Strings {
  readonly #store: TypeStore;

  constructor(store: TypeStore) {
    this.#store = store;
  }

  /**
   * Sets the key to the string value[valueStart, valueEnd) with this expiry (0 for none), replacing a value of any
   * type.
   */
  set(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    encoding: number,
    expiresAtMs: number,
  ): void {
    const store = this.#store;
    const { arena } = store;
    const length = valueEnd - valueStart;
    const old = store.locateKey(key, keyStart, keyEnd);
    if (old !== 0) store.beforeChange();
    if (old !== 0 && this.#canOverwriteInPlace(old, keyEnd - keyStart, length)) {
      if (store.keeping) this.#keepValue(key, keyStart, keyEnd);
      const words = arena.words[old >>> CHUNK_SHIFT];
      const at = (old & UNIT_MASK) << WORD_SHIFT;
      words[at] =
        (words[at] & ((EPOCH_MASK << EPOCH_SHIFT) | TYPE_MASK)) |
        (encoding << ENCODING_SHIFT) |
        store.accessTimes.afterReplacing(words[at]);
      words[at + 3] = length;
    } else {
      const record = store.makeRecord(key, keyStart, keyEnd, TYPE_STRING, encoding, length, 0);
      if (old === 0) {
        store.insert(record);
        store.keepAbsence(key, keyStart, keyEnd);
      } else {
        this.#replace(record);
      }
    }
    const { record } = store;
    const to = ((record & UNIT_MASK) << BYTE_SHIFT) + HEADER_BYTES + keyEnd - keyStart;
    copyBytes(arena.views[record >>> CHUNK_SHIFT], to, viewOf(value), valueStart, length);
    store.setExpiry(expiresAtMs);
    if (!store.changedKey()) return;
    store.recorder.set(key, keyStart, keyEnd, value, valueStart, valueEnd, encoding, expiresAtMs);
  }

  /**
   * Writes value[valueStart, valueEnd) at `offset` into the key, which must be a string or absent. A gap before
   * `offset` is filled with zeros, and the expiry is kept. Returns the string's new length.
   */
  overwrite(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    offset: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): number {
    const store = this.#store;
    const { arena } = store;
    const end = offset + valueEnd - valueStart;
    let oldLength = 0;
    let length = end;
    let isZero = false;
    if (store.locate(key, keyStart, keyEnd) === 0) {
      store.insert(store.makeRecord(key, keyStart, keyEnd, TYPE_STRING, STRING_RAW, end, 0));
      // Such a large block is a fresh, zeroed buffer. Touching all its pages would stall other commands.
      isZero = end > CHUNK_BYTES;
      store.keepAbsence(key, keyStart, keyEnd);
    } else {
      store.beforeChange();
      oldLength = this.#lengthOf(store.record);
      if (oldLength > end) length = oldLength;
      if (store.keeping) this.#keepPart(key, keyStart, keyEnd, offset, end, oldLength);
      if (store.large.any) beforeBytes(store.large, store.record, offset, end);
      this.#grow(key, keyStart, keyEnd, oldLength, length);
      store.setEncoding(STRING_RAW);
    }
    const { record } = store;
    const chunk = record >>> CHUNK_SHIFT;
    const valueAt = ((record & UNIT_MASK) << BYTE_SHIFT) + HEADER_BYTES + keyEnd - keyStart;
    if (offset > oldLength && !isZero) {
      arena.bytes[chunk].fill(0, valueAt + oldLength, valueAt + offset);
    }
    copyBytes(arena.views[chunk], valueAt + offset, viewOf(value), valueStart, end - offset);
    if (store.changedKey()) {
      store.recorder.begin(EFFECT.overwrite, key, keyStart, keyEnd);
      store.recorder.integer(offset);
      store.recorder.bytes(value, valueStart, valueEnd);
    }
    return length;
  }

  /** Undoes an {@link overwrite}: restores the bytes at `offset` and the length. */
  unwrite(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    offset: number,
    oldLength: number,
    old: Uint8Array,
    oldStart: number,
    oldEnd: number,
  ): void {
    const store = this.#store;
    const { arena } = store;
    const record = store.locate(key, keyStart, keyEnd);
    invariant(record !== 0, 'the string of an undone overwrite exists');
    const chunk = record >>> CHUNK_SHIFT;
    const valueAt = ((record & UNIT_MASK) << BYTE_SHIFT) + HEADER_BYTES + keyEnd - keyStart;
    copyBytes(arena.views[chunk], valueAt + offset, viewOf(old), oldStart, oldEnd - oldStart);
    arena.words[chunk][((record & UNIT_MASK) << WORD_SHIFT) + 3] = oldLength;
    store.changedKey();
  }

  #lengthOf(record: number): number {
    return this.#store.arena.words[record >>> CHUNK_SHIFT][
      ((record & UNIT_MASK) << WORD_SHIFT) + 3
    ];
  }

  /**
   * True if a string of this length can overwrite the record's value in place, given the needs of undo and the snapshot
   * scan.
   */
  #canOverwriteInPlace(record: number, keyLength: number, length: number): boolean {
    const store = this.#store;
    if (store.records.typeOf(record) !== TYPE_STRING) return false;
    const oldLength = this.#lengthOf(record);
    if (store.keeping && oldLength > MAX_COPIED_VALUE) return false;
    if (oldLength === length && length <= MAX_COPIED_VALUE) return true;
    if (store.large.holds(record)) return false;
    const wanted = HEADER_BYTES + keyLength + length;
    const spare = store.arena.capacity(record) - wanted;
    return spare >= 0 && (spare <= SPARE_BYTES || spare <= wanted >> 3);
  }

  /** Replaces the record located last with `record`. The old one is kept for undo or freed. */
  #replace(record: number): void {
    const store = this.#store;
    const old = store.record;
    const expiresAtMs = store.expiryOf(old);
    store.replace(record);
    store.accessTimes.replacedWhole(old, record);
    if (store.keeping) store.undo.keepRecord(old, expiresAtMs, store.memory.ofRecord(old));
    else store.lazyFree.releaseRecord(old);
  }

  /** Sets the value length of the record located last, reallocating the record if it is too small. */
  #grow(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    oldLength: number,
    length: number,
  ): void {
    const store = this.#store;
    const { arena } = store;
    const old = store.record;
    const start = HEADER_BYTES + keyEnd - keyStart;
    if (start + length <= arena.capacity(old)) {
      const words = arena.words[old >>> CHUNK_SHIFT];
      const at = (old & UNIT_MASK) << WORD_SHIFT;
      store.accessTimes.touch(old);
      words[at + 3] = length;
      return;
    }
    const minCapacity = length + (length >>> 1);
    const { encoding } = store;
    const record = store.makeRecord(
      key,
      keyStart,
      keyEnd,
      TYPE_STRING,
      encoding,
      length,
      minCapacity,
    );
    copyBytes(
      arena.views[record >>> CHUNK_SHIFT],
      ((record & UNIT_MASK) << BYTE_SHIFT) + start,
      arena.views[old >>> CHUNK_SHIFT],
      ((old & UNIT_MASK) << BYTE_SHIFT) + start,
      oldLength,
    );
    store.accessTimes.replaced(old, record);
    store.replace(record);
    store.lazyFree.releaseBlock(old);
  }

  #keepValue(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const { arena, record, undo, encoding } = this.#store;
    const chunk = record >>> CHUNK_SHIFT;
    const expiresAtMs = this.#store.expiryOf(record);
    const start = ((record & UNIT_MASK) << BYTE_SHIFT) + HEADER_BYTES + keyEnd - keyStart;
    undo.begin(EFFECT.set, key, keyStart, keyEnd);
    undo.uint8((encoding << 1) | (expiresAtMs === 0 ? 0 : 1));
    if (expiresAtMs !== 0) undo.float64(expiresAtMs);
    undo.view(arena.views[chunk], start, start + this.#lengthOf(record));
    undo.end();
  }

  #keepPart(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    offset: number,
    end: number,
    oldLength: number,
  ): void {
    const { arena, record, undo } = this.#store;
    const start = ((record & UNIT_MASK) << BYTE_SHIFT) + HEADER_BYTES + keyEnd - keyStart;
    const from = Math.min(offset, oldLength);
    undo.begin(UNDO.unwrite, key, keyStart, keyEnd);
    undo.integer(from);
    undo.integer(oldLength);
    undo.view(arena.views[record >>> CHUNK_SHIFT], start + from, start + Math.min(end, oldLength));
    undo.end();
  }
}
