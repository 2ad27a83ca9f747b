/**
 * Implements the Redis stream type in the arena: entries sorted by id (entries.ts) and consumer groups
 * (consumer-groups.ts). A stream is identified by its root address, which a change does not move:
 *
 *     root    [anchor of the entries][last id, 16 bytes][highest deleted id, 16 bytes][entries added, f64]
 *             [length][groups]
 *
 * The anchor is the start of the linked list that stores the entries (id-chain.ts). A stream without entries is valid.
 *
 * If a change throws ArenaFullError, the stream is unchanged.
 */
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { type Arena, ArenaFullError } from '#storage/data/arena.ts';
import { ConsumerGroups, GROUPS } from './consumer-groups.ts';
import { StreamEntries } from './entries.ts';
import { StreamId } from './id.ts';
import { IdChain } from './id-chain.ts';
import { radixNodeCount } from './radix-nodes.ts';

const LAST_ID = 6;
const MAX_DELETED_ID = 10;
const ENTRIES_ADDED = 14;
const LENGTH = 16;
export const ROOT_BYTES = 72;

/** A stream is small if its entries are in one node and total at most this size without shared names. */
const MAX_SMALL_BYTES = 6 * 1024;
/** MEMORY USAGE samples this many nodes and extrapolates. */
const MAX_SAMPLED = 256;
/** A compaction cursor is part * PART + position. Part 0 is the entries, and each further part is a group. */
const PART = 2 ** 32;

export class Stream {
  /** The last id and the highest deleted id of the open stream. */
  readonly lastId = new StreamId();
  readonly maxDeletedId = new StreamId();
  readonly entries: StreamEntries;
  readonly groups: ConsumerGroups;
  /** The current root of the most recently opened or changed stream. */
  root = 0;

  readonly #arena: Arena;
  readonly #chain: IdChain;

  constructor(arena: Arena) {
    this.#arena = arena;
    this.#chain = new IdChain(arena);
    this.entries = new StreamEntries(arena, this.#chain);
    this.groups = new ConsumerGroups(arena, this.#chain);
  }

  /** A new stream without entries. */
  create(): number {
    const root = this.#arena.alloc(ROOT_BYTES);
    for (let i = 0; i < ROOT_BYTES >> 2; i++) this.#chain.setWord(root, i, 0);
    this.root = root;
    return root;
  }

  /** Selects the stream for subsequent reads and changes. */
  open(root: number): void {
    this.root = root;
    const view = this.#arena.views[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << BYTE_SHIFT;
    this.lastId.readFrom(view, at + LAST_ID * 4);
    this.maxDeletedId.readFrom(view, at + MAX_DELETED_ID * 4);
    this.entries.open(root);
    this.groups.open(root);
  }

  /** The element count of the open stream: 1 for itself, plus its entries, groups, consumers and pending entries. */
  get size(): number {
    return 1 + this.length + this.groups.size;
  }

  /** The number of entries in the open stream. */
  get length(): number {
    return this.#chain.word(this.root, LENGTH);
  }

  get entriesAdded(): number {
    const { root } = this;
    const at = ((root & UNIT_MASK) << BYTE_SHIFT) + ENTRIES_ADDED * 4;
    return this.#arena.views[root >>> CHUNK_SHIFT].getFloat64(at, true);
  }

  get nodeCount(): number {
    return this.#chain.nodeCount(this.root);
  }

  /** The number of radix tree nodes that Redis would use; see radix-nodes.ts. */
  get radixNodeCount(): number {
    return radixNodeCount(this.#arena, this.#chain, this.root);
  }

  // Changes to the open stream.

  /** Adds an entry with the content bytes[start, end) (entries.ts). Returns false if the id already exists. */
  put(id: StreamId, bytes: Uint8Array, start: number, end: number): boolean {
    const { root } = this;
    if (!this.entries.put(root, id, bytes, start, end)) return false;
    this.#chain.setWord(root, LENGTH, this.length + 1);
    return true;
  }

  /** Removes the current entry. */
  removeEntry(): void {
    this.entries.remove();
    this.#chain.setWord(this.root, LENGTH, this.length - 1);
  }

  removeFirst(count: number): void {
    this.entries.removeFirst(this.root, count);
    this.#chain.setWord(this.root, LENGTH, this.length - count);
  }

  setIds(lastId: StreamId, entriesAdded: number, maxDeletedId: StreamId): void {
    const { root } = this;
    const view = this.#arena.views[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << BYTE_SHIFT;
    lastId.writeTo(view, at + LAST_ID * 4);
    maxDeletedId.writeTo(view, at + MAX_DELETED_ID * 4);
    view.setFloat64(at + ENTRIES_ADDED * 4, entriesAdded, true);
    this.lastId.copyFrom(lastId);
    this.maxDeletedId.copyFrom(maxDeletedId);
  }

  // Operations that all collection types have.

  isPacked(root: number): boolean {
    const chain = this.#chain;
    return (
      chain.word(root, GROUPS) === 0 &&
      chain.nodeCount(root) <= 1 &&
      this.entries.fullBytes(root) <= MAX_SMALL_BYTES
    );
  }

  /** Returns the root of a deep copy. */
  copy(root: number): number {
    const copy = this.create();
    const words = this.#arena.words[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << WORD_SHIFT;
    for (let i = LAST_ID; i < GROUPS; i++) this.#chain.setWord(copy, i, words[at + i]);
    try {
      this.#chain.copy(root, copy);
      this.groups.copy(root, copy);
    } catch (error) {
      this.freeSlice(copy, Infinity);
      throw error;
    }
    return copy;
  }

  /** Frees about `maxElements` elements. Returns the root if more remains to be freed, and 0 otherwise. */
  freeSlice(root: number, maxElements: number): number {
    const left = this.#chain.freeSlice(root, maxElements);
    if (this.#chain.nodeCount(root) > 0) return root;
    this.groups.freeSlice(root, left);
    if (this.#chain.word(root, GROUPS) !== 0) return root;
    this.#arena.free(root);
    return 0;
  }

  /** The memory of the open stream's entries. Unlike {@link memoryBytes}, it visits every node. */
  get entryBytes(): number {
    return this.#chain.memoryBytes(this.root, Infinity);
  }

  memoryBytes(root: number): number {
    const entries = this.#chain.memoryBytes(root, MAX_SAMPLED);
    return this.#arena.capacity(root) + entries + this.groups.memoryBytes(root);
  }

  /**
   * Moves blocks out of sparse slabs, within a budget of about `maxElements`. Start with cursor 0. Returns the next
   * cursor, or 0 at the end.
   */
  compactSlice(root: number, cursor: number, maxElements: number): number {
    this.root = root;
    try {
      return this.#compact(cursor, maxElements);
    } catch (error) {
      // The arena is full, so the block is not moved.
      if (error instanceof ArenaFullError) return 0;
      throw error;
    }
  }

  #compact(cursor: number, most: number): number {
    if (cursor === 0 && this.#arena.isSparse(this.root)) this.#moveRoot();
    const { root } = this;
    const part = Math.floor(cursor / PART);
    const position = cursor % PART;
    const groups = this.groups.countIn(root);
    if (part > groups) return 0;
    const next =
      part === 0
        ? this.#chain.compactSlice(root, position, most)
        : this.groups.compactSlice(root, part - 1, position, most);
    if (next !== 0) return part * PART + next;
    return part === groups ? 0 : (part + 1) * PART;
  }

  #moveRoot(): void {
    const { root } = this;
    const next = this.#arena.alloc(ROOT_BYTES);
    for (let i = 0; i < ROOT_BYTES >> 2; i++) {
      this.#chain.setWord(next, i, this.#chain.word(root, i));
    }
    this.#arena.free(root);
    this.root = next;
  }
}
