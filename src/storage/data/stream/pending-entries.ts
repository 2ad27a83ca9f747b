/**
 * Stores the pending entries (delivered but not acknowledged) of a consumer group, sorted by id, in a linked list of
 * blocks ("nodes", see id-chain.ts):
 *
 *     entry    [id, 16 bytes][delivered at, f64][deliveries u32][consumer number u32]
 *
 * Most entries are added at the end and removed at the front, so a node has free space at both ends. One consumer's
 * entries are found by scanning the group's entries between that consumer's lowest and highest id (consumer-groups.ts).
 */
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { HIGHEST, StreamId } from './id.ts';
import { COUNT, END, type IdChain, NODE_HEADER, START } from './id-chain.ts';

export const ENTRY_BYTES = 32;
const TIME = 16;
const DELIVERIES = 24;
const CONSUMER = 28;
export const FIRST_ENTRIES = 4;
export const MAX_ENTRIES = 126;
/** Two adjacent nodes are merged if they have at most this many entries in total. */
const MERGED_ENTRIES = 84;
const FEW_ENTRIES = 32;

/** The consumer number that matches all consumers. */
export const ANY_CONSUMER = -1;

export class PendingEntries {
  /** The current entry. Like the rest of the position, it is valid until the next change. */
  readonly id = new StreamId();
  deliveryCount = 0;
  consumer = 0;

  readonly #arena: Arena;
  readonly #chain: IdChain;
  #anchor = 0;
  #last = HIGHEST;
  #node = 0;
  #at = 0;

  constructor(arena: Arena, chain: IdChain) {
    this.#arena = arena;
    this.#chain = chain;
  }

  get deliveredAtMs(): number {
    const at = ((this.#node & UNIT_MASK) << BYTE_SHIFT) + this.#at + TIME;
    return this.#arena.views[this.#node >>> CHUNK_SHIFT].getFloat64(at, true);
  }

  /** Selects the chain for subsequent reads. */
  open(anchor: number): void {
    this.#anchor = anchor;
    this.#node = 0;
  }

  /**
   * Moves to the consumer's first entry at or after `id`. Returns false if there is none.
   * @param last this method and {@link next} stop searching after the node for this id.
   */
  seek(id: StreamId, consumer: number, last = HIGHEST): boolean {
    const node = this.#chain.find(this.#anchor, id);
    this.#last = last;
    this.#node = node;
    if (node === 0) return false;
    this.#at = this.#lowerBound(node, id);
    return this.#selectNext(consumer);
  }

  /** Moves to the consumer's next entry. */
  next(consumer: number): boolean {
    if (this.#node === 0) return false;
    this.#at += ENTRY_BYTES;
    return this.#selectNext(consumer);
  }

  /** Moves to the last entry, which must exist. */
  seekLast(): void {
    const node = this.#chain.last(this.#anchor);
    this.#node = node;
    this.#at = this.#chain.word(node, END) - ENTRY_BYTES;
    this.#selectNext(ANY_CONSUMER);
  }

  /** Moves to the entry with this id. Returns false if there is none. */
  find(id: StreamId): boolean {
    return this.seek(id, ANY_CONSUMER) && this.id.compare(id) === 0;
  }

  /** Adds an entry whose id does not exist yet. */
  insert(
    anchor: number,
    id: StreamId,
    deliveredAtMs: number,
    deliveryCount: number,
    consumer: number,
  ): void {
    const chain = this.#chain;
    this.open(anchor);
    let node = chain.find(anchor, id);
    if (node === 0) node = this.#make(0, id, FIRST_ENTRIES);
    let at = this.#lowerBound(node, id);
    if (chain.word(node, COUNT) === MAX_ENTRIES) {
      if (at === chain.word(node, END)) {
        node = this.#make(node, id, MAX_ENTRIES);
      } else {
        const right = this.#split(node);
        if (!chain.isBelow(id, right)) node = right;
      }
      at = this.#lowerBound(node, id);
    }
    if (chain.isBelow(id, node)) chain.lowerKey(anchor, node, id);
    const index = (at - chain.word(node, START)) / ENTRY_BYTES;
    node = this.#widen(node);
    at = this.#gap(node, chain.word(node, START) + index * ENTRY_BYTES);
    chain.setWord(node, COUNT, chain.word(node, COUNT) + 1);
    const view = this.#arena.views[node >>> CHUNK_SHIFT];
    id.writeTo(view, ((node & UNIT_MASK) << BYTE_SHIFT) + at);
    this.#node = node;
    this.#at = at;
    this.set(deliveredAtMs, deliveryCount, consumer);
  }

  /** Updates the current entry. */
  set(deliveredAtMs: number, deliveryCount: number, consumer: number): void {
    const view = this.#arena.views[this.#node >>> CHUNK_SHIFT];
    const at = ((this.#node & UNIT_MASK) << BYTE_SHIFT) + this.#at;
    view.setFloat64(at + TIME, deliveredAtMs, true);
    view.setUint32(at + DELIVERIES, deliveryCount, true);
    view.setUint32(at + CONSUMER, consumer, true);
  }

  /** Removes the current entry. */
  remove(): void {
    const chain = this.#chain;
    const node = this.#node;
    const at = this.#at;
    const count = chain.word(node, COUNT) - 1;
    this.#node = 0;
    if (count === 0) {
      chain.remove(this.#anchor, node);
      return;
    }
    const start = chain.word(node, START);
    const end = chain.word(node, END);
    if (at - start < end - at) {
      this.#move(node, start, at, start + ENTRY_BYTES);
      chain.setWord(node, START, start + ENTRY_BYTES);
    } else {
      this.#move(node, at + ENTRY_BYTES, end, at);
      chain.setWord(node, END, end - ENTRY_BYTES);
    }
    chain.setWord(node, COUNT, count);
    if (count < FEW_ENTRIES) this.#merge(node);
  }

  /** Creates an empty node with capacity for `entries` entries. */
  #make(left: number, key: StreamId, entries: number): number {
    const chain = this.#chain;
    const bytes = NODE_HEADER + entries * ENTRY_BYTES;
    const node = chain.make(this.#anchor, left, key, bytes);
    chain.setWord(node, START, NODE_HEADER);
    chain.setWord(node, END, NODE_HEADER);
    return node;
  }

  /** Moves the second half of a node to a new one. */
  #split(node: number): number {
    const chain = this.#chain;
    const half = MAX_ENTRIES >> 1;
    const from = chain.word(node, START) + half * ENTRY_BYTES;
    const end = chain.word(node, END);
    this.id.readFrom(
      this.#arena.views[node >>> CHUNK_SHIFT],
      ((node & UNIT_MASK) << BYTE_SHIFT) + from,
    );
    const right = this.#make(node, this.id, MAX_ENTRIES);
    this.#append(node, from, end, right);
    chain.setWord(node, END, from);
    chain.setWord(node, COUNT, half);
    return right;
  }

  /** Merges a small node with a neighbor if they fit into one node. */
  #merge(node: number): void {
    const chain = this.#chain;
    const next = chain.next(node);
    if (next !== 0 && this.#both(node, next) <= MERGED_ENTRIES) {
      this.#join(node, next);
      return;
    }
    const previous = chain.previous(node);
    if (previous === 0 || this.#both(previous, node) > MERGED_ENTRIES) return;
    this.#join(previous, node);
  }

  #both(left: number, right: number): number {
    return this.#chain.word(left, COUNT) + this.#chain.word(right, COUNT);
  }

  #join(left: number, right: number): void {
    const chain = this.#chain;
    const bytes = this.#both(left, right) * ENTRY_BYTES + NODE_HEADER;
    // Merging is optional, so skip it if it needs an allocation, which could fail.
    if (bytes > chain.capacity(left)) return;
    this.#toFront(left);
    this.#append(right, chain.word(right, START), chain.word(right, END), left);
    chain.remove(this.#anchor, right);
  }

  /** Copies the entries [from, to) of `source` to the end of `target`, which must have enough free space. */
  #append(source: number, from: number, to: number, target: number): void {
    const chain = this.#chain;
    const end = chain.word(target, END);
    const sourceBase = (source & UNIT_MASK) << BYTE_SHIFT;
    const words = this.#arena.words[source >>> CHUNK_SHIFT];
    const targetWords = this.#arena.words[target >>> CHUNK_SHIFT];
    const sourceAt = (sourceBase + from) >> 2;
    const targetAt = (((target & UNIT_MASK) << BYTE_SHIFT) + end) >> 2;
    const count = (to - from) >> 2;
    for (let i = 0; i < count; i++) targetWords[targetAt + i] = words[sourceAt + i];
    chain.setWord(target, END, end + to - from);
    chain.setWord(target, COUNT, chain.word(target, COUNT) + (to - from) / ENTRY_BYTES);
  }

  /** Ensures that the node has free space for one more entry. Returns its address. */
  #widen(node: number): number {
    const chain = this.#chain;
    const count = chain.word(node, COUNT);
    const capacity = chain.capacity(node);
    if (NODE_HEADER + (count + 1) * ENTRY_BYTES <= capacity) return node;
    const entries = Math.min(MAX_ENTRIES, (count + 1) * 2);
    return chain.move(this.#anchor, node, NODE_HEADER + entries * ENTRY_BYTES);
  }

  /** Opens a gap for an entry before offset `at`, moving as few bytes as possible. Returns the offset of the gap. */
  #gap(node: number, at: number): number {
    const chain = this.#chain;
    const start = chain.word(node, START);
    const end = chain.word(node, END);
    const hasSpaceAfter = end + ENTRY_BYTES <= chain.capacity(node);
    const hasSpaceBefore = start >= NODE_HEADER + ENTRY_BYTES;
    if (hasSpaceBefore && (!hasSpaceAfter || at - start < end - at)) {
      if (at === end && !hasSpaceAfter) {
        this.#toFront(node);
        const moved = chain.word(node, END);
        chain.setWord(node, END, moved + ENTRY_BYTES);
        return moved;
      }
      this.#move(node, start, at, start - ENTRY_BYTES);
      chain.setWord(node, START, start - ENTRY_BYTES);
      return at - ENTRY_BYTES;
    }
    this.#move(node, at, end, at + ENTRY_BYTES);
    chain.setWord(node, END, end + ENTRY_BYTES);
    return at;
  }

  /** Moves all entries of a node to its front. */
  #toFront(node: number): void {
    const chain = this.#chain;
    const start = chain.word(node, START);
    const end = chain.word(node, END);
    if (start === NODE_HEADER) return;
    this.#move(node, start, end, NODE_HEADER);
    chain.setWord(node, START, NODE_HEADER);
    chain.setWord(node, END, end - start + NODE_HEADER);
  }

  /** Returns the offset of the node's first entry at or after `id`, or the node's end. */
  #lowerBound(node: number, id: StreamId): number {
    const view = this.#arena.views[node >>> CHUNK_SHIFT];
    const start = this.#chain.word(node, START);
    const base = ((node & UNIT_MASK) << BYTE_SHIFT) + start;
    let low = 0;
    let high = this.#chain.word(node, COUNT);
    // Most searches are for the first entry or for an append.
    if (high === 0 || id.compareTo(view, base) <= 0) return start;
    if (id.compareTo(view, base + (high - 1) * ENTRY_BYTES) > 0) return start + high * ENTRY_BYTES;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (id.compareTo(view, base + middle * ENTRY_BYTES) > 0) low = middle + 1;
      else high = middle;
    }
    return start + low * ENTRY_BYTES;
  }

  /** Selects the consumer's first entry at or after the current position. */
  #selectNext(consumer: number): boolean {
    const chain = this.#chain;
    let node = this.#node;
    let at = this.#at;
    while (node !== 0) {
      const view = this.#arena.views[node >>> CHUNK_SHIFT];
      const base = (node & UNIT_MASK) << BYTE_SHIFT;
      const end = chain.word(node, END);
      for (; at < end; at += ENTRY_BYTES) {
        const owner = view.getUint32(base + at + CONSUMER, true);
        if (consumer !== ANY_CONSUMER && owner !== consumer) continue;
        this.#node = node;
        this.#at = at;
        this.id.readFrom(view, base + at);
        this.deliveryCount = view.getUint32(base + at + DELIVERIES, true);
        this.consumer = owner;
        return true;
      }
      node = chain.next(node);
      if (node !== 0) at = chain.word(node, START);
      if (node !== 0 && chain.isBelow(this.#last, node)) break;
    }
    this.#node = 0;
    return false;
  }

  /** Moves node[from, to) to node[at, …). */
  #move(node: number, from: number, to: number, at: number): void {
    const base = (node & UNIT_MASK) << BYTE_SHIFT;
    this.#arena.bytes[node >>> CHUNK_SHIFT].copyWithin(base + at, base + from, base + to);
  }
}
