/**
 * Stores the entries of a stream in a linked list of blocks ("nodes") sorted by id (id-chain.ts). Most entries in a
 * node have the same fields, so the node stores the field names of its first entry, and entries with the same names
 * (flag SAME) store only their values. An entry's id is stored relative to the node's key, which is the lowest id that
 * the node may hold, unless the id is too large for that (flag WIDE). "Own words" are the words of the node header that
 * id-chain.ts leaves to this file.
 *
 *     node      [header][names][gap][entries]
 *     own words the number of entries ever added; the offset of the last entry; the offsets of every MARK_INTERVAL-th
 *               added entry (four u16, 0 if unknown); the size that the node would have in Redis
 *               (listpack-bytes.ts); the offset of the entry that a search skipped last, or 0
 *     names     [count], then for each name [length][bytes]
 *     entry     [remaining bytes][flags][id][content]
 *     id        [ms minus the key's ms][sequence number, minus the key's if the ms are equal]; WIDE: 16 bytes
 *     content   SAME: for each value [length][bytes]. Otherwise the input format: [count], then [length][bytes]
 *               for each field and value, alternating
 *
 * Everything except flags and bytes is a LEB128 integer. Removing an entry at the front leaves a gap, which is freed
 * with the node.
 */
import { ByteRange } from '#base/byte-range.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import { lebBytes, LebReader, writeLeb } from '#base/leb.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import { type Arena, ArenaFullError } from '#storage/data/arena.ts';
import { EntryContent } from './entry-content.ts';
import { halfAt, StreamId } from './id.ts';
import { COUNT, END, type IdChain, KEY_AT, NODE_HEADER, OWN, START } from './id-chain.ts';

/** `stream-node-max-entries` and `stream-node-max-bytes`. Only test commands change them. */
export const FULL_NODE = { entries: 100, bytes: 4096 };
const ADDED_COUNT = OWN;
const LAST_AT = OWN + 1;
const MARKS = OWN + 2;
const LISTPACK_BYTES = OWN + 4;
const PASSED_AT = OWN + 5;
/** The interval, in entries, between the offsets that a node records to speed up searches. */
const MARK_INTERVAL = 20;
const MAX_MARKS = 4;
const MAX_MARK_OFFSET = 0xffff;

const SAME = 1;
const WIDE = 2;
const ID_BYTES = 16;
/** An id with a part at or above this value is stored as 16 bytes (WIDE), not as LEB128 integers. */
const UNSAFE = 2 ** 53;
/** The maximum size of an entry before its content. */
const MAX_HEAD_BYTES = 8 + 1 + ID_BYTES;
/** Upper bounds for the configurable node limits. A single entry may exceed the byte limit. */
const MAX_NODE_BYTES = 64 * 1024;
const MAX_NODE_ENTRIES = 10_000;

export class StreamEntries {
  /** The current entry. Like the rest of the position, it is valid until the next change. */
  readonly id = new StreamId();
  fieldCount = 0;
  readonly field = new ByteRange();
  readonly value = new ByteRange();
  /** The entry count and byte size at which a node is full; 0 disables the limit. */
  nodeEntries = FULL_NODE.entries;
  nodeBytes = FULL_NODE.bytes;

  readonly #arena: Arena;
  readonly #chain: IdChain;
  readonly #reader = new LebReader();
  #anchor = 0;
  // The position: the entry [#at, #after) of a node.
  #node = 0;
  #at = 0;
  #after = 0;
  // The results of #readHead. A wide id is at #idAt. Otherwise #numbers holds the milliseconds and sequence number; it
  // is an array because V8 allocates a heap number for a field that is not a small integer.
  #flags = 0;
  readonly #numbers = new Float64Array(2);
  #idAt = 0;
  #view: DataView = new DataView(new ArrayBuffer(0));
  /** Chunk offsets of the next value or field, and of the next shared name. */
  #contentAt = 0;
  #nameAt = 0;
  #fieldsLeft = 0;
  /** Cached entry offsets of one node, for backward iteration. */
  #starts = new Int32Array(128);
  #startsNode = 0;
  #startsCount = 0;
  readonly #content = new EntryContent();

  constructor(arena: Arena, chain: IdChain) {
    this.#arena = arena;
    this.#chain = chain;
  }

  /** Selects the chain for subsequent reads. */
  open(anchor: number): void {
    this.#anchor = anchor;
    this.#node = 0;
    this.#startsNode = 0;
  }

  /** Moves to the first entry at or after `id`. Returns false if there is none. */
  seek(id: StreamId): boolean {
    const chain = this.#chain;
    let node = chain.find(this.#anchor, id);
    if (node === 0) return this.#clearPosition();
    let at = this.#lowerBound(node, id);
    if (at === chain.word(node, END)) {
      node = chain.next(node);
      if (node === 0) return this.#clearPosition();
      at = chain.word(node, START);
    }
    return this.#goTo(node, at);
  }

  /** Moves to the entry with this id. Returns false if there is none. */
  find(id: StreamId): boolean {
    return this.seek(id) && this.id.compare(id) === 0;
  }

  /** Moves to the last entry at or before `id`. Returns false if there is none. */
  seekBack(id: StreamId): boolean {
    const chain = this.#chain;
    const node = chain.find(this.#anchor, id);
    if (node === 0) return this.#clearPosition();
    const at = this.#lowerBound(node, id);
    if (at < chain.word(node, END) && this.#compareHere(id) === 0) return this.#goTo(node, at);
    return this.#goBefore(node, at);
  }

  next(): boolean {
    const chain = this.#chain;
    let node = this.#node;
    if (node === 0) return false;
    let at = this.#after;
    if (at === chain.word(node, END)) {
      node = chain.next(node);
      if (node === 0) return this.#clearPosition();
      at = chain.word(node, START);
    }
    return this.#goTo(node, at);
  }

  previous(): boolean {
    return this.#node !== 0 && this.#goBefore(this.#node, this.#at);
  }

  /** Moves to the next field of the current entry, starting with the first. Returns false after the last field. */
  nextField(): boolean {
    if (this.#fieldsLeft === 0) return false;
    this.#fieldsLeft--;
    if ((this.#flags & SAME) !== 0) this.#nameAt = this.#range(this.field, this.#nameAt);
    else this.#contentAt = this.#range(this.field, this.#contentAt);
    this.#contentAt = this.#range(this.value, this.#contentAt);
    return true;
  }

  /** Inserts an entry with the content bytes[start, end), in id order. Returns false if the id already exists. */
  put(anchor: number, id: StreamId, bytes: Uint8Array, start: number, end: number): boolean {
    const chain = this.#chain;
    this.open(anchor);
    this.#content.set(bytes, start);
    this.#content.measure();
    const last = chain.last(anchor);
    if (last === 0) return this.#putInNewNode(0, id, bytes, start, end);
    this.#readHead(last, chain.word(last, LAST_AT));
    if (this.#compareHere(id) < 0) {
      if (this.#isFull(last)) {
        if (!this.#putInNewNode(last, id, bytes, start, end)) return false;
        this.#close(last);
        return true;
      }
      return this.#putAt(last, chain.word(last, END), id, bytes, start, end);
    }
    const node = chain.find(anchor, id);
    if (chain.isBelow(id, node)) return this.#putInNewNode(0, id, bytes, start, end);
    const at = this.#lowerBound(node, id);
    if (at === chain.word(node, END)) {
      if (this.#isFull(node)) return this.#putInNewNode(node, id, bytes, start, end);
    } else if (this.#compareHere(id) === 0) {
      return false;
    }
    return this.#putAt(node, at, id, bytes, start, end);
  }

  /** Releases the spare capacity of the last node. */
  shrinkToFit(anchor: number): void {
    this.open(anchor);
    const last = this.#chain.last(anchor);
    if (last !== 0) this.#close(last);
  }

  /** Removes the current entry. */
  remove(): void {
    const chain = this.#chain;
    const anchor = this.#anchor;
    const node = this.#node;
    const at = this.#at;
    const size = this.#after - at;
    const count = chain.word(node, COUNT) - 1;
    if (count === 0) {
      chain.remove(anchor, node);
      this.open(anchor);
      return;
    }
    const start = chain.word(node, START);
    const end = chain.word(node, END);
    const last = chain.word(node, LAST_AT);
    if (at === last) {
      this.#unmark(node);
      this.#goBefore(node, at);
      chain.setWord(node, LAST_AT, this.#at);
      chain.setWord(node, END, at);
    } else if (at === start) {
      chain.setWord(node, START, start + size);
    } else if (at - start < end - at - size) {
      this.#unmark(node);
      this.#move(node, start, at, start + size);
      chain.setWord(node, START, start + size);
    } else {
      this.#unmark(node);
      this.#move(node, at + size, end, at);
      chain.setWord(node, LAST_AT, last - size);
      chain.setWord(node, END, end - size);
    }
    chain.setWord(node, COUNT, count);
    this.open(anchor);
  }

  /** Removes the first `count` entries, which must exist. */
  removeFirst(anchor: number, count: number): void {
    const chain = this.#chain;
    this.open(anchor);
    let left = count;
    while (left > 0) {
      const node = chain.first(anchor);
      const here = chain.word(node, COUNT);
      if (left >= here) {
        chain.remove(anchor, node);
        left -= here;
        continue;
      }
      let at = chain.word(node, START);
      for (let i = 0; i < left; i++) at = this.#readHead(node, at);
      chain.setWord(node, START, at);
      chain.setWord(node, COUNT, here - left);
      return;
    }
  }

  /**
   * Returns how many leading entries a trim removes, matching Redis; see `Streams.trim`. Trims by `minId` if it is not
   * null, and otherwise by `maxLength`.
   */
  countToTrim(
    anchor: number,
    length: number,
    maxLength: number,
    minId: StreamId | null,
    exactly: boolean,
    maxDeleted: number,
  ): number {
    const chain = this.#chain;
    let count = 0;
    for (let node = chain.first(anchor); node !== 0; node = chain.next(node)) {
      const here = chain.word(node, COUNT);
      if (minId === null && length - count <= maxLength) break;
      if (maxDeleted > 0 && count + here > maxDeleted) break;
      let goes = length - count - here >= maxLength;
      if (minId !== null) {
        this.#readHead(node, chain.word(node, LAST_AT));
        goes = this.#compareHere(minId) < 0;
      }
      if (goes) {
        count += here;
        continue;
      }
      if (!exactly) break;
      return minId === null ? length - maxLength : count + this.#countBelow(node, minId);
    }
    return count;
  }

  /** The number of entries in the node of the current entry. */
  get countInNode(): number {
    return this.#chain.word(this.#node, COUNT);
  }

  /** Estimates the size of the entries if each stored its own names and full id. Assumes a single node. */
  fullBytes(anchor: number): number {
    const chain = this.#chain;
    const node = chain.first(anchor);
    if (node === 0) return 0;
    // This counts the names and the gap, which lasts only until the node is freed.
    const shared = chain.word(node, START) - NODE_HEADER + ID_BYTES;
    const own = chain.word(node, END) - chain.word(node, START);
    return own + shared * chain.word(node, COUNT);
  }

  #countBelow(node: number, id: StreamId): number {
    const end = this.#chain.word(node, END);
    let count = 0;
    for (let at = this.#chain.word(node, START); at < end; count++) {
      at = this.#readHead(node, at);
      if (this.#compareHere(id) >= 0) break;
    }
    return count;
  }

  #clearPosition(): boolean {
    this.#node = 0;
    return false;
  }

  #goTo(node: number, at: number): boolean {
    this.#node = node;
    this.#at = at;
    this.#after = this.#readHead(node, at);
    const reader = this.#reader;
    const chunk = node >>> CHUNK_SHIFT;
    if ((this.#flags & WIDE) !== 0) this.id.readFrom(this.#arena.views[chunk], this.#idAt);
    else this.id.setFrom(this.#numbers);
    if ((this.#flags & SAME) !== 0) {
      this.#contentAt = reader.at;
      reader.at = this.#namesAt(node);
      this.fieldCount = reader.read();
      this.#nameAt = reader.at;
    } else {
      this.fieldCount = reader.read();
      this.#contentAt = reader.at;
    }
    this.#fieldsLeft = this.fieldCount;
    return true;
  }

  /** Moves to the entry before offset `before`, which may be the end of the node. */
  #goBefore(from: number, before: number): boolean {
    const chain = this.#chain;
    let node = from;
    let until = before;
    if (until === chain.word(node, START)) {
      node = chain.previous(node);
      if (node === 0) return this.#clearPosition();
      until = chain.word(node, END);
    }
    if (until === chain.word(node, END)) return this.#goTo(node, chain.word(node, LAST_AT));
    if (node !== this.#startsNode) this.#readStarts(node);
    const starts = this.#starts;
    let low = 0;
    let high = this.#startsCount;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (starts[middle] < until) low = middle + 1;
      else high = middle;
    }
    return this.#goTo(node, starts[low - 1]);
  }

  #readStarts(node: number): void {
    const count = this.#chain.word(node, COUNT);
    if (this.#starts.length < count) this.#starts = new Int32Array(count * 2);
    let at = this.#chain.word(node, START);
    for (let i = 0; i < count; i++) {
      this.#starts[i] = at;
      at = this.#readHead(node, at);
    }
    this.#startsNode = node;
    this.#startsCount = count;
  }

  /** Returns the offset of the node's first entry at or after `id`, with its head already read, or the node's end. */
  #lowerBound(node: number, id: StreamId): number {
    const end = this.#chain.word(node, END);
    let at = this.#markBefore(node, id);
    while (at < end) {
      const next = this.#readHead(node, at);
      if (this.#compareHere(id) >= 0) return at;
      this.#chain.setWord(node, PASSED_AT, at);
      at = next;
    }
    return at;
  }

  /** Returns the offset of an entry from which the search for `id` can start. */
  #markBefore(node: number, id: StreamId): number {
    let start = this.#chain.word(node, START);
    // Most reads continue where an earlier read stopped.
    const passed = this.#chain.word(node, PASSED_AT);
    if (passed > start) {
      this.#readHead(node, passed);
      if (this.#compareHere(id) <= 0) start = passed;
    }
    const view = this.#arena.views[node >>> CHUNK_SHIFT];
    const marks = ((node & UNIT_MASK) << BYTE_SHIFT) + MARKS * 4;
    for (let i = 0; i < MAX_MARKS; i++) {
      const at = view.getUint16(marks + i * 2, true);
      // The mark is unset, in the gap, or not past `start`.
      if (at <= start) continue;
      this.#readHead(node, at);
      if (this.#compareHere(id) > 0) break;
      start = at;
    }
    return start;
  }

  /** Records an appended entry's offset if `before`, the count of earlier entries, is a multiple of MARK_INTERVAL. */
  #mark(node: number, at: number, before: number): void {
    if (before % MARK_INTERVAL !== 0 || at > MAX_MARK_OFFSET) return;
    const index = before / MARK_INTERVAL - 1;
    if (index < 0 || index >= MAX_MARKS) return;
    const marks = ((node & UNIT_MASK) << BYTE_SHIFT) + MARKS * 4;
    this.#arena.views[node >>> CHUNK_SHIFT].setUint16(marks + index * 2, at, true);
  }

  /** Clears the recorded offsets after entries have moved. */
  #unmark(node: number): void {
    this.#chain.setWord(node, MARKS, 0);
    this.#chain.setWord(node, MARKS + 1, 0);
    this.#chain.setWord(node, PASSED_AT, 0);
  }

  /** Reads the size, flags and id of an entry. Returns the offset of the next entry. */
  #readHead(node: number, at: number): number {
    const reader = this.#reader;
    const chunk = node >>> CHUNK_SHIFT;
    const base = (node & UNIT_MASK) << BYTE_SHIFT;
    const bytes = this.#arena.bytes[chunk];
    reader.bytes = bytes;
    reader.at = base + at;
    const rest = reader.read();
    const next = reader.at + rest - base;
    const flags = bytes[reader.at++];
    this.#flags = flags;
    if ((flags & WIDE) !== 0) {
      this.#view = this.#arena.views[chunk];
      this.#idAt = reader.at;
      reader.at += ID_BYTES;
      return next;
    }
    const ms = reader.read();
    const sequence = reader.read();
    const view = this.#arena.views[chunk];
    const key = base + KEY_AT;
    const numbers = this.#numbers;
    numbers[0] = ms + halfAt(view, key);
    numbers[1] = ms === 0 ? sequence + halfAt(view, key + 8) : sequence;
    return next;
  }

  /** Compares the entry that #readHead read last with `id`. Returns a negative number, 0 or a positive number. */
  #compareHere(id: StreamId): number {
    if ((this.#flags & WIDE) !== 0) return -id.compareTo(this.#view, this.#idAt);
    const numbers = this.#numbers;
    const difference = numbers[0] - id.ms;
    return signOf(difference === 0 ? numbers[1] - id.sequence : difference);
  }

  /** Sets `range` to the byte string at offset `from` in the current node's chunk. Returns its end offset. */
  #range(range: ByteRange, from: number): number {
    const chunk = this.#node >>> CHUNK_SHIFT;
    const reader = this.#reader;
    const bytes = this.#arena.bytes[chunk];
    reader.bytes = bytes;
    reader.at = from;
    const length = reader.read();
    const start = reader.at;
    range.set(bytes, this.#arena.views[chunk], start, start + length);
    return start + length;
  }

  /** Inserts an entry into a new node after `left`. */
  #putInNewNode(
    left: number,
    id: StreamId,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const chain = this.#chain;
    const content = this.#content;
    const { namesBytes } = content;
    const first = NODE_HEADER + namesBytes;
    const entryBytes = MAX_HEAD_BYTES + end - start - namesBytes + 1;
    // Use the size of the previous node, which was full.
    const like = left === 0 ? 0 : Math.min(chain.word(left, END), MAX_NODE_BYTES);
    const node = chain.make(this.#anchor, left, id, Math.max(like, first + entryBytes));
    content.writeNames(this.#arena.views[node >>> CHUNK_SHIFT], this.#namesAt(node));
    chain.setWord(node, START, first);
    chain.setWord(node, END, first);
    chain.setWord(node, ADDED_COUNT, 0);
    chain.setWord(node, LISTPACK_BYTES, content.listpackHeadBytes);
    this.#unmark(node);
    return this.#putAt(node, first, id, bytes, start, end);
  }

  /** Inserts an entry into a node at offset `at`, which may be the end. */
  #putAt(
    into: number,
    at: number,
    id: StreamId,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const chain = this.#chain;
    let node = into;
    const content = this.#content;
    const names = this.#arena.views[node >>> CHUNK_SHIFT];
    const isSame = content.hasNames(names, this.#namesAt(node));
    const contentBytes = isSame ? content.valueBytes : end - start;
    const key = ((node & UNIT_MASK) << BYTE_SHIFT) + KEY_AT;
    const view = this.#arena.views[node >>> CHUNK_SHIFT];
    const isWide = id.ms >= UNSAFE || id.sequence >= UNSAFE;
    const msAbove = id.ms - halfAt(view, key);
    const sequenceAbove = id.sequence - halfAt(view, key + 8);
    const ms = isWide ? 0 : msAbove;
    const sequence = isWide || ms > 0 ? id.sequence : sequenceAbove;
    const idBytes = isWide ? ID_BYTES : lebBytes(ms) + lebBytes(sequence);
    const rest = 1 + idBytes + contentBytes;
    const size = lebBytes(rest) + rest;
    const nodeEnd = chain.word(node, END);
    if (nodeEnd + size > chain.capacity(node)) node = this.#widen(node, nodeEnd + size);
    if (at === nodeEnd) {
      chain.setWord(node, LAST_AT, at);
      this.#mark(node, at, chain.word(node, ADDED_COUNT));
    } else {
      this.#unmark(node);
      this.#move(node, at, nodeEnd, at + size);
      chain.setWord(node, LAST_AT, chain.word(node, LAST_AT) + size);
    }
    chain.setWord(node, END, nodeEnd + size);
    const count = chain.word(node, COUNT) + 1;
    const ever = chain.word(node, ADDED_COUNT);
    chain.setWord(node, COUNT, count);
    if (at === nodeEnd || count > ever) {
      chain.setWord(node, ADDED_COUNT, ever + 1);
      const listed = content.listpackBytes(isSame, msAbove, sequenceAbove);
      chain.setWord(node, LISTPACK_BYTES, chain.word(node, LISTPACK_BYTES) + listed);
    }
    const to = this.#arena.bytes[node >>> CHUNK_SHIFT];
    const toView = this.#arena.views[node >>> CHUNK_SHIFT];
    let writeAt = writeLeb(to, ((node & UNIT_MASK) << BYTE_SHIFT) + at, rest);
    to[writeAt++] = (isSame ? SAME : 0) | (isWide ? WIDE : 0);
    if (isWide) {
      id.writeTo(toView, writeAt);
      writeAt += ID_BYTES;
    } else {
      writeAt = writeLeb(to, writeLeb(to, writeAt, ms), sequence);
    }
    if (isSame) content.writeValues(toView, writeAt);
    else copyBytes(toView, writeAt, viewOf(bytes), start, end - start);
    this.open(this.#anchor);
    return true;
  }

  /** Moves a node to a larger block with spare capacity. */
  #widen(node: number, need: number): number {
    const full = this.nodeBytes > 0 ? Math.min(this.nodeBytes, MAX_NODE_BYTES) : MAX_NODE_BYTES;
    const spare = Math.min(need >> 1, Math.max(0, full + NODE_HEADER - need));
    return this.#chain.move(this.#anchor, node, need + spare);
  }

  /** Whether the node is too full for the entry being added. */
  #isFull(node: number): boolean {
    const { nodeEntries, nodeBytes } = this;
    const chain = this.#chain;
    const most = nodeEntries > 0 ? Math.min(nodeEntries, MAX_NODE_ENTRIES) : MAX_NODE_ENTRIES;
    if (chain.word(node, ADDED_COUNT) >= most) return true;
    const maxBytes = nodeBytes > 0 ? Math.min(nodeBytes, MAX_NODE_BYTES) : MAX_NODE_BYTES;
    return chain.word(node, LISTPACK_BYTES) + this.#content.rawBytes >= maxBytes;
  }

  /** Releases the spare capacity of a node. */
  #close(node: number): void {
    const used = this.#chain.word(node, END);
    if (this.#arena.fits(node, used)) return;
    try {
      this.#chain.move(this.#anchor, node, used);
    } catch (error) {
      if (!(error instanceof ArenaFullError)) throw error;
    }
  }

  /** Returns the chunk offset of the node's field names. */
  #namesAt(node: number): number {
    return ((node & UNIT_MASK) << BYTE_SHIFT) + NODE_HEADER;
  }

  /** Moves node[from, to) to node[at, …). */
  #move(node: number, from: number, to: number, at: number): void {
    const base = (node & UNIT_MASK) << BYTE_SHIFT;
    this.#arena.bytes[node >>> CHUNK_SHIFT].copyWithin(base + at, base + from, base + to);
  }
}

/** Returns the sign as a small integer, which needs no heap allocation. */
function signOf(difference: number): number {
  return difference > 0 ? 1 : difference < 0 ? -1 : 0;
}
