/**
 * A stack of undo rows in the arena. A script or transaction that removes many elements leaves free blocks of about the
 * size of its rows. The stash fills those blocks first, whatever their size, so the rows need little new memory.
 *
 * Each segment of the stack is a chain of blocks: [address of the next block, i32][bytes].
 */
import type { ByteWriter } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';

const LINK_BYTES = 4;
/** The size of a block if no slab has a free one. */
const NEW_BLOCK_BYTES = 4096;

export class RowStash {
  /** The bytes of all rows. */
  length = 0;
  /** The bytes of all blocks. */
  arenaBytes = 0;
  readonly #arena: Arena;
  readonly #segments: { readonly first: number; readonly length: number }[] = [];
  #residentBytesBefore = 0;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  /** An upper bound on the physical memory that the stash has added to the arena. */
  get addedBytes(): number {
    if (this.length === 0) return 0;
    const grownBytes = this.#arena.residentBytes - this.#residentBytesBefore;
    return Math.max(0, Math.min(this.arenaBytes, grownBytes));
  }

  /** Adds bytes[start, end) as a segment. Returns false if the arena is full, after which only {@link clear} works. */
  push(bytes: Uint8Array, start: number, end: number): boolean {
    const arena = this.#arena;
    const source = viewOf(bytes);
    if (this.length === 0) this.#residentBytesBefore = arena.residentBytes;
    let previous = 0;
    let freeBytes = Infinity;
    for (let from = start; from < end;) {
      freeBytes = arena.largestFreeBytes(Math.min(freeBytes, end - from));
      const block = arena.allocOrNone(freeBytes || NEW_BLOCK_BYTES);
      if (block === 0) return false;
      if (previous === 0) this.#segments.push({ first: block, length: end - start });
      else arena.views[previous >>> CHUNK_SHIFT].setInt32(offsetOf(previous), block, true);
      const view = arena.views[block >>> CHUNK_SHIFT];
      const count = Math.min(arena.capacity(block) - LINK_BYTES, end - from);
      view.setInt32(offsetOf(block), 0, true);
      copyBytes(view, offsetOf(block) + LINK_BYTES, source, from, count);
      this.arenaBytes += arena.capacity(block);
      previous = block;
      from += count;
    }
    this.length += end - start;
    return true;
  }

  /** Frees the newest segment, and appends its bytes to `out` if that is given. */
  pop(out: ByteWriter | null): void {
    const arena = this.#arena;
    const segment = this.#segments.pop();
    invariant(segment !== undefined, 'the stash has a segment');
    out?.reserve(segment.length);
    for (let block = segment.first, left = segment.length; block !== 0;) {
      const view = arena.views[block >>> CHUNK_SHIFT];
      const next = view.getInt32(offsetOf(block), true);
      const start = offsetOf(block) + LINK_BYTES;
      const count = Math.min(arena.capacity(block) - LINK_BYTES, left);
      out?.view(view, start, start + count);
      this.arenaBytes -= arena.capacity(block);
      arena.free(block);
      left -= count;
      block = next;
    }
    this.length -= segment.length;
  }

  clear(): void {
    while (this.#segments.length > 0) this.pop(null);
    this.length = 0;
  }
}

function offsetOf(block: number): number {
  return (block & UNIT_MASK) << BYTE_SHIFT;
}
