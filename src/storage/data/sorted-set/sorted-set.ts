/**
 * Implements the Redis sorted set type in the arena. Members are ordered by (score, member bytes).
 *
 * A small sorted set is one block (packed-scores.ts). A large one has a hash table for lookup by member (table.ts) and
 * a B+-tree for the order (score-tree.ts), which share their entries:
 *
 *     large root   [root of the table: count, TABLE | …, …, …][top of the tree][height of the tree]
 *     entry        [score f64][member's length u32][0][member]
 *
 * A large sorted set never becomes packed again. A score of -0 is stored as 0. Callers must not pass NaN.
 *
 * If a change throws ArenaFullError, the content is unchanged, but `root` may have moved.
 */
import { ByteRange } from '#base/byte-range.ts';
import type { Prng } from '#base/prng.ts';
import {
  BYTE_SHIFT,
  CHUNK_SHIFT,
  FLOAT_SHIFT,
  UNIT_MASK,
  WORD_SHIFT,
} from '#storage/data/address.ts';
import { type Arena, ArenaFullError } from '#storage/data/arena.ts';
import { Table, TABLE } from '#storage/data/table.ts';
import { PackedScores } from './packed-scores.ts';
import { ScoreTree } from './score-tree.ts';

const LARGE_ROOT_BYTES = 24;
/**
 * Compaction first processes the table, with hashes as cursors. Cursors from this value up encode ranks in the tree.
 */
const FIRST_RANK_CURSOR = 2 ** 32;
/** The cost of a tree leaf, in members, for slice budgets. */
const LEAF_COST = 8;
/** A removal of ranks prefetches this many members and their table slots at a time. */
const PREFETCHED = 32;
const positions = new Int32Array(PREFETCHED);
const hashes = new Int32Array(PREFETCHED);

export class SortedSet {
  /** The current root of the most recently changed sorted set. */
  root = 0;
  /** The member's score before the last `add` or `remove`, or NaN if it did not exist. */
  scoreBefore = Number.NaN;
  /** The current member and its score, set by the read methods. They are valid until the next change. */
  readonly member = new ByteRange();
  score = Number.NaN;
  /** Stores the result of {@link prefetch}, so that the compiler cannot remove its reads. */
  prefetchResult = 0;

  readonly #arena: Arena;
  readonly #packed: PackedScores;
  readonly #table: Table;
  readonly #tree: ScoreTree;
  /** The root of the sorted set that reads apply to. */
  #open = 0;
  #openIsPacked = true;
  /** Whether `seek` has set a position for `next` and `previous`. */
  #isSeeking = false;
  /** The current rank in a packed sorted set. */
  #rank = 0;
  #visitor: () => void = () => {};
  /** Created once, so that a scan allocates no closure. */
  readonly #visit = (entry: number): void => {
    this.#selectEntry(entry);
    this.#visitor();
  };
  readonly #moved = (old: number, next: number): void => {
    const bytes = this.#arena.bytes[old >>> CHUNK_SHIFT];
    const start = this.#memberStart(old);
    const end = start + this.#table.keyLength(old);
    this.#tree.replaceEntry(this.root, this.#scoreOf(old), bytes, start, end, next);
  };

  constructor(arena: Arena, hashSeed: readonly [number, number]) {
    this.#arena = arena;
    this.#packed = new PackedScores(arena);
    this.#table = new Table(arena, 8, hashSeed);
    this.#tree = new ScoreTree(arena);
  }

  /** A new empty sorted set. */
  create(): number {
    this.root = this.#packed.create();
    return this.root;
  }

  /** Releases the spare capacity of a packed sorted set. Returns the root. */
  shrinkToFit(root: number): number {
    return this.isPacked(root) ? this.#packed.shrinkToFit(root) : root;
  }

  /** Selects the sorted set for subsequent reads. */
  open(root: number): void {
    this.#open = root;
    this.#openIsPacked = this.isPacked(root);
    this.#isSeeking = false;
    this.#packed.invalidateOffsets();
  }

  /** How many members the open sorted set has. */
  get size(): number {
    return this.#table.size(this.#open);
  }

  isPacked(root: number): boolean {
    const words = this.#arena.words[root >>> CHUNK_SHIFT];
    return (words[((root & UNIT_MASK) << WORD_SHIFT) + 1] & TABLE) === 0;
  }

  /** Moves to the member bytes[start, end) of the open sorted set. Returns false if it does not exist. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#openIsPacked) {
      if (!this.#packed.find(this.#open, bytes, start, end)) return false;
      this.#selectPacked();
      return true;
    }
    const entry = this.#entry(this.#open, bytes, start, end);
    if (entry === 0) return false;
    this.#selectEntry(entry);
    return true;
  }

  /** Returns a member's score, or NaN if it does not exist. Does not move the position. */
  scoreIn(root: number, bytes: Uint8Array, start: number, end: number): number {
    if (this.isPacked(root)) {
      if (!this.#packed.find(root, bytes, start, end)) return Number.NaN;
      return this.#packed.score(root, this.#packed.offset);
    }
    const entry = this.#entry(root, bytes, start, end);
    return entry === 0 ? Number.NaN : this.#scoreOf(entry);
  }

  /** Returns a member's rank, or -1 if it does not exist. Does not move the position. */
  rankOf(bytes: Uint8Array, start: number, end: number): number {
    if (this.#openIsPacked) {
      return this.#packed.find(this.#open, bytes, start, end) ? this.#packed.rank : -1;
    }
    const entry = this.#entry(this.#open, bytes, start, end);
    if (entry === 0) return -1;
    return this.#tree.rankOf(this.#open, this.#scoreOf(entry), bytes, start, end);
  }

  /** Counts the members with a lower score, or also an equal score if `inclusive`. */
  countBelow(score: number, inclusive: boolean): number {
    return this.#openIsPacked
      ? this.#packed.countBelow(this.#open, score, inclusive)
      : this.#tree.countBelow(this.#open, score, inclusive);
  }

  /** Counts the members that are bytewise lower, or also equal if `inclusive`. Assumes that all scores are equal. */
  countBelowMember(bytes: Uint8Array, start: number, end: number, inclusive: boolean): number {
    return this.#openIsPacked
      ? this.#packed.countBelowMember(this.#open, bytes, start, end, inclusive)
      : this.#tree.countBelowMember(this.#open, bytes, start, end, inclusive);
  }

  /** Moves to the member with this zero-based, ascending rank. Returns false if it does not exist. */
  seek(rank: number): boolean {
    if (rank < 0 || rank >= this.size) return false;
    this.#isSeeking = true;
    if (this.#openIsPacked) {
      this.#seekPacked(rank);
    } else {
      this.#tree.seek(this.#open, rank);
      this.#selectEntry(this.#tree.entry);
    }
    return true;
  }

  /** Prefetches `count` members, starting at the current one, into the CPU cache. */
  prefetch(count: number, reverse: boolean): void {
    if (this.#isSeeking && !this.#openIsPacked)
      this.prefetchResult = this.#tree.prefetch(count, reverse);
  }

  /** Moves to the member after the one that `seek`, `next` or `previous` selected. */
  next(): boolean {
    if (!this.#isSeeking) return false;
    if (this.#openIsPacked) {
      if (this.#rank + 1 >= this.size) return false;
      this.#seekPacked(this.#rank + 1);
      return true;
    }
    if (!this.#tree.next()) return false;
    this.#selectEntry(this.#tree.entry);
    return true;
  }

  /** Moves to the previous member. */
  previous(): boolean {
    if (!this.#isSeeking) return false;
    if (this.#openIsPacked) {
      if (this.#rank === 0) return false;
      this.#seekPacked(this.#rank - 1);
      return true;
    }
    if (!this.#tree.previous()) return false;
    this.#selectEntry(this.#tree.entry);
    return true;
  }

  /** Moves to a uniformly random member. Returns false if the sorted set is empty. */
  random(prng: Prng): boolean {
    const { size } = this;
    return size > 0 && this.seek(prng.below(size));
  }

  /**
   * Runs one scan step: calls `visit` at about `count` members, in no particular order. Returns the next cursor, or 0
   * at the end. A member that exists throughout the scan is visited exactly once. `visit` must not change anything.
   */
  scan(cursor: number, count: number, visit: () => void): number {
    if (this.#openIsPacked) {
      const { size } = this;
      for (let rank = 0; rank < size; rank++) {
        this.#seekPacked(rank);
        visit();
      }
      return 0;
    }
    this.#visitor = visit;
    return this.#table.scan(this.#open, cursor, count, this.#visit);
  }

  // A pass visits each member that existed at its start once, while the set changes (table.ts). Packed sets have no
  // passes.

  /** Starts a pass over the current members of the sorted set. */
  beginPass(root: number): void {
    this.#table.beginPass(root);
  }

  /** Marks the member that `seek` or `next` selected as visited. Returns false if it is already marked. */
  passCurrent(): boolean {
    return this.#table.pass(this.#open, this.#tree.entry);
  }

  /**
   * Marks the member bytes[start, end) of the open set as visited and moves to it. Returns false if it is absent or
   * already marked.
   */
  passMember(bytes: Uint8Array, start: number, end: number): boolean {
    const entry = this.#entry(this.#open, bytes, start, end);
    if (entry === 0 || !this.#table.pass(this.#open, entry)) return false;
    this.#selectEntry(entry);
    return true;
  }

  /** Adds the member bytes[start, end) or updates its score. */
  add(
    root: number,
    givenScore: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): 'added' | 'updated' | 'unchanged' {
    const score = givenScore + 0;
    this.root = root;
    if (!this.isPacked(root)) return this.#addLarge(root, score, bytes, start, end);
    const packed = this.#packed;
    if (packed.find(root, bytes, start, end)) {
      this.scoreBefore = packed.score(root, packed.offset);
      if (this.scoreBefore === score) return 'unchanged';
      packed.cut(root, packed.offset);
      packed.insert(root, score, bytes, start, end);
      return 'updated';
    }
    if (!packed.canHold(root, end - start)) {
      this.#unpack(root);
      return this.#addLarge(this.root, score, bytes, start, end);
    }
    this.scoreBefore = Number.NaN;
    this.root = packed.insert(root, score, bytes, start, end);
    return 'added';
  }

  /** Removes the member bytes[start, end). Returns false if it does not exist. */
  remove(root: number, bytes: Uint8Array, start: number, end: number): boolean {
    this.root = root;
    this.scoreBefore = Number.NaN;
    if (this.isPacked(root)) {
      const packed = this.#packed;
      if (!packed.find(root, bytes, start, end)) return false;
      this.scoreBefore = packed.score(root, packed.offset);
      packed.cut(root, packed.offset);
      this.#shrink();
      return true;
    }
    const hash = this.#table.hashOf(bytes, start, end);
    const entry = this.#table.find(root, bytes, start, end, hash);
    if (entry === 0) return false;
    this.scoreBefore = this.#scoreOf(entry);
    this.#tree.remove(root, this.scoreBefore, bytes, start, end);
    this.#table.remove(root, hash, entry);
    this.#arena.free(entry);
    return true;
  }

  /**
   * Removes `count` ranks from `first` of the open sorted set, which must not be packed. It calls `visit` at each
   * member before its removal. The highest rank goes first, which shifts the fewest entries in a leaf.
   */
  removeRanks(first: number, count: number, visit: () => void): void {
    const root = this.#open;
    const tree = this.#tree;
    for (let end = first + count; end > first;) {
      const step = Math.min(PREFETCHED, end - first);
      tree.seek(root, end - 1);
      this.prefetchResult = tree.prefetch(step, true);
      for (let i = 0; i < step; i++, tree.previous()) hashes[i] = this.#table.entryHash(tree.entry);
      this.prefetchResult ^= this.#table.prefetch(positions.fill(root), hashes, step);
      for (let i = 0; i < step; i++) {
        tree.seek(root, --end);
        const { entry } = tree;
        this.#selectEntry(entry);
        visit();
        tree.removeSought(root);
        this.#table.remove(root, hashes[i], entry);
        this.#arena.free(entry);
      }
    }
    this.open(root);
  }

  /** Returns the root of a deep copy. */
  copy(root: number): number {
    if (this.isPacked(root)) return this.#packed.copy(root);
    const copy = this.#createLarge();
    const size = this.#table.size(root);
    if (size > 0) this.#tree.seek(root, 0);
    try {
      for (let left = size; left > 0; left--) {
        const { entry: source, score } = this.#tree;
        const entry = this.#table.copyEntry(source);
        this.#table.insertOrFree(copy, this.#table.entryHash(entry), entry);
        this.#tree.append(copy, score, entry);
        this.#tree.next();
      }
    } catch (error) {
      this.freeSlice(copy, Infinity);
      throw error;
    }
    return copy;
  }

  /**
   * Frees memory within a budget of about `maxElements` members. Returns the root of the remainder, or 0 if everything
   * is freed. The remainder can only be freed further.
   */
  freeSlice(root: number, maxElements: number): number {
    if (!this.isPacked(root)) {
      const leaves = this.#tree.freeSlice(root, 1 + Math.floor(maxElements / LEAF_COST));
      const left = maxElements - leaves * LEAF_COST;
      if (left <= 0) return root;
      this.#table.freeSlice(root, left);
      if (this.#table.size(root) > 0) return root;
    }
    this.#arena.free(root);
    return 0;
  }

  /** Returns the arena bytes that the sorted set uses. For a large set, this is estimated from a sample. */
  memoryBytes(root: number): number {
    const own = this.#arena.capacity(root);
    if (this.isPacked(root)) return own;
    const tree = this.#tree.memoryBytes(root, this.#table.size(root));
    return own + this.#table.memoryBytes(root) + tree;
  }

  /**
   * Moves blocks out of sparse slabs, within a budget of about `maxElements`. Start with cursor 0. Returns the next
   * cursor, or 0 at the end.
   */
  compactSlice(root: number, cursor: number, maxElements: number): number {
    this.root = root;
    try {
      if (this.isPacked(root)) {
        if (this.#arena.isSparse(root)) this.root = this.#packed.relocate(root);
        return 0;
      }
      return this.#compactLarge(cursor, maxElements);
    } catch (error) {
      // The arena is full, so the block is not moved.
      if (error instanceof ArenaFullError) return 0;
      throw error;
    }
  }

  /** Returns a member's entry in a large sorted set, or 0. */
  #entry(root: number, bytes: Uint8Array, start: number, end: number): number {
    return this.#table.find(root, bytes, start, end, this.#table.hashOf(bytes, start, end));
  }

  #compactLarge(cursor: number, maxElements: number): number {
    if (cursor === 0 && this.#arena.isSparse(this.root)) this.#moveLargeRoot();
    const { root } = this;
    if (cursor < FIRST_RANK_CURSOR) {
      const next = this.#table.compactSlice(root, cursor, maxElements, this.#moved);
      return next === 0 ? FIRST_RANK_CURSOR : next;
    }
    const size = this.#table.size(root);
    let rank = cursor - FIRST_RANK_CURSOR;
    for (let left = maxElements; left > 0 && rank < size; left -= LEAF_COST) {
      this.#tree.seek(root, rank);
      rank += this.#tree.leafCount - this.#tree.index;
      this.#tree.compactPath(root);
    }
    return rank >= size ? 0 : FIRST_RANK_CURSOR + rank;
  }

  #moveLargeRoot(): void {
    const old = this.root;
    const next = this.#arena.alloc(LARGE_ROOT_BYTES);
    const from = this.#arena.words[old >>> CHUNK_SHIFT];
    const to = this.#arena.words[next >>> CHUNK_SHIFT];
    for (let i = 0; i < LARGE_ROOT_BYTES >> 2; i++) {
      to[((next & UNIT_MASK) << WORD_SHIFT) + i] = from[((old & UNIT_MASK) << WORD_SHIFT) + i];
    }
    this.#arena.free(old);
    this.root = next;
  }

  #createLarge(): number {
    const root = this.#arena.alloc(LARGE_ROOT_BYTES);
    this.#table.initialize(root);
    try {
      this.#tree.initialize(root);
    } catch (error) {
      this.#arena.free(root);
      throw error;
    }
    return root;
  }

  #addLarge(
    root: number,
    score: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): 'added' | 'updated' | 'unchanged' {
    const table = this.#table;
    const hash = table.hashOf(bytes, start, end);
    const entry = table.find(root, bytes, start, end, hash);
    if (entry === 0) {
      this.scoreBefore = Number.NaN;
      this.#insertLarge(root, hash, score, bytes, start, end);
      return 'added';
    }
    const before = this.#scoreOf(entry);
    this.scoreBefore = before;
    if (before === score) return 'unchanged';
    this.#tree.changeScore(root, before, score, bytes, start, end);
    this.#setScore(entry, score);
    return 'updated';
  }

  #insertLarge(
    root: number,
    hash: number,
    score: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const table = this.#table;
    const entry = table.createEntry(bytes, start, end, 0);
    this.#setScore(entry, score);
    let isInTable = false;
    try {
      table.insert(root, hash, entry);
      isInTable = true;
      this.#tree.insert(root, score, entry, bytes, start, end);
    } catch (error) {
      if (isInTable) table.remove(root, hash, entry);
      this.#arena.free(entry);
      throw error;
    }
  }

  /** Converts a packed sorted set to the large form. */
  #unpack(old: number): void {
    const packed = this.#packed;
    const root = this.#createLarge();
    const bytes = this.#arena.bytes[old >>> CHUNK_SHIFT];
    const size = packed.size(old);
    packed.invalidateOffsets();
    try {
      for (let rank = 0; rank < size; rank++) {
        packed.seek(old, rank);
        const start = packed.memberStart(old, packed.offset);
        const end = start + packed.memberLength(old, packed.offset);
        const score = packed.score(old, packed.offset);
        this.#insertLarge(root, this.#table.hashOf(bytes, start, end), score, bytes, start, end);
      }
    } catch (error) {
      this.freeSlice(root, Infinity);
      throw error;
    }
    packed.invalidateOffsets();
    this.#arena.free(old);
    this.root = root;
  }

  #shrink(): void {
    try {
      this.root = this.#packed.shrink(this.root);
    } catch (error) {
      if (!(error instanceof ArenaFullError)) throw error;
    }
  }

  #seekPacked(rank: number): void {
    this.#rank = rank;
    this.#packed.seek(this.#open, rank);
    this.#selectPacked();
  }

  #selectPacked(): void {
    const root = this.#open;
    const chunk = root >>> CHUNK_SHIFT;
    const { offset } = this.#packed;
    const start = this.#packed.memberStart(root, offset);
    const { member } = this;
    member.bytes = this.#arena.bytes[chunk];
    member.view = this.#arena.views[chunk];
    member.start = start;
    member.end = start + this.#packed.memberLength(root, offset);
    this.score = this.#packed.score(root, offset);
  }

  #selectEntry(entry: number): void {
    const chunk = entry >>> CHUNK_SHIFT;
    const { member } = this;
    const start = this.#memberStart(entry);
    member.bytes = this.#arena.bytes[chunk];
    member.view = this.#arena.views[chunk];
    member.start = start;
    member.end = start + this.#table.keyLength(entry);
    this.score = this.#scoreOf(entry);
  }

  #memberStart(entry: number): number {
    return ((entry & UNIT_MASK) << BYTE_SHIFT) + this.#table.keyOffset;
  }

  #scoreOf(entry: number): number {
    return this.#arena.floats[entry >>> CHUNK_SHIFT][(entry & UNIT_MASK) << FLOAT_SHIFT];
  }

  #setScore(entry: number, score: number): void {
    this.#arena.floats[entry >>> CHUNK_SHIFT][(entry & UNIT_MASK) << FLOAT_SHIFT] = score;
  }
}
