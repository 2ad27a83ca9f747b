/**
 * The packed form of small hashes and sets: a few short field-value pairs in one arena block, in insertion order. This
 * form uses the least memory per pair, and a linear search of a few dozen pairs is as fast as a table.
 *
 *     [count u32][bytes used u32], then for each pair [field length u8][value length u8][field][value]
 *
 * A pair is identified by its byte offset in the block's chunk; -1 means none. Methods that change a block return its
 * new address. If a pair does not fit (`canHold`), the caller must convert the block to a table.
 */
import { copyBytes, sameBytes, tailOf, viewOf } from '#base/copy.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';

const HEADER = 8;
const PAIR_HEADER = 2;
const MAX_PAIRS = 64;
/** The longest field or value. */
const MAX_LENGTH = 255;
const MAX_BYTES = 4096;

export class Packed {
  readonly #arena: Arena;
  readonly #words: readonly Int32Array[];

  constructor(arena: Arena) {
    this.#arena = arena;
    this.#words = arena.words;
  }

  /** Allocates an empty block. */
  create(): number {
    const root = this.#arena.alloc(HEADER);
    this.#setHeader(root, 0, HEADER);
    return root;
  }

  /** Whether a pair with these lengths fits as a replacement for `old`, or as a new pair if `old` is -1. */
  canHold(root: number, old: number, fieldLength: number, valueLength: number): boolean {
    if (fieldLength > MAX_LENGTH || valueLength > MAX_LENGTH) return false;
    const words = this.#words[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << WORD_SHIFT;
    const used = words[at + 1];
    if (old === -1) {
      return words[at] < MAX_PAIRS && used + PAIR_HEADER + fieldLength + valueLength <= MAX_BYTES;
    }
    return used + valueLength - this.valueLength(root, old) <= MAX_BYTES;
  }

  /** The pair whose field is bytes[start, end). */
  find(root: number, bytes: Uint8Array, start: number, end: number): number {
    const heldView = this.#arena.views[root >>> CHUNK_SHIFT];
    const view = viewOf(bytes);
    const length = end - start;
    const tail = tailOf(view, start, length);
    const stop = this.end(root);
    for (let pair = this.first(root); pair < stop;) {
      const lengths = heldView.getUint16(pair, true);
      const step = (PAIR_HEADER + (lengths & 0xff) + (lengths >>> 8)) | 0;
      if ((lengths & 0xff) !== length) {
        pair = (pair + step) | 0;
        continue;
      }
      // While the lengths repeat, the step is known before the next read, so the CPU can run ahead.
      do {
        const from = (pair + PAIR_HEADER) | 0;
        if (tailOf(heldView, from, length) === tail) {
          if (sameBytes(heldView, from, view, start, length)) return pair;
        }
        pair = (pair + step) | 0;
      } while (pair < stop && heldView.getUint16(pair, true) === lengths);
    }
    return -1;
  }

  /** Returns the offset of the first pair, or the end if there is none. */
  first(root: number): number {
    return ((root & UNIT_MASK) << BYTE_SHIFT) + HEADER;
  }

  /** Returns the offset of the pair after `pair`, or the end if there is none. */
  after(root: number, pair: number): number {
    const held = this.#arena.bytes[root >>> CHUNK_SHIFT];
    return pair + PAIR_HEADER + held[pair] + held[pair + 1];
  }

  /** Where the last pair ends. */
  end(root: number): number {
    return ((root & UNIT_MASK) << BYTE_SHIFT) + this.usedBytes(root);
  }

  usedBytes(root: number): number {
    return this.#words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + 1];
  }

  fieldStart(pair: number): number {
    return pair + PAIR_HEADER;
  }

  fieldLength(root: number, pair: number): number {
    return this.#arena.bytes[root >>> CHUNK_SHIFT][pair];
  }

  valueLength(root: number, pair: number): number {
    return this.#arena.bytes[root >>> CHUNK_SHIFT][pair + 1];
  }

  /** Appends a pair whose field does not exist yet. */
  append(
    root: number,
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): number {
    const fieldLength = fieldEnd - fieldStart;
    const valueLength = valueEnd - valueStart;
    const used = this.usedBytes(root);
    const next = this.#resize(root, used, used + PAIR_HEADER + fieldLength + valueLength);
    const words = this.#words[next >>> CHUNK_SHIFT];
    const at = (next & UNIT_MASK) << WORD_SHIFT;
    words[at]++;
    words[at + 1] = used + PAIR_HEADER + fieldLength + valueLength;
    const view = this.#arena.views[next >>> CHUNK_SHIFT];
    const pair = ((next & UNIT_MASK) << BYTE_SHIFT) + used;
    view.setUint8(pair, fieldLength);
    view.setUint8(pair + 1, valueLength);
    copyBytes(view, pair + PAIR_HEADER, viewOf(field), fieldStart, fieldLength);
    if (valueLength > 0) {
      copyBytes(view, pair + PAIR_HEADER + fieldLength, viewOf(value), valueStart, valueLength);
    }
    return next;
  }

  /** Replaces the value of a pair. */
  setValue(root: number, pair: number, value: Uint8Array, start: number, end: number): number {
    const length = end - start;
    const change = length - this.valueLength(root, pair);
    const offset = pair - ((root & UNIT_MASK) << BYTE_SHIFT);
    let next = root;
    if (change > 0) {
      const used = this.usedBytes(root);
      next = this.#resize(root, used, used + change);
    }
    const at = ((next & UNIT_MASK) << BYTE_SHIFT) + offset;
    const valueAt = at + PAIR_HEADER + this.fieldLength(next, at);
    if (change !== 0) this.#moveTail(next, this.after(next, at), change);
    this.#arena.bytes[next >>> CHUNK_SHIFT][at + 1] = length;
    copyBytes(this.#arena.views[next >>> CHUNK_SHIFT], valueAt, viewOf(value), start, length);
    return change < 0 ? this.#shrink(next) : next;
  }

  /** Removes a pair. */
  remove(root: number, pair: number): number {
    const after = this.after(root, pair);
    this.#moveTail(root, after, pair - after);
    this.#words[root >>> CHUNK_SHIFT][(root & UNIT_MASK) << WORD_SHIFT]--;
    return this.#shrink(root);
  }

  /** Returns a copy of the block. */
  copy(root: number): number {
    const used = this.usedBytes(root);
    const next = this.#arena.alloc(used);
    this.#copyTo(root, next, used);
    return next;
  }

  /** Moves the block and returns its new address, or the old address if the arena is full. */
  move(root: number): number {
    const used = this.usedBytes(root);
    const next = this.#arena.allocOrNone(used);
    if (next === 0) return root;
    this.#copyTo(root, next, used);
    this.#arena.free(root);
    return next;
  }

  #setHeader(root: number, count: number, used: number): void {
    const words = this.#words[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << WORD_SHIFT;
    words[at] = count;
    words[at + 1] = used;
  }

  #copyTo(from: number, to: number, count: number): void {
    const { views } = this.#arena;
    const fromAt = (from & UNIT_MASK) << BYTE_SHIFT;
    const toAt = (to & UNIT_MASK) << BYTE_SHIFT;
    copyBytes(views[to >>> CHUNK_SHIFT], toAt, views[from >>> CHUNK_SHIFT], fromAt, count);
  }

  /** Shifts the bytes from `from` to the end of the pairs by `change` bytes. The block must be large enough. */
  #moveTail(root: number, from: number, change: number): void {
    const end = this.end(root);
    if (from < end) {
      this.#arena.bytes[root >>> CHUNK_SHIFT].copyWithin(from + change, from, end);
    }
    this.#words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + 1] += change;
  }

  /** Ensures capacity for `wanted` bytes, moving the `used` bytes to a larger block if necessary. */
  #resize(root: number, used: number, wanted: number): number {
    if (wanted <= this.#arena.capacity(root)) return root;
    const next = this.#arena.alloc(wanted);
    this.#copyTo(root, next, used);
    this.#arena.free(root);
    return next;
  }

  /** Moves to a smaller block when a quarter of this one is unused. */
  #shrink(root: number): number {
    const capacity = this.#arena.capacity(root);
    if (this.usedBytes(root) << 2 > capacity * 3 || capacity === HEADER) return root;
    return this.move(root);
  }
}
