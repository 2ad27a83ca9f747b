/**
 * Implements the B+-tree that orders a large sorted set by (score, member bytes). Nodes are 1 KiB (score-nodes.ts) and
 * store the entry count of each child's subtree, for ranks. Entries are shared with the member table: [score
 * f64][length u32][0 u32][member]. A tree is identified by the root block of its sorted set: word 4 is the top node,
 * and word 5 is the number of inner levels.
 *
 * Invariants: every separator is the first entry in its child's subtree, so removing that entry or changing its score
 * must update the separator. Exactly one separator refers to the first entry of a leaf, at the lowest level where the
 * path does not take child 0. Inner nodes have at least two children. Nodes that are not at the left or right edge have
 * at least MIN_IN_LEAF or MIN_IN_INNER items. Edge nodes may have fewer, because a split at an edge keeps the old
 * node full.
 */
import {
  BYTE_SHIFT,
  CHUNK_SHIFT,
  FLOAT_SHIFT,
  UNIT_MASK,
  WORD_SHIFT,
} from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import {
  CHILDREN,
  COUNTS,
  LEAF_ENTRIES,
  NODE_BYTES,
  ScoreNodes,
  SCORES,
  SEPARATOR_ENTRIES,
} from './score-nodes.ts';
import { ScoreTreePath } from './score-tree-path.ts';

const SHORT_ENTRY_WORDS = 9;
/** Memory estimates sample this many leaves and assume this many children per inner node. */
const MAX_SAMPLED = 128;
const USUAL_CHILDREN = 34;

export class ScoreTree {
  /** The position set by `seek`, `next` and `previous`. It is valid until the next change. */
  leaf = 0;
  index = 0;

  readonly #arena: Arena;
  readonly #memberOffset: number;
  readonly #nodes: ScoreNodes;
  /** The path from the top to a leaf, with the index in each node. */
  readonly #treePath: ScoreTreePath;
  readonly #path: Int32Array;
  readonly #indexes: Int32Array;

  /** @param memberOffset the position of the member in an entry, in bytes */
  constructor(arena: Arena, memberOffset = 16) {
    this.#arena = arena;
    this.#memberOffset = memberOffset;
    this.#nodes = new ScoreNodes(arena);
    this.#treePath = new ScoreTreePath(arena, this.#nodes);
    this.#path = this.#treePath.nodes;
    this.#indexes = this.#treePath.indexes;
  }

  /** Creates an empty tree in this root block. */
  initialize(root: number): void {
    this.#treePath.setTop(root, this.#nodes.makeLeaf(), 0);
  }

  /** Adds an entry. The caller also passes the entry's score and member. */
  insert(
    root: number,
    score: number,
    entry: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    this.#descend(root, score, bytes, start, end);
    this.#treePath.put(root, score, entry);
  }

  /** Adds an entry that comes after all others. */
  append(root: number, score: number, entry: number): void {
    const nodes = this.#nodes;
    const height = this.#treePath.height(root);
    let node = this.#treePath.top(root);
    for (let level = 0; level < height; level++) {
      const last = nodes.count(node) - 1;
      this.#path[level] = node;
      this.#indexes[level] = last;
      node = nodes.child(node, last);
    }
    this.#path[height] = node;
    this.#indexes[height] = nodes.count(node);
    this.#treePath.put(root, score, entry);
  }

  /** Removes the entry with this score and member, which must exist. */
  remove(root: number, score: number, bytes: Uint8Array, start: number, end: number): void {
    this.#descend(root, score, bytes, start, end);
    this.#treePath.cut(root);
  }

  /** Removes the entry that `seek` has just selected. */
  removeSought(root: number): void {
    this.#treePath.cut(root);
  }

  /** Changes the score of a member's entry. */
  changeScore(
    root: number,
    oldScore: number,
    score: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    this.#descend(root, oldScore, bytes, start, end);
    const height = this.#treePath.height(root);
    const leaf = this.#path[height];
    const at = this.#indexes[height];
    const nodes = this.#nodes;
    const entry = nodes.leafEntry(leaf, at);
    if (
      at > 0 &&
      at < nodes.count(leaf) - 1 &&
      this.#isBelow(leaf, at - 1, score, bytes, start, end) &&
      !this.#isBelow(leaf, at + 1, score, bytes, start, end)
    ) {
      nodes.setScore(leaf, at, score);
      return;
    }
    this.#treePath.cut(root);
    try {
      this.insert(root, score, entry, bytes, start, end);
    } catch (error) {
      // There was no memory to split a leaf. The entry's old position still has space.
      this.insert(root, oldScore, entry, bytes, start, end);
      throw error;
    }
  }

  /** Returns the number of entries before the one with this score and member. */
  rankOf(root: number, score: number, bytes: Uint8Array, start: number, end: number): number {
    this.#descend(root, score, bytes, start, end);
    return this.#treePath.rank(root);
  }

  /** Counts the entries with a lower score, or also an equal score if `inclusive`. */
  countBelow(root: number, score: number, inclusive: boolean): number {
    const height = this.#treePath.height(root);
    let node = this.#treePath.top(root);
    for (let level = 0; level <= height; level++) {
      const words = this.#arena.words[node >>> CHUNK_SHIFT];
      const floats = this.#arena.floats[node >>> CHUNK_SHIFT];
      const base = (node & UNIT_MASK) << FLOAT_SHIFT;
      let low = level < height ? 1 : 0;
      let high = words[base << 1] & 0xffff;
      while (low < high) {
        const middle = (low + high) >>> 1;
        const other = floats[base + SCORES + middle];
        if (other < score || (inclusive && other === score)) low = middle + 1;
        else high = middle;
      }
      this.#path[level] = node;
      this.#indexes[level] = level < height ? low - 1 : low;
      if (level < height) node = words[(base << 1) + CHILDREN + low - 1];
    }
    return this.#treePath.rank(root);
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
    const height = this.#treePath.height(root);
    const most = inclusive ? 0 : -1;
    let node = this.#treePath.top(root);
    for (let level = 0; level <= height; level++) {
      const words = this.#arena.words[node >>> CHUNK_SHIFT];
      const base = (node & UNIT_MASK) << WORD_SHIFT;
      const entries = base + (level < height ? SEPARATOR_ENTRIES : LEAF_ENTRIES);
      let low = level < height ? 1 : 0;
      let high = words[base] & 0xffff;
      while (low < high) {
        const middle = (low + high) >>> 1;
        if (this.#compareMember(words[entries + middle], bytes, start, end) <= most) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      this.#path[level] = node;
      this.#indexes[level] = level < height ? low - 1 : low;
      if (level < height) node = words[base + CHILDREN + low - 1];
    }
    return this.#treePath.rank(root);
  }

  /**
   * Returns the last entry at or before (score, bytes[start, end)), or else the first entry. The tree must not be
   * empty.
   */
  findNotAfter(root: number, score: number, bytes: Uint8Array, start: number, end: number): number {
    this.#descend(root, score, bytes, start, end);
    const height = this.#treePath.height(root);
    const leaf = this.#path[height];
    const at = this.#indexes[height];
    const nodes = this.#nodes;
    if (at < nodes.count(leaf) && nodes.score(leaf, at) === score) {
      const entry = nodes.leafEntry(leaf, at);
      if (this.#compareMember(entry, bytes, start, end) === 0) return entry;
    }
    // The separators lead to a leaf that starts before the search key, if such a leaf exists.
    return nodes.leafEntry(leaf, at === 0 ? 0 : at - 1);
  }

  /** Moves to the entry with this rank, which must exist. */
  seek(root: number, rank: number): void {
    const height = this.#treePath.height(root);
    let node = this.#treePath.top(root);
    let left = rank;
    for (let level = 0; level < height; level++) {
      const words = this.#arena.words[node >>> CHUNK_SHIFT];
      const base = (node & UNIT_MASK) << WORD_SHIFT;
      let at = 0;
      for (let below = words[base + COUNTS]; left >= below; below = words[base + COUNTS + at]) {
        left -= below;
        at++;
      }
      this.#path[level] = node;
      this.#indexes[level] = at;
      node = words[base + CHILDREN + at];
    }
    this.#path[height] = node;
    this.#indexes[height] = left;
    this.leaf = node;
    this.index = left;
  }

  /**
   * Prefetches `count` entries from the current position, forward or backward, because they are scattered across the
   * arena. See {@link Arena.touch}.
   */
  prefetch(count: number, reverse: boolean): number {
    const { words } = this.#arena;
    const nodes = this.#nodes;
    let seen = 0;
    for (let { leaf } = this, left = count; leaf !== 0 && left > 0;) {
      const size = nodes.count(leaf);
      const passed = leaf !== this.leaf ? 0 : reverse ? size - 1 - this.index : this.index;
      const taken = Math.min(left, size - passed);
      const ofLeaf = words[leaf >>> CHUNK_SHIFT];
      const from =
        ((leaf & UNIT_MASK) << WORD_SHIFT) +
        LEAF_ENTRIES +
        (reverse ? size - passed - taken : passed);
      for (let at = from; at < from + taken; at++) {
        const entry = ofLeaf[at];
        const chunk = words[entry >>> CHUNK_SHIFT];
        const first = (entry & UNIT_MASK) << WORD_SHIFT;
        // Even a short member may end in the next cache line.
        seen ^= chunk[first] ^ chunk[Math.min(first + SHORT_ENTRY_WORDS, chunk.length - 1)];
      }
      left -= taken;
      leaf = reverse ? nodes.previous(leaf) : nodes.next(leaf);
    }
    return seen;
  }

  /** Moves to the next entry. Returns false, without moving, if there is none. */
  next(): boolean {
    if (this.leaf === 0) return false;
    if (this.index + 1 < this.#nodes.count(this.leaf)) {
      this.index++;
      return true;
    }
    const next = this.#nodes.next(this.leaf);
    if (next === 0) return false;
    this.leaf = next;
    this.index = 0;
    return true;
  }

  /** Moves to the previous entry. */
  previous(): boolean {
    if (this.leaf === 0) return false;
    if (this.index > 0) {
      this.index--;
      return true;
    }
    const previous = this.#nodes.previous(this.leaf);
    if (previous === 0) return false;
    this.leaf = previous;
    this.index = this.#nodes.count(previous) - 1;
    return true;
  }

  /** The score of the current entry. */
  get score(): number {
    return this.#nodes.score(this.leaf, this.index);
  }

  /** The address of the current entry. */
  get entry(): number {
    return this.#nodes.leafEntry(this.leaf, this.index);
  }

  /** The number of entries in the current leaf. */
  get leafCount(): number {
    return this.#nodes.count(this.leaf);
  }

  /** Moves the nodes on the path of the last `seek` out of sparse slabs, and updates `leaf`. */
  compactPath(root: number): void {
    const height = this.#treePath.height(root);
    for (let level = 0; level <= height; level++) {
      const node = this.#path[level];
      if (!this.#arena.isSparse(node)) continue;
      const moved = this.#nodes.relocate(node);
      this.#path[level] = moved;
      if (level === 0) this.#treePath.setTop(root, moved, height);
      else this.#nodes.setChild(this.#path[level - 1], this.#indexes[level - 1], moved);
    }
    this.leaf = this.#path[height];
  }

  /** Updates the address of the entry with this score and member, which must exist. */
  replaceEntry(
    root: number,
    score: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    entry: number,
  ): void {
    this.#descend(root, score, bytes, start, end);
    const height = this.#treePath.height(root);
    const at = this.#indexes[height];
    this.#nodes.setLeafEntry(this.#path[height], at, entry);
    if (at === 0) this.#treePath.repairSeparator(height, score, entry);
  }

  /** Bytes of all nodes, estimated from the first leaves when there are many. */
  memoryBytes(root: number, size: number): number {
    const nodes = this.#nodes;
    let leaf = this.#treePath.top(root);
    while (nodes.isInner(leaf)) leaf = nodes.child(leaf, 0);
    let leaves = 0;
    let entries = 0;
    for (; leaf !== 0 && leaves < MAX_SAMPLED; leaf = nodes.next(leaf)) {
      leaves++;
      entries += nodes.count(leaf);
    }
    if (leaf !== 0) leaves = Math.ceil((leaves / entries) * size);
    const inner = this.#treePath.height(root) === 0 ? 0 : Math.ceil(leaves / USUAL_CHILDREN);
    return (leaves + inner) * NODE_BYTES;
  }

  /**
   * Frees up to about `maxLeaves` leaves from the right end and returns the number freed. The caller frees the
   * entries. The remaining tree can only be freed further. It is completely freed when word 4 of the root is 0.
   */
  freeSlice(root: number, maxLeaves: number): number {
    const nodes = this.#nodes;
    const height = this.#treePath.height(root);
    let freed = 0;
    while (freed < maxLeaves && this.#treePath.top(root) !== 0) {
      let node = this.#treePath.top(root);
      let level = 0;
      for (; nodes.isInner(node); level++) {
        this.#path[level] = node;
        node = nodes.child(node, nodes.count(node) - 1);
      }
      nodes.free(node);
      freed++;
      for (level--; level >= 0; level--) {
        const parent = this.#path[level];
        nodes.cutChild(parent, nodes.count(parent) - 1);
        if (nodes.count(parent) > 0) break;
        nodes.free(parent);
      }
      if (level < 0) this.#treePath.setTop(root, 0, height);
    }
    return freed;
  }

  /**
   * Sets the path to the first entry at or after (score, bytes[start, end)). The index in the leaf may equal its count.
   * The searches are inlined because this runs for every change and rank query.
   */
  #descend(root: number, score: number, bytes: Uint8Array, start: number, end: number): void {
    const height = this.#treePath.height(root);
    let node = this.#treePath.top(root);
    for (let level = 0; level < height; level++) {
      const words = this.#arena.words[node >>> CHUNK_SHIFT];
      const floats = this.#arena.floats[node >>> CHUNK_SHIFT];
      const base = (node & UNIT_MASK) << FLOAT_SHIFT;
      const entries = (base << 1) + SEPARATOR_ENTRIES;
      let low = 1;
      let high = words[base << 1] & 0xffff;
      while (low < high) {
        const middle = (low + high) >>> 1;
        const other = floats[base + SCORES + middle];
        if (
          other < score ||
          (other === score && this.#compareMember(words[entries + middle], bytes, start, end) <= 0)
        ) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      this.#path[level] = node;
      this.#indexes[level] = low - 1;
      node = words[(base << 1) + CHILDREN + low - 1];
    }
    const words = this.#arena.words[node >>> CHUNK_SHIFT];
    const floats = this.#arena.floats[node >>> CHUNK_SHIFT];
    const base = (node & UNIT_MASK) << FLOAT_SHIFT;
    const entries = (base << 1) + LEAF_ENTRIES;
    let low = 0;
    let high = words[base << 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = floats[base + SCORES + middle];
      if (
        other < score ||
        (other === score && this.#compareMember(words[entries + middle], bytes, start, end) < 0)
      ) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    this.#path[height] = node;
    this.#indexes[height] = low;
  }

  /** True when the entry `at` of the leaf comes before (score, bytes[start, end)). */
  #isBelow(
    leaf: number,
    at: number,
    score: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const other = this.#nodes.score(leaf, at);
    if (other !== score) return other < score;
    return this.#compareMember(this.#nodes.leafEntry(leaf, at), bytes, start, end) < 0;
  }

  /** Compares the entry's member with bytes[start, end). Returns a negative number, 0 or a positive number. */
  #compareMember(entry: number, bytes: Uint8Array, start: number, end: number): number {
    const own = this.#arena.bytes[entry >>> CHUNK_SHIFT];
    const from = ((entry & UNIT_MASK) << BYTE_SHIFT) + this.#memberOffset;
    const length =
      this.#arena.words[entry >>> CHUNK_SHIFT][((entry & UNIT_MASK) << WORD_SHIFT) + 2];
    const other = end - start;
    const both = length < other ? length : other;
    for (let i = 0; i < both; i++) {
      const difference = own[from + i] - bytes[start + i];
      if (difference !== 0) return difference;
    }
    return length - other;
  }
}
