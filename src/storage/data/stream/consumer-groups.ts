/**
 * Stores the consumer groups of a stream, with their consumers and pending entries (pending-entries.ts). The stream's
 * root refers to a list of groups, and each group to a list of consumers. Both lists are sorted by name.
 *
 *     group       [anchor of the pending entries, with their count][last delivered id, 16 bytes][entries read, f64]
 *                 [address of the consumer list][address of the number table][search start][name length][name]
 *     consumer    [number][pending count][seen at, f64][active at, f64][name length][padding]
 *                 [lower bound of pending ids][upper bound of pending ids][name]
 *
 * The anchor is the start of the linked list that stores the pending entries (id-chain.ts). A pending entry refers to
 * its consumer by a number that is internal to the group. The number table maps each number to its consumer's address,
 * or to 0 if the number is free. The search for a free number begins at "search start"; all lower numbers are in use.
 */
import { ByteRange } from '#base/byte-range.ts';
import { compareBytes } from '#base/bytes.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { WordList } from '#storage/data/word-list.ts';
import { StreamId } from './id.ts';
import type { IdChain } from './id-chain.ts';
import { ANY_CONSUMER, PendingEntries } from './pending-entries.ts';

/** The word of a stream's root that holds the address of its group list. */
export const GROUPS = 17;

const PENDING = 3;
const LAST_ID = 6;
const ENTRIES_READ = 10;
const CONSUMERS = 12;
const NUMBERS = 13;
const FREE_NUMBER = 14;
const GROUP_NAME_LENGTH = 15;
const GROUP_NAME = 64;

const NUMBER = 0;
const OWN_PENDING = 1;
const SEEN_AT = 2;
const ACTIVE_AT = 4;
const NAME_LENGTH = 6;
const LOWEST_ID = 8;
const HIGHEST_ID = 12;
const NAME = 64;

/** MEMORY USAGE samples this many nodes of a group. */
const MAX_SAMPLED = 64;

export class ConsumerGroups {
  /** The name and last delivered id of the current group. */
  readonly name = new ByteRange();
  readonly lastDeliveredId = new StreamId();
  /** The name of the current consumer. */
  readonly consumerName = new ByteRange();
  readonly pending: PendingEntries;

  readonly #arena: Arena;
  readonly #chain: IdChain;
  readonly #lists: WordList;
  #root = 0;
  /** The addresses (0 for none) and list indexes of the current group and consumer. */
  #group = 0;
  #groupIndex = 0;
  #consumer = 0;
  #consumerIndex = 0;
  readonly #id = new StreamId();
  readonly #lowest = new StreamId();
  readonly #highest = new StreamId();
  readonly #range = new ByteRange();

  constructor(arena: Arena, chain: IdChain) {
    this.#arena = arena;
    this.#chain = chain;
    this.#lists = new WordList(arena);
    this.pending = new PendingEntries(arena, chain);
  }

  /** Selects the stream for subsequent reads, and clears the current group. */
  open(root: number): void {
    this.#root = root;
    this.#group = 0;
    this.#consumer = 0;
  }

  get count(): number {
    return this.#lists.count(this.#groups);
  }

  countIn(root: number): number {
    return this.#lists.count(this.#word(root, GROUPS));
  }

  /** The total number of groups, consumers and pending entries. */
  get size(): number {
    const groups = this.#groups;
    if (groups === 0) return 0;
    const count = this.#lists.count(groups);
    let size = count;
    for (let i = 0; i < count; i++) {
      const group = this.#lists.at(groups, i);
      size += this.#word(group, PENDING) + this.#lists.count(this.#word(group, CONSUMERS));
    }
    return size;
  }

  // Selecting and reading a group.

  find(bytes: Uint8Array, start: number, end: number): boolean {
    const groups = this.#groups;
    const index = this.#search(groups, GROUP_NAME_LENGTH, GROUP_NAME, bytes, start, end);
    this.#group = 0;
    this.#consumer = 0;
    return index >= 0 && this.goTo(index);
  }

  /** Selects the group at `index` in name order. */
  goTo(index: number): boolean {
    this.#consumer = 0;
    if (index >= this.count) {
      this.#group = 0;
      return false;
    }
    const group = this.#lists.at(this.#groups, index);
    this.#group = group;
    this.#groupIndex = index;
    this.#readName(this.name, group, GROUP_NAME_LENGTH, GROUP_NAME);
    this.lastDeliveredId.readFrom(this.#view(group), this.#at(group, LAST_ID));
    this.pending.open(group);
    return true;
  }

  next(): boolean {
    return this.goTo(this.#groupIndex + 1);
  }

  get hasGroup(): boolean {
    return this.#group !== 0;
  }

  get entriesRead(): number {
    return this.#float(this.#group, ENTRIES_READ);
  }

  get pendingCount(): number {
    return this.#word(this.#group, PENDING);
  }

  get consumerCount(): number {
    return this.#lists.count(this.#word(this.#group, CONSUMERS));
  }

  // Selecting and reading a consumer.

  findConsumer(bytes: Uint8Array, start: number, end: number): boolean {
    const consumers = this.#word(this.#group, CONSUMERS);
    const index = this.#search(consumers, NAME_LENGTH, NAME, bytes, start, end);
    this.#consumer = 0;
    return index >= 0 && this.goToConsumer(index);
  }

  /** Selects the consumer at `index` in name order. */
  goToConsumer(index: number): boolean {
    const consumers = this.#word(this.#group, CONSUMERS);
    if (index >= this.#lists.count(consumers)) {
      this.#consumer = 0;
      return false;
    }
    this.#consumer = this.#lists.at(consumers, index);
    this.#consumerIndex = index;
    this.#readName(this.consumerName, this.#consumer, NAME_LENGTH, NAME);
    return true;
  }

  nextConsumer(): boolean {
    return this.goToConsumer(this.#consumerIndex + 1);
  }

  /** The number by which pending entries refer to the current consumer, or {@link ANY_CONSUMER} if none is selected. */
  get consumerNumber(): number {
    return this.#consumer === 0 ? ANY_CONSUMER : this.#word(this.#consumer, NUMBER);
  }

  get consumerPendingCount(): number {
    return this.#word(this.#consumer, OWN_PENDING);
  }

  get seenAtMs(): number {
    return this.#float(this.#consumer, SEEN_AT);
  }

  get activeAtMs(): number {
    return this.#float(this.#consumer, ACTIVE_AT);
  }

  setSeen(atMs: number): void {
    this.#setFloat(this.#consumer, SEEN_AT, atMs);
  }

  setActive(atMs: number): void {
    this.#setFloat(this.#consumer, ACTIVE_AT, atMs);
  }

  /** Sets `range` to the name of the consumer that owns the current pending entry. */
  readOwnerName(range: ByteRange): void {
    const owner = this.#lists.at(this.#word(this.#group, NUMBERS), this.pending.consumer);
    this.#readName(range, owner, NAME_LENGTH, NAME);
  }

  /**
   * Moves to the first pending entry at or after `id`. Returns false if there is none.
   * @param ofConsumer consider only entries of the current consumer.
   */
  seekPending(id: StreamId, ofConsumer: boolean): boolean {
    const { pending } = this;
    if (!ofConsumer) return pending.seek(id, ANY_CONSUMER);
    if (this.consumerPendingCount === 0) return false;
    const consumer = this.#consumer;
    this.#lowest.readFrom(this.#view(consumer), this.#at(consumer, LOWEST_ID));
    this.#highest.readFrom(this.#view(consumer), this.#at(consumer, HIGHEST_ID));
    const from = id.compare(this.#lowest) < 0 ? this.#lowest : id;
    return pending.seek(from, this.consumerNumber, this.#highest);
  }

  // Changing the current group or consumer.

  /** Creates and selects a group. The name must be unused. */
  create(
    bytes: Uint8Array,
    start: number,
    end: number,
    lastDeliveredId: StreamId,
    entriesRead: number,
  ): void {
    const index = ~this.#search(this.#groups, GROUP_NAME_LENGTH, GROUP_NAME, bytes, start, end);
    const group = this.#makeNamed(GROUP_NAME_LENGTH, GROUP_NAME, bytes, start, end);
    this.#chain.initialize(group);
    for (const word of [PENDING, CONSUMERS, NUMBERS, FREE_NUMBER]) this.#setWord(group, word, 0);
    this.#setWord(this.#root, GROUPS, this.#insertOrFree(this.#groups, index, group));
    this.goTo(index);
    this.setId(lastDeliveredId, entriesRead);
  }

  setId(lastDeliveredId: StreamId, entriesRead: number): void {
    const group = this.#group;
    lastDeliveredId.writeTo(this.#view(group), this.#at(group, LAST_ID));
    this.#setFloat(group, ENTRIES_READ, entriesRead);
    this.lastDeliveredId.copyFrom(lastDeliveredId);
  }

  destroy(): void {
    const group = this.#group;
    this.#setWord(this.#root, GROUPS, this.#lists.remove(this.#groups, this.#groupIndex));
    this.#free(group, Infinity);
    this.open(this.#root);
  }

  /** Creates and selects a consumer. The name must be unused. */
  createConsumer(bytes: Uint8Array, start: number, end: number, nowMs: number): void {
    const group = this.#group;
    const lists = this.#lists;
    const consumers = this.#word(group, CONSUMERS);
    const index = ~this.#search(consumers, NAME_LENGTH, NAME, bytes, start, end);
    const number = this.#freeNumber();
    // Allocate the slot for the number first. If a later allocation fails, the slot stays unused.
    if (number === lists.count(this.#word(group, NUMBERS))) {
      this.#setWord(group, NUMBERS, lists.insert(this.#word(group, NUMBERS), number, 0));
    }
    const consumer = this.#makeNamed(NAME_LENGTH, NAME, bytes, start, end);
    this.#setWord(group, CONSUMERS, this.#insertOrFree(consumers, index, consumer));
    lists.set(this.#word(group, NUMBERS), number, consumer);
    this.#setWord(group, FREE_NUMBER, number + 1);
    this.#setWord(consumer, NUMBER, number);
    this.#setWord(consumer, OWN_PENDING, 0);
    this.goToConsumer(index);
    this.setSeen(nowMs);
    this.setActive(-1);
  }

  /** Deletes the consumer with its pending entries. */
  deleteConsumer(): void {
    const group = this.#group;
    const consumer = this.#consumer;
    const number = this.#word(consumer, NUMBER);
    const { pending } = this;
    const count = this.#word(consumer, OWN_PENDING);
    this.#id.setLowest();
    for (let i = 0; i < count; i++) {
      pending.seek(this.#id, number);
      this.#id.copyFrom(pending.id);
      pending.remove();
    }
    this.#setWord(group, PENDING, this.#word(group, PENDING) - count);
    const consumers = this.#lists.remove(this.#word(group, CONSUMERS), this.#consumerIndex);
    this.#setWord(group, CONSUMERS, consumers);
    this.#lists.set(this.#word(group, NUMBERS), number, 0);
    if (number < this.#word(group, FREE_NUMBER)) this.#setWord(group, FREE_NUMBER, number);
    this.#arena.free(consumer);
    this.#consumer = 0;
  }

  /** Adds a new pending entry for the current consumer. */
  addPending(id: StreamId, deliveredAtMs: number, deliveryCount: number): void {
    const number = this.consumerNumber;
    this.#widenSpan(id);
    this.pending.insert(this.#group, id, deliveredAtMs, deliveryCount, number);
    this.#setWord(this.#group, PENDING, this.#word(this.#group, PENDING) + 1);
    this.#countPending(number, 1);
  }

  /** Assigns the current pending entry to the current consumer. */
  claimPending(deliveredAtMs: number, deliveryCount: number): void {
    const number = this.consumerNumber;
    this.#widenSpan(this.pending.id);
    this.#countPending(this.pending.consumer, -1);
    this.pending.set(deliveredAtMs, deliveryCount, number);
    this.#countPending(number, 1);
  }

  /** Removes the current pending entry. */
  removePending(): void {
    this.#countPending(this.pending.consumer, -1);
    this.#setWord(this.#group, PENDING, this.#word(this.#group, PENDING) - 1);
    this.pending.remove();
  }

  // Operations on all groups of a stream.

  /** Copies all groups to `to`, a stream without groups. Frees the copies if it throws. */
  copy(from: number, to: number): void {
    const lists = this.#lists;
    const groups = this.#word(from, GROUPS);
    try {
      for (let i = 0; i < lists.count(groups); i++) {
        const group = this.#copyGroup(lists.at(groups, i));
        this.#setWord(to, GROUPS, this.#insertOrFree(this.#word(to, GROUPS), i, group));
      }
    } catch (error) {
      this.freeSlice(to, Infinity);
      throw error;
    }
  }

  /** Frees groups within a budget of about `most` elements. Returns the remaining budget. */
  freeSlice(root: number, most: number): number {
    let left = most;
    while (left > 0) {
      const groups = this.#word(root, GROUPS);
      const count = this.#lists.count(groups);
      if (count === 0) break;
      const group = this.#lists.at(groups, count - 1);
      left = this.#free(group, left);
      if (left > 0) this.#setWord(root, GROUPS, this.#lists.remove(groups, count - 1));
    }
    return left;
  }

  memoryBytes(root: number): number {
    const lists = this.#lists;
    const groups = this.#word(root, GROUPS);
    let sum = lists.memoryBytes(groups);
    for (let i = 0; i < lists.count(groups); i++) {
      const group = lists.at(groups, i);
      const consumers = this.#word(group, CONSUMERS);
      const count = lists.count(consumers);
      sum += this.#arena.capacity(group) + this.#chain.memoryBytes(group, MAX_SAMPLED);
      sum += lists.memoryBytes(consumers) + lists.memoryBytes(this.#word(group, NUMBERS));
      // Assume that all consumer names have about the same length.
      if (count > 0) sum += count * this.#arena.capacity(lists.at(consumers, 0));
    }
    return sum;
  }

  /**
   * Moves the group at `index`, and its pending nodes from position `position` on, out of sparse slabs. Returns the
   * next position, or 0 at the end.
   */
  compactSlice(root: number, index: number, position: number, most: number): number {
    const lists = this.#lists;
    if (position === 0) this.#compactGroup(root, index);
    return this.#chain.compactSlice(lists.at(this.#word(root, GROUPS), index), position, most);
  }

  #compactGroup(root: number, index: number): void {
    const lists = this.#lists;
    const groups = lists.compact(this.#word(root, GROUPS));
    this.#setWord(root, GROUPS, groups);
    const group = this.#moved(lists.at(groups, index), GROUP_NAME_LENGTH, GROUP_NAME);
    lists.set(groups, index, group);
    this.#setWord(group, CONSUMERS, lists.compact(this.#word(group, CONSUMERS)));
    this.#setWord(group, NUMBERS, lists.compact(this.#word(group, NUMBERS)));
    const consumers = this.#word(group, CONSUMERS);
    for (let i = 0; i < lists.count(consumers); i++) {
      const consumer = this.#moved(lists.at(consumers, i), NAME_LENGTH, NAME);
      lists.set(consumers, i, consumer);
      lists.set(this.#word(group, NUMBERS), this.#word(consumer, NUMBER), consumer);
    }
  }

  /** Moves a group or consumer block if it is in a sparse slab. Returns its address. */
  #moved(block: number, nameLength: number, nameAt: number): number {
    if (!this.#arena.isSparse(block)) return block;
    const next = this.#copyBlock(block, nameAt + this.#word(block, nameLength));
    this.#arena.free(block);
    return next;
  }

  #copyGroup(group: number): number {
    const lists = this.#lists;
    const copy = this.#copyBlock(group, GROUP_NAME + this.#word(group, GROUP_NAME_LENGTH));
    this.#chain.initialize(copy);
    this.#setWord(copy, PENDING, this.#word(group, PENDING));
    this.#setWord(copy, CONSUMERS, 0);
    this.#setWord(copy, NUMBERS, 0);
    try {
      this.#chain.copy(group, copy);
      this.#setWord(copy, NUMBERS, lists.copy(this.#word(group, NUMBERS)));
      const consumers = this.#word(group, CONSUMERS);
      for (let i = 0; i < lists.count(consumers); i++) {
        const old = lists.at(consumers, i);
        const consumer = this.#copyBlock(old, NAME + this.#word(old, NAME_LENGTH));
        const list = this.#insertOrFree(this.#word(copy, CONSUMERS), i, consumer);
        this.#setWord(copy, CONSUMERS, list);
        lists.set(this.#word(copy, NUMBERS), this.#word(old, NUMBER), consumer);
      }
    } catch (error) {
      this.#free(copy, Infinity);
      throw error;
    }
    return copy;
  }

  /**
   * Frees a group within a budget of `most` elements. Returns the remaining budget, or 0 if part of the group remains.
   */
  #free(group: number, most: number): number {
    const lists = this.#lists;
    const left = this.#chain.freeSlice(group, most);
    if (left <= 0) return 0;
    const consumers = this.#word(group, CONSUMERS);
    const count = lists.count(consumers);
    for (let i = 0; i < count; i++) this.#arena.free(lists.at(consumers, i));
    lists.free(consumers);
    lists.free(this.#word(group, NUMBERS));
    this.#arena.free(group);
    return Math.max(1, left - count);
  }

  /** Extends the current consumer's range of pending ids to include `id`. */
  #widenSpan(id: StreamId): void {
    const consumer = this.#consumer;
    const view = this.#view(consumer);
    const lowest = this.#at(consumer, LOWEST_ID);
    const highest = this.#at(consumer, HIGHEST_ID);
    const isFirst = this.consumerPendingCount === 0;
    if (isFirst || id.compareTo(view, lowest) < 0) id.writeTo(view, lowest);
    if (isFirst || id.compareTo(view, highest) > 0) id.writeTo(view, highest);
  }

  #countPending(number: number, change: number): void {
    const consumer = this.#lists.at(this.#word(this.#group, NUMBERS), number);
    this.#setWord(consumer, OWN_PENDING, this.#word(consumer, OWN_PENDING) + change);
  }

  #freeNumber(): number {
    const lists = this.#lists;
    const numbers = this.#word(this.#group, NUMBERS);
    const count = lists.count(numbers);
    let number = this.#word(this.#group, FREE_NUMBER);
    while (number < count && lists.at(numbers, number) !== 0) number++;
    return number;
  }

  /** Allocates a group or consumer block and initializes only its name. */
  #makeNamed(
    nameLength: number,
    nameAt: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): number {
    const block = this.#arena.alloc(nameAt + end - start);
    this.#setWord(block, nameLength, end - start);
    copyBytes(this.#view(block), this.#at(block, 0) + nameAt, viewOf(bytes), start, end - start);
    return block;
  }

  #insertOrFree(list: number, index: number, block: number): number {
    try {
      return this.#lists.insert(list, index, block);
    } catch (error) {
      this.#arena.free(block);
      throw error;
    }
  }

  #copyBlock(block: number, bytes: number): number {
    const copy = this.#arena.alloc(bytes);
    copyBytes(this.#view(copy), this.#at(copy, 0), this.#view(block), this.#at(block, 0), bytes);
    return copy;
  }

  /** Returns the list index of the block with this name, or -1 minus its insertion index. */
  #search(
    list: number,
    nameLength: number,
    nameAt: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): number {
    const range = this.#range;
    let low = 0;
    let high = this.#lists.count(list);
    while (low < high) {
      const middle = (low + high) >>> 1;
      this.#readName(range, this.#lists.at(list, middle), nameLength, nameAt);
      const order = compareBytes(range.bytes, range.start, range.end, bytes, start, end);
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  #readName(range: ByteRange, block: number, nameLength: number, nameAt: number): void {
    const chunk = block >>> CHUNK_SHIFT;
    const start = ((block & UNIT_MASK) << BYTE_SHIFT) + nameAt;
    const end = start + this.#word(block, nameLength);
    range.set(this.#arena.bytes[chunk], this.#arena.views[chunk], start, end);
  }

  get #groups(): number {
    return this.#word(this.#root, GROUPS);
  }

  #word(block: number, index: number): number {
    return this.#chain.word(block, index);
  }

  #setWord(block: number, index: number, word: number): void {
    this.#chain.setWord(block, index, word);
  }

  #float(block: number, word: number): number {
    return this.#view(block).getFloat64(this.#at(block, word), true);
  }

  #setFloat(block: number, word: number, value: number): void {
    this.#view(block).setFloat64(this.#at(block, word), value, true);
  }

  #view(block: number): DataView {
    return this.#arena.views[block >>> CHUNK_SHIFT];
  }

  /** Returns the byte offset of a block's word in the chunk. */
  #at(block: number, word: number): number {
    return ((block & UNIT_MASK) << BYTE_SHIFT) + word * 4;
  }
}
