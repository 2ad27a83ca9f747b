/**
 * Maintains the doubly linked chain of blocks ("nodes") of a large list: converts a packed list to a chain, creates
 * free space for new elements, and adds, removes and merges nodes. See list.ts for the layout and invariants. The
 * `root` property holds the address of the list being changed, and a method that moves the root updates it.
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { type Arena, ArenaFullError } from '#storage/data/arena.ts';
import { entryBytesOf, HEADER, type ListBlocks, MAX_INLINE, NODE_BYTES } from './blocks.ts';

/** Forms of a list: word 1 of its root. */
export const PACKED = 0;
export const LARGE = 1;
export const ROOT_BYTES = 16;
/** A new list holds elements of up to 14 bytes without moving. */
export const FIRST_BYTES = 32;
/** Adjacent nodes are merged if their entries total at most this many bytes. */
const MERGE_THRESHOLD_BYTES = NODE_BYTES / 2;

export class ListChain {
  root = 0;
  readonly #arena: Arena;
  readonly #blocks: ListBlocks;

  constructor(arena: Arena, blocks: ListBlocks) {
    this.#arena = arena;
    this.#blocks = blocks;
  }

  isPacked(root: number): boolean {
    return this.#blocks.word(root, 1) === PACKED;
  }

  /** Adds to the number of elements. */
  changeSize(change: number): void {
    const words = this.#arena.words[this.root >>> CHUNK_SHIFT];
    words[(this.root & UNIT_MASK) << WORD_SHIFT] += change;
  }

  /** Converts the packed list at `root` to a large list whose only node is the same block. */
  unpack(): void {
    const blocks = this.#blocks;
    const node = this.root;
    if (!this.isPacked(node)) return;
    const root = this.#arena.alloc(ROOT_BYTES);
    blocks.setWord(root, 0, blocks.word(node, 0));
    blocks.setWord(root, 1, LARGE);
    blocks.setWord(root, 2, node);
    blocks.setWord(root, 3, node);
    blocks.setWord(node, 0, 0);
    blocks.setWord(node, 1, 0);
    this.root = root;
  }

  /** Returns a head or tail block with `size` free bytes at that end. `block` is the current head or tail. */
  reserveAtEnd(block: number, atHead: boolean, size: number): number {
    const blocks = this.#blocks;
    const used = blocks.used(block);
    if (HEADER + used + size <= NODE_BYTES) {
      if (
        block === this.root ||
        blocks.capacity(block) < NODE_BYTES ||
        used <= MERGE_THRESHOLD_BYTES
      ) {
        return this.widen(block, atHead, size);
      }
    } else if (block === this.root) {
      this.unpack();
    }
    const node = blocks.make(NODE_BYTES);
    blocks.setWord(node, atHead ? 1 : 0, block);
    blocks.setWord(node, atHead ? 0 : 1, 0);
    this.relink(node);
    return atHead ? blocks.widen(node, true, size) : node;
  }

  /** Creates `size` bytes of free space at one end of a block, and returns the block's new address. */
  widen(block: number, atHead: boolean, size: number): number {
    const packed = block === this.root;
    const wider = this.#blocks.widen(block, atHead, size);
    if (wider !== block) {
      if (packed) this.root = wider;
      else this.relink(wider);
    }
    return wider;
  }

  /** Moves a packed list to a smaller block if it uses little of its current one. */
  shrink(root: number): void {
    const blocks = this.#blocks;
    const need = HEADER + blocks.used(root);
    const capacity = blocks.capacity(root);
    if (capacity <= 4 * FIRST_BYTES || need > capacity >> 2) return;
    try {
      this.root = blocks.moveTo(root, need + (need >> 2), false);
    } catch (error) {
      if (!(error instanceof ArenaFullError)) throw error;
    }
  }

  /** Inserts an entry before `offset`, splitting the block if necessary. */
  insertAt(target: number, offset: number, bytes: Uint8Array, start: number, end: number): void {
    const blocks = this.#blocks;
    if (end - start > MAX_INLINE) this.unpack();
    const size = entryBytesOf(end - start);
    const need = HEADER + blocks.used(target) + size;
    if (need <= blocks.capacity(target)) {
      blocks.insert(target, offset, bytes, start, end);
      return;
    }
    const relative = offset - blocks.start(target);
    if (need > NODE_BYTES) {
      this.#insertSplitting(target, relative, bytes, start, end);
      return;
    }
    const block = this.widen(target, false, size);
    blocks.insert(block, blocks.start(block) + relative, bytes, start, end);
  }

  /** Splits a block and inserts an entry `relative` bytes after the start of its first entry. */
  #insertSplitting(
    block: number,
    relative: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const blocks = this.#blocks;
    this.unpack();
    let left = block;
    const right = blocks.split(left);
    blocks.setWord(right, 0, left);
    blocks.setWord(right, 1, blocks.word(left, 1));
    this.relink(right);
    const boundary = blocks.used(left);
    const size = entryBytesOf(end - start);
    // Each half holds at most half a block plus half an entry, so any entry fits into either.
    if (relative > boundary) {
      blocks.insert(right, blocks.start(right) + relative - boundary, bytes, start, end);
    } else {
      if (HEADER + boundary + size > blocks.capacity(left)) left = this.widen(left, false, size);
      blocks.insert(left, blocks.start(left) + relative, bytes, start, end);
    }
    // Each half may now be small enough to merge with its neighbor.
    this.joinPrevious(left);
    this.joinNext(right);
  }

  /** Points the adjacent nodes, or the root, at `node`. */
  relink(node: number): void {
    const blocks = this.#blocks;
    const previous = blocks.word(node, 0);
    const next = blocks.word(node, 1);
    if (previous === 0) blocks.setWord(this.root, 2, node);
    else blocks.setWord(previous, 1, node);
    if (next === 0) blocks.setWord(this.root, 3, node);
    else blocks.setWord(next, 0, node);
  }

  /** Unlinks and frees a node, which must not be the only node. */
  unlink(node: number): void {
    const blocks = this.#blocks;
    const previous = blocks.word(node, 0);
    const next = blocks.word(node, 1);
    if (previous === 0) blocks.setWord(this.root, 2, next);
    else blocks.setWord(previous, 1, next);
    if (next === 0) blocks.setWord(this.root, 3, previous);
    else blocks.setWord(next, 0, previous);
    this.#arena.free(node);
  }

  /** Removes a node and its elements. The only node of a list is kept, empty. */
  drop(node: number): void {
    const blocks = this.#blocks;
    blocks.empty(node);
    if (blocks.word(node, 0) !== 0 || blocks.word(node, 1) !== 0) this.unlink(node);
  }

  /** Merges a node with its neighbors while they are small. Returns the node that now holds its elements. */
  mergeWithNeighbors(node: number): number {
    for (let at = node; ;) {
      const joined = this.joinNext(this.joinPrevious(at));
      if (joined === at) return at;
      at = joined;
    }
  }

  joinPrevious(node: number): number {
    const previous = this.#blocks.word(node, 0);
    return previous === 0 ? node : this.#join(previous, node, node);
  }

  joinNext(node: number): number {
    const next = this.#blocks.word(node, 1);
    return next === 0 ? node : this.#join(node, next, node);
  }

  /** Merges two adjacent nodes if they are small. Returns the merged node, or `otherwise`. */
  #join(left: number, right: number, otherwise: number): number {
    const blocks = this.#blocks;
    const size = blocks.used(right);
    if (blocks.used(left) + size > MERGE_THRESHOLD_BYTES) return otherwise;
    let into = left;
    if (blocks.capacity(left) - blocks.end(left) < size) {
      try {
        into = this.widen(left, false, size);
      } catch (error) {
        if (error instanceof ArenaFullError) return otherwise;
        throw error;
      }
    }
    blocks.append(into, right);
    this.unlink(right);
    return into;
  }

  moveRoot(): void {
    const old = this.root;
    const next = this.#arena.alloc(ROOT_BYTES);
    for (let i = 0; i < 4; i++) this.#blocks.setWord(next, i, this.#blocks.word(old, i));
    this.#arena.free(old);
    this.root = next;
  }
}
