/** Maps keys to small, reused document numbers, and queues the documents whose keys have changed. */
import { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { ROOT_BYTES, Table } from '#storage/data/table.ts';
import { clientNameStart } from '#storage/keyspace/databases.ts';
import { INDEX_BYTES } from '#storage/keyspace/memory/memory-use.ts';
import { setWordAt, WORD_BYTES, wordAt } from './blocks.ts';

export const NO_DOC = -1;

export const DOC_FLAG = {
  /** Queries can find the document. */
  indexed: 1,
  /** The key has changed since it was read. */
  dirty: 2,
  /** The key was removed since it was read. */
  removed: 4,
  queued: 8,
} as const;

// The words of a table entry's prefix.
const DOC = 0;
const HASH = 1;
// The words of a row. NEXT links the queue and the free list. The serial number is split into two words.
const ENTRY = 0;
const FLAGS = 1;
const SLOT = 2;
const TERMS = 3;
const NEXT = 4;
const SERIAL_LOW = 5;
const SERIAL_HIGH = 6;
const ROW_WORDS = 7;
/** The bits of FLAGS above the flags hold the size of a dirty document, in units of 2 ** SIZE_SHIFT bytes. */
const FLAG_BITS = 4;
const SIZE_SHIFT = 6;
const SERIAL_BASE = 2 ** 30;
const PAGE_SHIFT = 10;
const PAGE_MASK = (1 << PAGE_SHIFT) - 1;

export class DocumentTable {
  /** All document numbers are below this one. */
  end = 0;
  /** The number of documents that were ever added, and so the next serial number. */
  added = 0;
  /** The numbers of documents that ever entered and left the queue. */
  enqueued = 0;
  dequeued = 0;
  /** The size of the documents that wait to be indexed. */
  pendingBytes = 0;
  readonly #arena: Arena;
  readonly #table: Table;
  readonly #root: number;
  readonly #pages: Int32Array[] = [];
  readonly #key = new ByteRange();
  readonly #flagCounts = new Int32Array(DOC_FLAG.queued + 1);
  #firstFree = NO_DOC;
  #queueHead = NO_DOC;
  #queueTail = NO_DOC;

  /** @param hashSeed that of the keyspace, so that a key is hashed only once. */
  constructor(arena: Arena, hashSeed: readonly [number, number]) {
    this.#arena = arena;
    this.#table = new Table(arena, 8, hashSeed);
    this.#root = arena.alloc(ROOT_BYTES);
    this.#table.initialize(this.#root);
  }

  /** The memory in use outside the arena. */
  get rowBytes(): number {
    return this.#table.size(this.#root) * ROW_WORDS * WORD_BYTES;
  }

  /** Returns the memory of a document's name and row. */
  bytesOf(doc: number): number {
    return this.#arena.capacity(this.#get(doc, ENTRY)) + INDEX_BYTES + ROW_WORDS * WORD_BYTES;
  }

  find(
    bytes: Uint8Array,
    start: number,
    end: number,
    hash = this.#table.hashOf(bytes, start, end),
  ): number {
    const entry = this.#table.find(this.#root, bytes, start, end, hash);
    return entry === 0 ? NO_DOC : wordAt(this.#arena, entry, DOC);
  }

  add({ bytes, start, end }: ByteRange, hash: number): number {
    const entry = this.#table.createEntry(bytes, start, end, 0);
    this.#table.insertOrFree(this.#root, hash, entry);
    const doc = this.#allocateRow();
    setWordAt(this.#arena, entry, DOC, doc);
    setWordAt(this.#arena, entry, HASH, hash);
    this.#set(doc, ENTRY, entry);
    this.#set(doc, SLOT, slotOfKey(bytes, clientNameStart(bytes, start, end), end));
    this.#set(doc, SERIAL_LOW, this.added % SERIAL_BASE);
    this.#set(doc, SERIAL_HIGH, Math.floor(this.added / SERIAL_BASE));
    this.added++;
    return doc;
  }

  /** Frees a document that has no flags and no terms. */
  remove(doc: number): void {
    const entry = this.#get(doc, ENTRY);
    this.#table.remove(this.#root, this.hashOf(doc), entry);
    this.#arena.free(entry);
    this.#set(doc, ENTRY, 0);
    this.#set(doc, NEXT, this.#firstFree);
    this.#firstFree = doc;
  }

  exists(doc: number): boolean {
    return this.#get(doc, ENTRY) !== 0;
  }

  /** Returns the stored name, in a range that the next call overwrites. */
  keyOf(doc: number): ByteRange {
    const entry = this.#get(doc, ENTRY);
    const chunk = entry >>> CHUNK_SHIFT;
    const start = ((entry & UNIT_MASK) << BYTE_SHIFT) + this.#table.keyOffset;
    this.#key.set(
      this.#arena.bytes[chunk],
      this.#arena.views[chunk],
      start,
      start + this.#table.keyLength(entry),
    );
    return this.#key;
  }

  /** Returns the name that clients use. */
  nameOf(doc: number): string {
    const { bytes, start, end } = this.keyOf(doc);
    return latin1(bytes, clientNameStart(bytes, start, end), end);
  }

  hashOf(doc: number): number {
    return wordAt(this.#arena, this.#get(doc, ENTRY), HASH);
  }

  slotOf(doc: number): number {
    return this.#get(doc, SLOT);
  }

  serialOf(doc: number): number {
    return this.#get(doc, SERIAL_HIGH) * SERIAL_BASE + this.#get(doc, SERIAL_LOW);
  }

  /** Returns the document's block in the forward index (term-index.ts), or 0. */
  termsOf(doc: number): number {
    return this.#get(doc, TERMS);
  }

  setTermsOf(doc: number, block: number): void {
    this.#set(doc, TERMS, block);
  }

  has(doc: number, flag: number): boolean {
    return (this.#get(doc, FLAGS) & flag) !== 0;
  }

  setFlag(doc: number, flag: number, isSet: boolean): void {
    if (this.has(doc, flag) === isSet) return;
    this.#set(doc, FLAGS, this.#get(doc, FLAGS) ^ flag);
    this.#flagCounts[flag] += isSet ? 1 : -1;
  }

  setPendingBytes(doc: number, bytes: number): void {
    const word = this.#get(doc, FLAGS);
    const units = bytes >>> SIZE_SHIFT;
    this.pendingBytes += (units - (word >>> FLAG_BITS)) * (1 << SIZE_SHIFT);
    this.#set(doc, FLAGS, (word & ((1 << FLAG_BITS) - 1)) | (units << FLAG_BITS));
  }

  countWith(flag: number): number {
    return this.#flagCounts[flag];
  }

  /** Marks a document as dirty and ensures that it is in the queue. */
  markDirty(doc: number): void {
    this.setFlag(doc, DOC_FLAG.dirty, true);
    if (this.has(doc, DOC_FLAG.queued)) return;
    this.setFlag(doc, DOC_FLAG.queued, true);
    if (this.enqueued === this.dequeued) this.#queueHead = doc;
    else this.#set(this.#queueTail, NEXT, doc);
    this.#queueTail = doc;
    this.enqueued++;
  }

  /** Takes the oldest document from the queue, which must not be empty. */
  dequeue(): number {
    const doc = this.#queueHead;
    this.#queueHead = this.#get(doc, NEXT);
    this.setFlag(doc, DOC_FLAG.queued, false);
    this.dequeued++;
    return doc;
  }

  #allocateRow(): number {
    const doc = this.#firstFree;
    if (doc !== NO_DOC) {
      this.#firstFree = this.#get(doc, NEXT);
      return doc;
    }
    if ((this.end & PAGE_MASK) === 0) this.#pages.push(new Int32Array(ROW_WORDS << PAGE_SHIFT));
    return this.end++;
  }

  #get(doc: number, word: number): number {
    return this.#pages[doc >>> PAGE_SHIFT][(doc & PAGE_MASK) * ROW_WORDS + word];
  }

  #set(doc: number, word: number, value: number): void {
    this.#pages[doc >>> PAGE_SHIFT][(doc & PAGE_MASK) * ROW_WORDS + word] = value;
  }
}
