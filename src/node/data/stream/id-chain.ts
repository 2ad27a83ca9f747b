/**
 * What a stream keeps in the order of ids, in blocks ("nodes") that follow each other: its entries, and the pending
 * ones of each group. Each node has a key, which is an id; a few nodes are gone through to find one, above that a score
 * tree has them, whose scores are the milliseconds.
 *
 *     anchor    [first][last][nodes][of its owner][top][height], the last two as score-tree.ts has them; top 0: no tree
 *     node      [next][previous][16][end][key, 16 bytes][count][start][6 words of its owner], then items
 *
 * `start` and `end` are the bytes of the node that items take; between the header and `start` its owner may keep more.
 *
 * Invariants: keys ascend, no key is higher than an id in its node, and the next key is higher than all of these.
 * What throws ArenaFullError has changed nothing.
 */
import { copyBytes } from '#base/copy.ts';
import { type Arena, ArenaFullError, CHUNK_SHIFT, UNIT_MASK } from '#node/data/arena.ts';
import { ScoreTree } from '#node/data/sorted-set/score-tree.ts';
import { halfAt, type StreamId } from './id.ts';

/** Bytes of an anchor, before what else is in its block. */
export const ANCHOR_BYTES = 24;
/** Bytes before what the owner of a node keeps in it. */
export const NODE_HEADER = 64;
/** Of a key, from the start of its node. */
export const KEY_AT = 16;
const KEY_BYTES = 16;

// An anchor stands before the first node and after the last.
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

/** More nodes have a tree. */
const MOST_WITHOUT_TREE = 8;
/** What looking at a node costs, in elements, for the budgets of slices. */
const NODE_COST = 8;
/** So many nodes are entries of one leaf, or of two. */
const NODES_A_PATH = 64;

export class IdChain {
  readonly #arena: Arena;
  readonly #tree: ScoreTree;

  constructor(arena: Arena) {
    this.#arena = arena;
    this.#tree = new ScoreTree(arena);
  }

  /** An anchor without nodes in this block. */
  initialize(anchor: number): void {
    for (let i = 0; i < ANCHOR_BYTES >> 2; i++) this.setWord(anchor, i, 0);
  }

  word(block: number, index: number): number {
    return this.#arena.words[block >>> CHUNK_SHIFT][((block & UNIT_MASK) << 1) + index];
  }

  setWord(block: number, index: number, value: number): void {
    this.#arena.words[block >>> CHUNK_SHIFT][((block & UNIT_MASK) << 1) + index] = value;
  }

  /** 0 for none. So it is with all that go to a node. */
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

  /** The node where this id is, or belongs: the last whose key is not higher, else the first. */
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

  /** Is the id lower than the key of the node? */
  isBelow(id: StreamId, node: number): boolean {
    return this.#compareKey(id, node) < 0;
  }

  /**
   * A new node of `bytes` bytes, its header included, after `left`, or before all others when that is 0; its `start`
   * and `end` are not defined.
   */
  make(anchor: number, left: number, key: StreamId, bytes: number): number {
    const arena = this.#arena;
    const node = arena.alloc(bytes);
    key.writeTo(arena.views[node >>> CHUNK_SHIFT], ((node & UNIT_MASK) << 3) + KEY_AT);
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
    if (this.nodeCount(anchor) > MOST_WITHOUT_TREE && this.word(anchor, TOP) === 0) {
      this.#plant(anchor);
    }
    return node;
  }

  /** Gives a node a lower key, not below those of the nodes before it. */
  lowerKey(anchor: number, node: number, key: StreamId): void {
    const hasTree = this.word(anchor, TOP) !== 0;
    const view = this.#arena.views[node >>> CHUNK_SHIFT];
    const at = ((node & UNIT_MASK) << 3) + KEY_AT;
    if (hasTree) this.#tree.remove(anchor, halfAt(view, at), this.#bytes(node), at, at + KEY_BYTES);
    key.writeTo(view, at);
    // there is room where it was
    if (hasTree) this.#tree.insert(anchor, key.ms, node, key.bytes, 0, KEY_BYTES);
  }

  /** Frees a node. */
  remove(anchor: number, node: number): void {
    if (this.word(anchor, TOP) !== 0) {
      const at = ((node & UNIT_MASK) << 3) + KEY_AT;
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
    if (left < 2) this.#fell(anchor);
  }

  /** Moves what is in a node, up to its `end`, to a block of `bytes` bytes; returns that. */
  move(anchor: number, node: number, bytes: number): number {
    const arena = this.#arena;
    const next = arena.alloc(bytes);
    this.#copyTo(node, next);
    const at = ((next & UNIT_MASK) << 3) + KEY_AT;
    if (this.word(anchor, TOP) !== 0) {
      const ms = halfAt(arena.views[next >>> CHUNK_SHIFT], at);
      this.#tree.replaceEntry(anchor, ms, this.#bytes(next), at, at + KEY_BYTES, next);
    }
    this.#relink(anchor, next);
    arena.free(node);
    return next;
  }

  /** Bytes that the node can have. */
  capacity(node: number): number {
    return this.#arena.capacity(node);
  }

  /** Makes `to`, an initialized anchor, an equal chain with nodes of its own; frees these when it throws. */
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
    if (this.nodeCount(to) > MOST_WITHOUT_TREE) this.#plant(to);
  }

  /**
   * Frees nodes from the first on, about `most` elements' worth; returns what is left of that. Afterwards the chain is
   * only good for being freed, and measured; nothing is left when it has no nodes.
   */
  freeSlice(anchor: number, most: number): number {
    let left = most;
    this.#fell(anchor);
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

  /**
   * Moves nodes that lie in sparse places, from the one of this place on; returns the place to go on with, 0 when it is
   * through.
   */
  compactSlice(anchor: number, place: number, mostElements: number): number {
    const stop = place + Math.max(1, Math.ceil(mostElements / NODE_COST));
    let at = place;
    let node = this.#nodeAt(anchor, place);
    while (node !== 0 && at < stop) {
      if (this.#arena.isSparse(node)) node = this.move(anchor, node, this.word(node, END));
      node = this.next(node);
      at++;
      if (at % NODES_A_PATH === 0 && node !== 0) this.#nodeAt(anchor, at);
    }
    return node === 0 ? 0 : at;
  }

  /** The node of this place from 0; what of the tree leads there is moved out of sparse places. */
  #nodeAt(anchor: number, place: number): number {
    if (place >= this.nodeCount(anchor)) return 0;
    if (this.word(anchor, TOP) !== 0) {
      this.#tree.seek(anchor, place);
      this.#tree.compactPath(anchor);
      return this.#tree.entry;
    }
    let node = this.first(anchor);
    for (let i = 0; i < place; i++) node = this.next(node);
    return node;
  }

  /** Makes a tree of all nodes, unless there is no memory for it: then they are gone through. */
  #plant(anchor: number): void {
    const tree = this.#tree;
    try {
      tree.initialize(anchor);
      for (let node = this.first(anchor); node !== 0; node = this.next(node)) {
        const at = ((node & UNIT_MASK) << 3) + KEY_AT;
        tree.append(anchor, halfAt(this.#arena.views[node >>> CHUNK_SHIFT], at), node);
      }
    } catch (error) {
      if (!(error instanceof ArenaFullError)) throw error;
      this.#fell(anchor);
    }
  }

  /** Frees the tree, if there is one. */
  #fell(anchor: number): void {
    if (this.word(anchor, TOP) !== 0) this.#tree.freeSlice(anchor, Infinity);
  }

  /** The neighbours of a node, or the anchor, name it. */
  #relink(anchor: number, node: number): void {
    const next = this.next(node);
    const previous = this.previous(node);
    this.setWord(next === 0 ? anchor : next, PREVIOUS, node);
    this.setWord(previous === 0 ? anchor : previous, NEXT, node);
  }

  #copyTo(node: number, to: number): void {
    const { views } = this.#arena;
    const from = (node & UNIT_MASK) << 3;
    const count = this.word(node, END);
    copyBytes(
      views[to >>> CHUNK_SHIFT],
      (to & UNIT_MASK) << 3,
      views[node >>> CHUNK_SHIFT],
      from,
      count,
    );
  }

  #compareKey(id: StreamId, node: number): number {
    const at = ((node & UNIT_MASK) << 3) + KEY_AT;
    return id.compareTo(this.#arena.views[node >>> CHUNK_SHIFT], at);
  }

  #bytes(node: number): Uint8Array {
    return this.#arena.bytes[node >>> CHUNK_SHIFT];
  }
}
