/**
 * Prefetches the index entries and records of several keys into the CPU cache, such as the keys of the next commands in
 * a pipeline. Finding a key is a chain of dependent reads, nearly all of them cache misses. Reading many keys side by
 * side lets the CPU overlap these misses.
 *
 * Prefetching affects no data and no result. Without it, commands are only slower and compute slot and hash themselves.
 *
 * Invariant: the bytes of prefetched keys do not change until {@link Prefetcher.forget}.
 */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import type { Table } from '#storage/data/table.ts';
import { tableOf } from './databases.ts';
import { HEADER_BYTES, TYPE_MASK, TYPE_STRING } from './record.ts';
import type { SlotIndex } from './slot-index.ts';

/** Maximum keys per prefetch: about the number of memory reads that a CPU can have in flight. */
export const MAX_PREFETCH_KEYS = 16;
/**
 * Hashing a longer argument costs more than prefetching saves, and it may not be a key at all (a script's text, for
 * example).
 */
const LONGEST_KEY = 256;
/** The size of a cache line in words, and the number of lines that are read of a collection. */
const LINE_WORDS = 16;
const COLLECTION_LINES = 3;
/** Cache lines that are read of a string. After these, the CPU's own prefetcher detects the sequential access. */
const STRING_LINES = 4;
const NONE: Uint8Array = new Uint8Array(0);

export class Prefetcher {
  /** Accumulates the values that were read, so that the compiler cannot eliminate the reads. */
  seen = 0;
  readonly #arena: Arena;
  readonly #table: Table;
  /** The buffer that contains the keys. Keys are added in the order of their offsets. */
  #bytes = NONE;
  readonly #starts = new Int32Array(MAX_PREFETCH_KEYS);
  readonly #ends = new Int32Array(MAX_PREFETCH_KEYS);
  readonly #slots = new Int32Array(MAX_PREFETCH_KEYS);
  readonly #hashes = new Int32Array(MAX_PREFETCH_KEYS);
  /** The next address to read for each key: first the root of its slot's table, finally its record; 0 for none. */
  readonly #addresses = new Int32Array(MAX_PREFETCH_KEYS);
  #count = 0;
  /** The first key that lookups have not moved past. */
  #next = 0;

  constructor(arena: Arena, table: Table) {
    this.#arena = arena;
    this.#table = table;
  }

  /** Starts a prefetch of keys that are in `bytes`. */
  begin(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#count = 0;
    this.#next = 0;
  }

  /** Adds a key that will be looked up soon. */
  add(index: SlotIndex, start: number, end: number): void {
    const i = this.#count;
    if (i === MAX_PREFETCH_KEYS || end - start > LONGEST_KEY) return;
    const bytes = this.#bytes;
    const slot = tableOf(bytes, start, end);
    this.#starts[i] = start;
    this.#ends[i] = end;
    this.#slots[i] = slot;
    this.#hashes[i] = this.#table.hashOf(bytes, start, end);
    this.#addresses[i] = index.rootOf(slot);
    this.#count = i + 1;
  }

  /** Reads the memory that the lookups of the added keys will need. */
  read(): void {
    let seen = this.#table.prefetch(this.#addresses, this.#hashes, this.#count);
    seen ^= this.#arena.touch(this.#addresses, this.#count);
    for (let i = 0; i < this.#count; i++) seen ^= this.#readRecord(this.#addresses[i]);
    this.seen = seen;
  }

  /** Ends the prefetch. The keys' bytes may change afterward. */
  forget(): void {
    this.begin(NONE);
  }

  slotOf(bytes: Uint8Array, start: number, end: number): number {
    const i = this.#find(bytes, start, end);
    return i === -1 ? tableOf(bytes, start, end) : this.#slots[i];
  }

  hashOf(bytes: Uint8Array, start: number, end: number): number {
    const i = this.#find(bytes, start, end);
    return i === -1 ? this.#table.hashOf(bytes, start, end) : this.#hashes[i];
  }

  /** Returns the key's position in the prefetch, or -1 if it was not prefetched or lookups have moved past it. */
  #find(bytes: Uint8Array, start: number, end: number): number {
    if (bytes !== this.#bytes) return -1;
    let i = this.#next;
    while (i < this.#count && this.#starts[i] < start) i++;
    this.#next = i;
    return i < this.#count && this.#starts[i] === start && this.#ends[i] === end ? i : -1;
  }

  /** Reads the beginning of a record and the end of its value. */
  #readRecord(record: number): number {
    if (record === 0) return 0;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const words = this.#arena.words[chunk];
    const valueAt = (at << 2) + HEADER_BYTES + words[at + 2];
    if ((words[at] & TYPE_MASK) > TYPE_STRING) {
      return this.#readCollection(this.#arena.views[chunk].getInt32(valueAt, true));
    }
    const last = (valueAt + words[at + 3] - 1) >> 2;
    const end = Math.min(last, at + STRING_LINES * LINE_WORDS);
    let seen = words[last];
    for (let i = at + LINE_WORDS; i < end; i += LINE_WORDS) seen ^= words[i];
    return seen;
  }

  /** Reads the start of a collection, which is all of a small one. */
  #readCollection(root: number): number {
    const words = this.#arena.words[root >>> CHUNK_SHIFT];
    const at = (root & UNIT_MASK) << WORD_SHIFT;
    const end = Math.min(at + COLLECTION_LINES * LINE_WORDS, words.length);
    let seen = 0;
    for (let i = at; i < end; i += LINE_WORDS) seen ^= words[i];
    return seen;
  }
}
