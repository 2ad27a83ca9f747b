/**
 * The packed form of a small sorted set: one arena block with the entries in sorted order.
 *
 *     [count][used bytes | capacity / 8 << 16]  then entries  [score f64][length u8][member]
 *
 * A lookup is a linear search, which is as fast as a table for so few entries. The second word never has the TABLE flag
 * bit set, because that bit identifies the root of a large sorted set, which is stored as a hash table and a tree.
 */
import { copyBytes, sameBytes, tailOf, viewOf } from '#base/copy.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';

/** A sorted set converts to the large form if it exceeds this member count, member length or total size. */
export const MAX_PACKED = 64;
const MAX_MEMBER_BYTES = 255;
const MAX_BYTES = 4096;

const HEADER = 8;
/** The offset of the member in an entry, after the score and the length. */
const MEMBER = 9;
const FIRST_BYTES = 32;
/** Blocks of this size or smaller are not shrunk. */
const MIN_SHRINK_BYTES = 128;
const USED_MASK = 0xffff;

export class PackedScores {
  /** The byte offset in the block, and the rank, of the entry that `find`, `locate` or `seek` selected. */
  offset = 0;
  rank = 0;

  readonly #arena: Arena;
  /** Cached entry offsets of the block that `seek` used last; see `invalidateOffsets`. */
  readonly #offsets = new Int32Array(MAX_PACKED);
  #isIndexed = false;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  create(): number {
    return this.#make(FIRST_BYTES);
  }

  size(root: number): number {
    return this.#arena.words[root >>> CHUNK_SHIFT][(root & UNIT_MASK) << WORD_SHIFT];
  }

  /** Whether another member of `length` bytes fits in the packed form. */
  canHold(root: number, length: number): boolean {
    if (length > MAX_MEMBER_BYTES || this.size(root) >= MAX_PACKED) return false;
    return HEADER + this.#used(root) + MEMBER + length <= MAX_BYTES;
  }

  /** Moves to the entry of the member bytes[start, end). Returns false if it does not exist. */
  find(root: number, bytes: Uint8Array, start: number, end: number): boolean {
    const own = this.#arena.bytes[root >>> CHUNK_SHIFT];
    const ownView = this.#arena.views[root >>> CHUNK_SHIFT];
    const view = viewOf(bytes);
    const base = (root & UNIT_MASK) << BYTE_SHIFT;
    const length = end - start;
    const tail = tailOf(view, start, length);
    const count = this.size(root);
    let at = base + HEADER + MEMBER;
    for (let rank = 0; rank < count; rank++) {
      const size = own[at - 1];
      if (size !== length) {
        at += size + MEMBER;
        continue;
      }
      if (tailOf(ownView, at, length) === tail && sameBytes(ownView, at, view, start, length)) {
        this.rank = rank;
        this.offset = at - MEMBER - base;
        return true;
      }
      // Use `length`, not `size`: it does not depend on the read, so the CPU can run ahead.
      at += length + MEMBER;
    }
    return false;
  }

  /** Moves to the first entry at or after (score, bytes[start, end)), or to the end. */
  locate(root: number, score: number, bytes: Uint8Array, start: number, end: number): void {
    const view = this.#arena.views[root >>> CHUNK_SHIFT];
    const base = (root & UNIT_MASK) << BYTE_SHIFT;
    const count = this.size(root);
    let offset = HEADER;
    let rank = 0;
    for (; rank < count; rank++) {
      const other = view.getFloat64(base + offset, true);
      if (other > score) break;
      if (other === score && this.#compare(root, offset, bytes, start, end) >= 0) break;
      offset += MEMBER + view.getUint8(base + offset + MEMBER - 1);
    }
    this.offset = offset;
    this.rank = rank;
  }

  /** Counts the entries with a lower score, or also an equal score if `inclusive`. */
  countBelow(root: number, score: number, inclusive: boolean): number {
    const view = this.#arena.views[root >>> CHUNK_SHIFT];
    const count = this.size(root);
    let at = ((root & UNIT_MASK) << BYTE_SHIFT) + HEADER;
    let rank = 0;
    for (; rank < count; rank++) {
      const other = view.getFloat64(at, true);
      if (other > score || (other === score && !inclusive)) break;
      at += MEMBER + view.getUint8(at + MEMBER - 1);
    }
    return rank;
  }

  /**
   * Counts the entries with a lower member, or also an equal member if `inclusive`. Assumes that all scores are equal.
   */
  countBelowMember(
    root: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    inclusive: boolean,
  ): number {
    const count = this.size(root);
    const most = inclusive ? 0 : -1;
    let offset = HEADER;
    let rank = 0;
    for (; rank < count; rank++) {
      if (this.#compare(root, offset, bytes, start, end) > most) break;
      offset += MEMBER + this.memberLength(root, offset);
    }
    return rank;
  }

  /** Moves to the entry with this rank, which must exist. */
  seek(root: number, rank: number): void {
    const offsets = this.#offsets;
    if (!this.#isIndexed) {
      const count = this.size(root);
      let offset = HEADER;
      for (let i = 0; i < count; i++) {
        offsets[i] = offset;
        offset += MEMBER + this.memberLength(root, offset);
      }
      this.#isIndexed = true;
    }
    this.rank = rank;
    this.offset = offsets[rank];
  }

  /** Invalidates the cached offsets, because the next `seek` may use another block. */
  invalidateOffsets(): void {
    this.#isIndexed = false;
  }

  score(root: number, offset: number): number {
    const at = ((root & UNIT_MASK) << BYTE_SHIFT) + offset;
    return this.#arena.views[root >>> CHUNK_SHIFT].getFloat64(at, true);
  }

  memberLength(root: number, offset: number): number {
    return this.#arena.bytes[root >>> CHUNK_SHIFT][
      ((root & UNIT_MASK) << BYTE_SHIFT) + offset + MEMBER - 1
    ];
  }

  /** Where the member of an entry begins, in bytes from the start of the chunk. */
  memberStart(root: number, offset: number): number {
    return ((root & UNIT_MASK) << BYTE_SHIFT) + offset + MEMBER;
  }

  /** Adds a new member and returns the root. `canHold` must be true. */
  insert(oldRoot: number, score: number, bytes: Uint8Array, start: number, end: number): number {
    let root = oldRoot;
    const length = end - start;
    const used = this.#used(root);
    const need = HEADER + used + MEMBER + length;
    if (need > this.#capacity(root)) root = this.#moveTo(root, need + (need >> 3));
    this.#isIndexed = false;
    this.locate(root, score, bytes, start, end);
    const { offset } = this;
    const base = (root & UNIT_MASK) << BYTE_SHIFT;
    const own = this.#arena.bytes[root >>> CHUNK_SHIFT];
    const view = this.#arena.views[root >>> CHUNK_SHIFT];
    const stop = base + HEADER + used;
    const at = base + offset;
    if (at < stop) own.copyWithin(at + MEMBER + length, at, stop);
    view.setFloat64(at, score, true);
    own[at + MEMBER - 1] = length;
    copyBytes(view, at + MEMBER, viewOf(bytes), start, length);
    this.#change(root, 1, MEMBER + length);
    return root;
  }

  /** Removes the entry at `offset`. */
  cut(root: number, offset: number): void {
    const base = (root & UNIT_MASK) << BYTE_SHIFT;
    const size = MEMBER + this.memberLength(root, offset);
    const stop = base + HEADER + this.#used(root);
    this.#arena.bytes[root >>> CHUNK_SHIFT].copyWithin(base + offset, base + offset + size, stop);
    this.#change(root, -1, -size);
    this.#isIndexed = false;
  }

  /** Moves the entries to a smaller block if they use little of the current one. Returns the root. */
  shrink(root: number): number {
    const need = HEADER + this.#used(root);
    const capacity = this.#capacity(root);
    if (capacity <= MIN_SHRINK_BYTES || need > capacity >> 2) return root;
    return this.#moveTo(root, need + (need >> 3));
  }

  shrinkToFit(root: number): number {
    const need = HEADER + this.#used(root);
    return this.#arena.fits(root, need) ? root : this.#moveTo(root, need);
  }

  /** Moves the block to a new address. */
  relocate(root: number): number {
    return this.#moveTo(root, this.#capacity(root));
  }

  copy(root: number): number {
    const bytes = HEADER + this.#used(root);
    const next = this.#make(bytes);
    this.#copyInto(next, root, bytes);
    return next;
  }

  #used(root: number): number {
    return (
      this.#arena.words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + 1] & USED_MASK
    );
  }

  #capacity(root: number): number {
    return (
      (this.#arena.words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + 1] >>> 16) << 3
    );
  }

  #change(root: number, count: number, used: number): void {
    const words = this.#arena.words[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << WORD_SHIFT;
    words[at] += count;
    words[at + 1] += used;
  }

  #make(bytes: number): number {
    const root = this.#arena.alloc(bytes);
    const words = this.#arena.words[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << WORD_SHIFT;
    words[at] = 0;
    words[at + 1] = (this.#arena.capacity(root) >>> 3) << 16;
    return root;
  }

  #moveTo(root: number, bytes: number): number {
    const next = this.#make(bytes);
    this.#copyInto(next, root, HEADER + this.#used(root));
    this.#arena.free(root);
    return next;
  }

  /** Copies the entries and counts to a new block, which keeps its own capacity. */
  #copyInto(next: number, root: number, bytes: number): void {
    const { views } = this.#arena;
    const from = ((root & UNIT_MASK) << BYTE_SHIFT) + HEADER;
    const to = ((next & UNIT_MASK) << BYTE_SHIFT) + HEADER;
    copyBytes(views[next >>> CHUNK_SHIFT], to, views[root >>> CHUNK_SHIFT], from, bytes - HEADER);
    this.#change(next, this.size(root), bytes - HEADER);
  }

  /** Compares the member at `offset` with bytes[start, end). Returns a negative number, 0 or a positive number. */
  #compare(root: number, offset: number, bytes: Uint8Array, start: number, end: number): number {
    const own = this.#arena.bytes[root >>> CHUNK_SHIFT];
    const from = ((root & UNIT_MASK) << BYTE_SHIFT) + offset + MEMBER;
    const length = own[from - 1];
    const other = end - start;
    const both = length < other ? length : other;
    for (let i = 0; i < both; i++) {
      const difference = own[from + i] - bytes[start + i];
      if (difference !== 0) return difference;
    }
    return length - other;
  }
}
