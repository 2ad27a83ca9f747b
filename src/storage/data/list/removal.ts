/**
 * Removes the elements of a list block that equal a given value, as LREM does. A single pass moves the runs of
 * remaining elements together, so a block full of matches does not take quadratic time.
 */
import { equalBytes } from '#base/bytes.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { ListBlocks } from './blocks.ts';

const MIDDLE = 254;

export class ListRemoval {
  readonly #arena: Arena;
  readonly #blocks: ListBlocks;

  constructor(arena: Arena, blocks: ListBlocks) {
    this.#arena = arena;
    this.#blocks = blocks;
  }

  /**
   * Removes up to `maxCount` elements that equal bytes[start, end), from the head or the tail. Returns the number
   * removed. The block may become empty.
   */
  run(
    block: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    maxCount: number,
    fromTail: boolean,
  ): number {
    return fromTail
      ? this.#backward(block, bytes, start, end, maxCount)
      : this.#forward(block, bytes, start, end, maxCount);
  }

  #forward(block: number, bytes: Uint8Array, start: number, end: number, maxCount: number): number {
    const blocks = this.#blocks;
    const first = blocks.start(block);
    const stop = blocks.end(block);
    let removed = 0;
    // The current run of kept entries starts at `run` and will be moved to `to`.
    let run = first;
    let to = first;
    for (let at = first; at < stop && removed < maxCount;) {
      const size = blocks.entryBytesAt(block, at);
      if (this.#equals(block, at, size, bytes, start, end)) {
        blocks.freeLongAt(block, at);
        blocks.move(block, run, at, to);
        to += at - run;
        run = at + size;
        removed++;
      }
      at += size;
    }
    if (removed === 0) return 0;
    blocks.move(block, run, stop, to);
    blocks.keepOnly(block, first, to + stop - run, blocks.count(block) - removed);
    return removed;
  }

  #backward(
    block: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    maxCount: number,
  ): number {
    const blocks = this.#blocks;
    const first = blocks.start(block);
    const stop = blocks.end(block);
    let removed = 0;
    // The current run of kept entries ends at `run` and will be moved to end at `to`.
    let run = stop;
    let to = stop;
    for (let at = stop; at > first && removed < maxCount;) {
      const size = blocks.entryBytesBefore(block, at);
      at -= size;
      if (!this.#equals(block, at, size, bytes, start, end)) continue;
      blocks.freeLongAt(block, at);
      const length = run - at - size;
      blocks.move(block, at + size, run, to - length);
      to -= length;
      run = at;
      removed++;
    }
    if (removed === 0) return 0;
    const length = run - first;
    blocks.move(block, first, run, to - length);
    blocks.keepOnly(block, to - length, stop, blocks.count(block) - removed);
    return removed;
  }

  /** True when the element of the entry at `offset` equals bytes[start, end). */
  #equals(
    block: number,
    offset: number,
    size: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const own = this.#arena.bytes[block >>> CHUNK_SHIFT];
    const at = ((block & UNIT_MASK) << BYTE_SHIFT) + offset;
    const tag = own[at];
    if (tag < MIDDLE) return equalBytes(own, at + 1, at + 1 + tag, bytes, start, end);
    if (tag === MIDDLE) return equalBytes(own, at + 3, at + size - 3, bytes, start, end);
    const long = this.#blocks.longAt(block, offset);
    const from = ((long & UNIT_MASK) << BYTE_SHIFT) + 4;
    const to = from + this.#blocks.word(long, 0);
    return equalBytes(this.#arena.bytes[long >>> CHUNK_SHIFT], from, to, bytes, start, end);
  }
}
