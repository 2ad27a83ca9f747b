/**
 * Inserts into and removes from the B+-tree of a sorted set along a path: the nodes from the top to a leaf, with an
 * index in each. An insertion splits full nodes on the way up. A removal merges an underfull node with a sibling or
 * borrows from it. See score-tree.ts for the layout and invariants.
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { MAX_IN_INNER, MAX_IN_LEAF, type ScoreNodes } from './score-nodes.ts';

export const MIN_IN_LEAF = 28;
export const MIN_IN_INNER = 16;
/** Two siblings with at most this many items in total are merged. Otherwise each gets half. */
const MERGED_IN_LEAF = 63;
const MERGED_IN_INNER = 38;
const MAX_HEIGHT = 16;
const TOP = 4;
const HEIGHT = 5;

/** The edge of the tree at which a split happens, if the new entry is the first or last of the whole tree. */
const LEFT_EDGE = -1;
const NO_EDGE = 0;
const RIGHT_EDGE = 1;

export class ScoreTreePath {
  readonly nodes = new Int32Array(MAX_HEIGHT);
  readonly indexes = new Int32Array(MAX_HEIGHT);

  readonly #arena: Arena;
  readonly #nodes: ScoreNodes;

  constructor(arena: Arena, nodes: ScoreNodes) {
    this.#arena = arena;
    this.#nodes = nodes;
  }

  /** The node at the top of the tree. */
  top(root: number): number {
    return this.#arena.words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + TOP];
  }

  /** Returns the number of inner levels above the leaves. */
  height(root: number): number {
    return this.#arena.words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + HEIGHT];
  }

  setTop(root: number, node: number, height: number): void {
    const words = this.#arena.words[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << WORD_SHIFT;
    words[at + TOP] = node;
    words[at + HEIGHT] = height;
  }

  /** Returns the number of entries before the path's position. */
  rank(root: number): number {
    const height = this.height(root);
    let rank = this.indexes[height];
    for (let level = 0; level < height; level++) {
      rank += this.#nodes.totalBefore(this.nodes[level], this.indexes[level]);
    }
    return rank;
  }

  /** Inserts an entry at the path's position. */
  put(root: number, score: number, entry: number): void {
    const nodes = this.#nodes;
    const height = this.height(root);
    const leaf = this.nodes[height];
    const at = this.indexes[height];
    const count = nodes.count(leaf);
    if (count < MAX_IN_LEAF) {
      nodes.putEntry(leaf, at, score, entry);
      this.#addBelow(height, 1);
      return;
    }
    let edge = NO_EDGE;
    let keep = count >>> 1;
    if (at === count && nodes.next(leaf) === 0) {
      edge = RIGHT_EDGE;
      keep = count;
    } else if (at === 0 && nodes.previous(leaf) === 0) {
      edge = LEFT_EDGE;
      keep = 0;
    }
    this.#reserve(height);
    const right = nodes.makeLeaf();
    nodes.linkAfter(leaf, right);
    nodes.moveRight(leaf, right, count - keep);
    if (at > keep || edge === RIGHT_EDGE) nodes.putEntry(right, at - keep, score, entry);
    else nodes.putEntry(leaf, at, score, entry);
    this.#addChild(root, height, right, edge);
  }

  /** Removes the entry at the path's position. */
  cut(root: number): void {
    const nodes = this.#nodes;
    const height = this.height(root);
    const leaf = this.nodes[height];
    const at = this.indexes[height];
    nodes.cutEntry(leaf, at);
    this.#addBelow(height, -1);
    const count = nodes.count(leaf);
    if (at === 0 && count > 0) {
      this.repairSeparator(height, nodes.score(leaf, 0), nodes.leafEntry(leaf, 0));
    }
    if (count < MIN_IN_LEAF && height > 0) this.#rebalance(root, height);
  }

  /** Updates the separator after the first entry of the path's node at `level` has changed. */
  repairSeparator(level: number, score: number, entry: number): void {
    for (let above = level - 1; above >= 0; above--) {
      if (this.indexes[above] === 0) continue;
      this.#nodes.setSeparator(this.nodes[above], this.indexes[above], score, entry);
      return;
    }
  }

  /** Adds `change` to the subtree counts in the ancestors of the path's node at `level`. */
  #addBelow(level: number, change: number): void {
    for (let above = level - 1; above >= 0; above--) {
      this.#nodes.addBelow(this.nodes[above], this.indexes[above], change);
    }
  }

  /** Preallocates all nodes that splitting the leaf needs, so that the split cannot fail halfway. */
  #reserve(height: number): void {
    let level = height - 1;
    while (level >= 0 && this.#nodes.count(this.nodes[level]) === MAX_IN_INNER) level--;
    this.#nodes.reserve(height - level + (level < 0 ? 1 : 0));
  }

  /** Adds `added`, the new right sibling of the split node at level `bottom`, to its parent. */
  #addChild(root: number, bottom: number, added: number, edge: number): void {
    const nodes = this.#nodes;
    let right = added;
    for (let level = bottom - 1; level >= 0; level--) {
      const left = this.nodes[level + 1];
      const node = this.nodes[level];
      const at = this.indexes[level] + 1;
      const count = nodes.count(node);
      nodes.setBelow(node, at - 1, nodes.total(left));
      if (count < MAX_IN_INNER) {
        this.#putChild(node, at, right);
        this.#addBelow(level, 1);
        return;
      }
      let keep = count >>> 1;
      if (edge === RIGHT_EDGE) keep = count - 1;
      else if (edge === LEFT_EDGE) keep = 1;
      const next = nodes.makeInner();
      nodes.moveRight(node, next, count - keep);
      if (at > keep) this.#putChild(next, at - keep, right);
      else this.#putChild(node, at, right);
      right = next;
    }
    const left = this.nodes[0];
    const top = nodes.makeInner();
    nodes.putChild(top, 0, 0, 0, left, nodes.total(left));
    this.#putChild(top, 1, right);
    this.setTop(root, top, this.height(root) + 1);
  }

  #putChild(node: number, at: number, child: number): void {
    const nodes = this.#nodes;
    const score = nodes.score(child, 0);
    nodes.putChild(node, at, score, nodes.entry(child, 0), child, nodes.total(child));
  }

  /** Rebalances the underfull node at level `bottom` by borrowing from a sibling or merging with it. */
  #rebalance(root: number, bottom: number): void {
    const nodes = this.#nodes;
    for (let level = bottom; level > 0; level--) {
      const parent = this.nodes[level - 1];
      const childIndex = this.indexes[level - 1];
      const hasLeft = childIndex > 0;
      const rightAt = hasLeft ? childIndex : 1;
      const left = nodes.child(parent, rightAt - 1);
      const right = nodes.child(parent, rightAt);
      const leftCount = nodes.count(left);
      const both = leftCount + nodes.count(right);
      const isLeaf = level === bottom;
      if (!isLeaf) {
        nodes.setSeparator(right, 0, nodes.score(parent, rightAt), nodes.entry(parent, rightAt));
      }
      const wasEmpty = leftCount === 0;
      const merged = both <= (isLeaf ? MERGED_IN_LEAF : MERGED_IN_INNER);
      const half = both >>> 1;
      if (merged) nodes.moveLeft(left, right, nodes.count(right));
      else if (leftCount < half) nodes.moveLeft(left, right, half - leftCount);
      else nodes.moveRight(left, right, leftCount - half);
      nodes.setBelow(parent, rightAt - 1, nodes.total(left));
      if (wasEmpty) this.repairSeparator(level - 1, nodes.score(left, 0), nodes.entry(left, 0));
      if (!merged) {
        nodes.setBelow(parent, rightAt, nodes.total(right));
        nodes.setSeparator(parent, rightAt, nodes.score(right, 0), nodes.entry(right, 0));
        return;
      }
      if (isLeaf) nodes.unlink(right);
      nodes.free(right);
      nodes.cutChild(parent, rightAt);
      if (nodes.count(parent) >= MIN_IN_INNER) return;
    }
    const top = this.top(root);
    if (nodes.count(top) > 1) return;
    this.setTop(root, nodes.child(top, 0), this.height(root) - 1);
    nodes.free(top);
  }
}
