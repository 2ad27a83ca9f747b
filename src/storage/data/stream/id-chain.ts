/**
 * Implements a linked list of blocks ("nodes") sorted by stream id. A stream uses one such chain for its entries and
 * one for each group's pending entries. Each node has an id as its key. A short chain is searched linearly. A longer
 * one is indexed by the B+-tree of sorted sets (score-tree.ts), with the id's milliseconds as the score. The *anchor*
 * is the fixed block that identifies a chain. The *owner* is the code that stores its items in the nodes (entries.ts or
 * pending-entries.ts).
 *
 *     anchor    [first][last][node count][owner's word][top][height], the last two as in score-tree.ts; top 0: no tree
 *     node      [next][previous][16][end][key, 16 bytes][count][start][6 words for the owner], then items
 *
 * `start` and `end` delimit the bytes that the items occupy. The owner may store more data between the header and
 * `start`.
 *
 * Invariants: keys ascend. Every id in a node is at least the node's key and lower than the next node's key. A method
 * that throws ArenaFullError has changed nothing.
 */
import { copyBytes } from '#base/copy.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { type Arena, ArenaFullError } from '#storage/data/arena.ts';
import { ScoreTree } from '#storage/data/sorted-set/score-tree.ts';
import { halfAt, type StreamId } from './id.ts';

/** The size of an anchor, which is at the start of its block. */
export const ANCHOR_BYTES = 24;
/** The size of a node's header. The owner's data follows it. */
export const NODE_HEADER = 64;
/** The byte offset of the key in a node. */
export const KEY_AT = 16;
const KEY_BYTES = 16;

// The anchor acts as a sentinel before the first node and after the last.
const NEXT = 0;
const PREVIOUS = 1;
const NODES = 2;
const TOP = 4;

const KEY_LENGTH = 2;
export const END = 3;
export const COUNT = 8;
export const START = 9;
/** The first of the owner's words. */
export const OWN = 10;

/** A chain with more nodes gets a tree. */
const MAX_WITHOUT_TREE = 8;
/** The cost of visiting a node, in elements, for slice budgets. */
const NODE_COST = 8;
/** This many consecutive nodes span one or two leaves of the tree. */
const NODES_PER_PATH = 64;

export class IdChain {
  readonly #arena: Arena;
  readonly #tree: ScoreTree;

  constructor(arena: Arena) {
    this.#arena = arena;
    this.#tree = new ScoreTree(arena);
  }

  /** Initializes an empty anchor in this block. */
  initialize(anchor: number): void {
    for (let i = 0; i < ANCHOR_BYTES >> 2; i++) this.setWord(anchor, i, 0);
  }

  word(block: number, index: number): number {
    return this.#arena.words[block >>> CHUNK_SHIFT][((block & UNIT_MASK) << WORD_SHIFT) + index];
  }

  setWord(block: number, index: number, value: number): void {
    this.#arena.words[block >>> CHUNK_SHIFT][((block & UNIT_MASK) << WORD_SHIFT) + index] = value;
  }

  /** Returns the first node. All methods that return a node return 0 if there is none. */
  first(anchor: number): number {
    return this.word(anchor, NEXT);
  }

  last(anchor: number): number {
    return this.word(anchor, PREVIOUS);
  }

  /** How many nodes there are. */
  nodeCount(anchor: number): number {
    return this.word(anchor, NODES);
  }

  next(node: number): number {
    return this.word(node, NEXT);
  }

  previous(node: number): number {
    return this.word(node, PREVIOUS);
  }

  /** Returns the node for `id`: the last node whose key is not higher, or else the first node. */
  find(anchor: number, id: StreamId): number {
    let node = this.last(anchor);
    if (node === 0 || this.#compareKey(id, node) >= 0) return node;
    const second = this.next(this.first(anchor));
    if (second === 0 || this.#compareKey(id, second) < 0) return this.first(anchor);
    if (this.word(anchor, TOP) !== 0) {
      return this.#tree.findNotAfter(anchor, id.ms, id.bytes, 0, KEY_BYTES);
    }
    do node = this.previous(node);
    while (node !== 0 && this.#compareKey(id, node) < 0);
    return node === 0 ? this.first(anchor) : node;
  }

  /** Whether `id` is lower than the node's key. */
  isBelow(id: StreamId, node: number): boolean {
    return this.#compareKey(id, node) < 0;
  }

  /**
   * Creates a node of `bytes` bytes, including the header, after `left`, or at the front if `left` is 0. Its `start`
   * and `end` are uninitialized.
   */
  make(anchor: number, left: number, key: StreamId, bytes: number): number {
    const arena = this.#arena;
    const node = arena.alloc(bytes);
    key.writeTo(arena.views[node >>> CHUNK_SHIFT], ((node & UNIT_MASK) << BYTE_SHIFT) + KEY_AT);
    this.setWord(node, KEY_LENGTH, KEY_BYTES);
    this.setWord(node, COUNT, 0);
    if (this.word(anchor, TOP) !== 0) {
      try {
        this.#tree.insert(anchor, key.ms, node, key.bytes, 0, KEY_BYTES);
      } catch (error) {
        arena.free(node);
        throw error;
      }
    }
    const next = left === 0 ? this.first(anchor) : this.next(left);
    this.setWord(node, PREVIOUS, left);
    this.setWord(node, NEXT, next);
    this.#relink(anchor, node);
    this.setWord(anchor, NODES, this.nodeCount(anchor) + 1);
    if (this.nodeCount(anchor) > MAX_WITHOUT_TREE && this.word(anchor, TOP) === 0) {
      this.#buildTree(anchor);
    }
    return node;
  }

  /** Lowers a node's key. The new key must not be below the ids in earlier nodes. */
  lowerKey(anchor: number, node: number, key: StreamId): void {
    const hasTree = this.word(anchor, TOP) !== 0;
    const view = this.#arena.views[node >>> CHUNK_SHIFT];
    const at = ((node & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
    if (hasTree) this.#tree.remove(anchor, halfAt(view, at), this.#bytes(node), at, at + KEY_BYTES);
    key.writeTo(view, at);
    // The removal above left space for this insertion.
    if (hasTree) this.#tree.insert(anchor, key.ms, node, key.bytes, 0, KEY_BYTES);
  }

  /** Frees a node. */
  remove(anchor: number, node: number): void {
    if (this.word(anchor, TOP) !== 0) {
      const at = ((node & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
      const ms = halfAt(this.#arena.views[node >>> CHUNK_SHIFT], at);
      this.#tree.remove(anchor, ms, this.#bytes(node), at, at + KEY_BYTES);
    }
    const next = this.next(node);
    const previous = this.previous(node);
    this.setWord(next === 0 ? anchor : next, PREVIOUS, previous);
    this.setWord(previous === 0 ? anchor : previous, NEXT, next);
    this.#arena.free(node);
    const left = this.nodeCount(anchor) - 1;
    this.setWord(anchor, NODES, left);
    if (left < 2) this.#freeTree(anchor);
  }

  /** Moves a node's content, up to its `end`, to a new block of `bytes` bytes. Returns the new block. */
  move(anchor: number, node: number, bytes: number): number {
    const arena = this.#arena;
    const next = arena.alloc(bytes);
    this.#copyTo(node, next);
    const at = ((next & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
    if (this.word(anchor, TOP) !== 0) {
      const ms = halfAt(arena.views[next >>> CHUNK_SHIFT], at);
      this.#tree.replaceEntry(anchor, ms, this.#bytes(next), at, at + KEY_BYTES, next);
    }
    this.#relink(anchor, next);
    arena.free(node);
    return next;
  }

  /** Returns the node's capacity in bytes. */
  capacity(node: number): number {
    return this.#arena.capacity(node);
  }

  /** Copies all nodes to `to`, an initialized anchor. Frees the copies if it throws. */
  copy(from: number, to: number): void {
    try {
      for (let node = this.first(from); node !== 0; node = this.next(node)) {
        const copy = this.#arena.alloc(this.word(node, END));
        this.#copyTo(node, copy);
        this.setWord(copy, PREVIOUS, this.last(to));
        this.setWord(copy, NEXT, 0);
        this.#relink(to, copy);
        this.setWord(to, NODES, this.nodeCount(to) + 1);
      }
    } catch (error) {
      this.freeSlice(to, Infinity);
      throw error;
    }
    if (this.nodeCount(to) > MAX_WITHOUT_TREE) this.#buildTree(to);
  }

  /**
   * Frees nodes from the front within a budget of about `most` elements, and returns the remaining budget. Afterward,
   * the chain can only be measured or freed further. It is completely freed when it has no nodes.
   */
  freeSlice(anchor: number, most: number): number {
    let left = most;
    this.#freeTree(anchor);
    let node = this.first(anchor);
    for (; node !== 0 && left > 0; left -= NODE_COST) {
      const next = this.next(node);
      this.#arena.free(node);
      this.setWord(anchor, NODES, this.nodeCount(anchor) - 1);
      node = next;
    }
    this.setWord(anchor, NEXT, node);
    this.setWord(node === 0 ? anchor : node, PREVIOUS, 0);
    return left;
  }

  /** Bytes of all nodes, estimated from the first `sampled`, and of the tree. */
  memoryBytes(anchor: number, sampled: number): number {
    let sum = 0;
    let nodes = 0;
    for (let node = this.first(anchor); node !== 0 && nodes < sampled; node = this.next(node)) {
      sum += this.#arena.capacity(node);
      nodes++;
    }
    if (nodes === 0) return 0;
    const count = this.nodeCount(anchor);
    const tree = this.word(anchor, TOP) === 0 ? 0 : this.#tree.memoryBytes(anchor, count);
    return Math.round((sum / nodes) * count) + tree;
  }

  /** Moves nodes out of sparse slabs, starting at index `position`. Returns the next index, or 0 at the end. */
  compactSlice(anchor: number, position: number, maxElements: number): number {
    const stop = position + Math.max(1, Math.ceil(maxElements / NODE_COST));
    let at = position;
    let node = this.#nodeAt(anchor, position);
    while (node !== 0 && at < stop) {
      if (this.#arena.isSparse(node)) node = this.move(anchor, node, this.word(node, END));
      node = this.next(node);
      at++;
      if (at % NODES_PER_PATH === 0 && node !== 0) this.#nodeAt(anchor, at);
    }
    return node === 0 ? 0 : at;
  }

  /** Returns the node at zero-based index `position`, and moves the tree nodes on its path out of sparse slabs. */
  #nodeAt(anchor: number, position: number): number {
    if (position >= this.nodeCount(anchor)) return 0;
    if (this.word(anchor, TOP) !== 0) {
      this.#tree.seek(anchor, position);
      this.#tree.compactPath(anchor);
      return this.#tree.entry;
    }
    let node = this.first(anchor);
    for (let i = 0; i < position; i++) node = this.next(node);
    return node;
  }

  /** Builds the tree over all nodes. If the arena is full, searches stay linear. */
  #buildTree(anchor: number): void {
    const tree = this.#tree;
    try {
      tree.initialize(anchor);
      for (let node = this.first(anchor); node !== 0; node = this.next(node)) {
        const at = ((node & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
        tree.append(anchor, halfAt(this.#arena.views[node >>> CHUNK_SHIFT], at), node);
      }
    } catch (error) {
      if (!(error instanceof ArenaFullError)) throw error;
      this.#freeTree(anchor);
    }
  }

  /** Frees the tree, if there is one. */
  #freeTree(anchor: number): void {
    if (this.word(anchor, TOP) !== 0) this.#tree.freeSlice(anchor, Infinity);
  }

  /** Points the adjacent nodes, or the anchor, at `node`. */
  #relink(anchor: number, node: number): void {
    const next = this.next(node);
    const previous = this.previous(node);
    this.setWord(next === 0 ? anchor : next, PREVIOUS, node);
    this.setWord(previous === 0 ? anchor : previous, NEXT, node);
  }

  #copyTo(node: number, to: number): void {
    const { views } = this.#arena;
    const from = (node & UNIT_MASK) << BYTE_SHIFT;
    const count = this.word(node, END);
    copyBytes(
      views[to >>> CHUNK_SHIFT],
      (to & UNIT_MASK) << BYTE_SHIFT,
      views[node >>> CHUNK_SHIFT],
      from,
      count,
    );
  }

  #compareKey(id: StreamId, node: number): number {
    const at = ((node & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
    return id.compareTo(this.#arena.views[node >>> CHUNK_SHIFT], at);
  }

  #bytes(node: number): Uint8Array {
    return this.#arena.bytes[node >>> CHUNK_SHIFT];
  }
}
