/**
 * Obtains the arena's memory from the operating system in buffers ("chunks"). A 16 MiB chunk is divided into slabs of
 * one of three sizes. A slab is a region from which arena.ts allocates blocks of one size class. A block that is too
 * large for any slab gets its own chunk.
 *
 * Only the start of a block needs an address, so a chunk may be longer than the 16 MiB that addresses reach. A slab of
 * blocks above 4 MiB is such a chunk: its last block starts below 16 MiB and ends below 32 MiB.
 *
 * The array `slabs` has an eight-word descriptor for every 64 KiB page. The descriptor of a slab's first page describes
 * the slab. Those of its other pages only repeat the size class, so finding a block's class takes one lookup by
 * address.
 *
 * Invariants: chunk 0 is never used, so address 0 and page 0 are never allocated. A chunk with no slab in use is
 * released, except for one spare that prevents thrashing. A chunk's `bytes`, `words`, `floats` and `views` share the
 * same memory.
 *
 * Returning 16 MiB to the operating system takes a millisecond, and hundreds of chunks can become empty at once.
 * Released slab chunks are therefore queued, and each call of `releaseToSystem` returns one. A chunk of another size,
 * or with a single block, is returned immediately.
 */
import { invariant } from '#base/invariant.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, MAX_CHUNKS } from './address.ts';
import { ChunkSupply } from './chunk-supply.ts';

export const CHUNK_BYTES = 1 << 24;

/** address >>> PAGE_SHIFT is the number of the page. */
export const PAGE_SHIFT = 16 - BYTE_SHIFT;
const PAGES_PER_CHUNK = 256;
/** The size of a small first chunk. The kernel backs a buffer of 2 MiB or more with huge pages. */
const SMALL_CHUNK_BYTES = 30 << 16;

/** Kinds of slabs: 64 KiB, 1 MiB, 16 MiB. */
export const SLAB_BYTES: readonly number[] = [1 << 16, 1 << 20, 1 << 24];
/** Log2 of the number of pages in a slab, by slab kind. */
const SLAB_PAGES_SHIFT: readonly number[] = [0, 4, 8];

/** Words of a page's descriptor: `slabs[(page << 3) + …]`. */
export const CLASS = 0;
export const USED_BLOCKS = 1;
/** The first free block, 0 for none. */
export const FREE_BLOCK = 2;
/** The first block that was never allocated, if there is one. */
export const FRESH_BLOCK = 3;
/** Links of a list of slabs. */
export const NEXT_SLAB = 4;
export const PREVIOUS_SLAB = 5;
/** The bytes at the start of the slab that were ever used, also by an earlier slab. The kernel backs only those. */
export const TOUCHED = 6;

/** Chunk states other than holding slabs of one kind. */
const NOT_HELD = -1;
const ONE_BLOCK = 3;
const SPARE = 4;

/** Thrown when the arena's address space or the system's memory is exhausted. */
export class ArenaFullError extends Error {
  readonly code = 'ARENA_FULL';
}

const NO_BUFFER = new ArrayBuffer(0);
const NO_BYTES = new Uint8Array(NO_BUFFER);
const NO_WORDS = new Int32Array(NO_BUFFER);
const NO_FLOATS = new Float64Array(NO_BUFFER);
const NO_VIEW = new DataView(NO_BUFFER);

export class ArenaChunks {
  readonly bytes: Uint8Array<ArrayBuffer>[] = [];
  readonly words: Int32Array[] = [];
  readonly floats: Float64Array[] = [];
  readonly views: DataView[] = [];
  reservedBytes = 0;
  /** The count of unused chunk numbers. */
  chunksLeft: number;
  /** The page descriptors. A larger array replaces this one as chunks are added. */
  slabs = new Int32Array(0);

  readonly #firstChunk: number;
  readonly #endChunk: number;
  readonly #startsSmall: boolean;
  readonly #use = new Int8Array(MAX_CHUNKS).fill(NOT_HELD);
  readonly #usedSlabs = new Int32Array(MAX_CHUNKS);
  /** For each chunk, the first page of its first free slab. That page's descriptor links to the next free slab. */
  readonly #freeSlab = new Int32Array(MAX_CHUNKS);
  /** For each slab kind, the chunk that supplies new slabs, or 0. */
  readonly #source = new Int32Array(SLAB_BYTES.length);
  /** For each slab kind, the number of free slabs in all chunks. */
  readonly #freeSlabs = new Int32Array(SLAB_BYTES.length);
  /** For each chunk, the sum of {@link TOUCHED} over its slabs. Entry 0 is the total. */
  readonly #touchedBytes = new Float64Array(MAX_CHUNKS);
  #spare = 0;
  /** Buffers of released chunks, which will be reused or returned to the operating system. */
  readonly #released: ArrayBuffer[] = [];
  readonly #supply = new ChunkSupply(CHUNK_BYTES);

  constructor(firstChunk: number, endChunk: number, startsSmall: boolean) {
    invariant(firstChunk >= 1 && endChunk <= MAX_CHUNKS, 'chunk numbers must fit in an address');
    this.#firstChunk = firstChunk;
    this.#endChunk = endChunk;
    this.#startsSmall = startsSmall;
    this.chunksLeft = endChunk - firstChunk;
  }

  /** The part of {@link reservedBytes} that was ever used. */
  get residentBytes(): number {
    return this.#touchedBytes[0];
  }

  /** Records that the slab is used from its start up to the address `end`. */
  touch(page: number, end: number): void {
    const at = (page << 3) + TOUCHED;
    const moreBytes = ((end - (page << PAGE_SHIFT)) << BYTE_SHIFT) - this.slabs[at];
    if (moreBytes <= 0) return;
    this.slabs[at] += moreBytes;
    this.#addTouched(page >>> (CHUNK_SHIFT - PAGE_SHIFT), moreBytes);
  }

  #addTouched(chunk: number, bytes: number): void {
    this.#touchedBytes[chunk] += bytes;
    this.#touchedBytes[0] += bytes;
  }

  /** The first page of the slab of `kind` that `page` belongs to. */
  firstPage(page: number, kind: number): number {
    return (page >>> SLAB_PAGES_SHIFT[kind]) << SLAB_PAGES_SHIFT[kind];
  }

  /**
   * Allocates a slab of `kind` for a size class and returns its first page. Throws {@link ArenaFullError}.
   * @param chunkBytes the length of a new chunk. It exceeds 16 MiB only for a slab that is a whole chunk.
   */
  allocSlab(kind: number, sizeClass: number, chunkBytes: number): number {
    let chunk = this.#sourceOf(kind);
    if (chunk === 0) {
      chunk = this.#divideChunk(kind, chunkBytes);
      this.#source[kind] = chunk;
    }
    this.#freeSlabs[kind]--;
    const { slabs } = this;
    const page = this.#freeSlab[chunk];
    const at = page << 3;
    this.#freeSlab[chunk] = slabs[at + NEXT_SLAB];
    this.#usedSlabs[chunk]++;
    this.#setClass(page, kind, sizeClass);
    slabs[at + USED_BLOCKS] = 0;
    slabs[at + FREE_BLOCK] = 0;
    slabs[at + FRESH_BLOCK] = page << PAGE_SHIFT;
    if (kind === 0) this.touch(page, (page + 1) << PAGE_SHIFT);
    return page;
  }

  releaseSpare(): void {
    if (this.#spare !== 0) this.#release(this.#spare);
    this.#spare = 0;
  }

  /** Returns all unused chunks to the operating system, so that the next chunk has no resident pages. */
  dropUnused(): void {
    this.releaseSpare();
    for (const buffer of this.#released.splice(0)) buffer.transfer(0);
  }

  /** Frees a slab that has no blocks in use. */
  freeSlab(page: number, kind: number): void {
    const chunk = page >>> (CHUNK_SHIFT - PAGE_SHIFT);
    this.#setClass(page, kind, 0);
    this.slabs[(page << 3) + NEXT_SLAB] = this.#freeSlab[chunk];
    this.#freeSlab[chunk] = page;
    this.#usedSlabs[chunk]--;
    this.#freeSlabs[kind]++;
    if (this.#usedSlabs[chunk] > 0) return;
    this.#freeSlabs[kind] -= this.#slabsIn(chunk, kind);
    if (this.#source[kind] === chunk) this.#source[kind] = 0;
    if (this.#spare === 0 && this.#isReusable(chunk)) {
      this.#spare = chunk;
      this.#use[chunk] = SPARE;
    } else {
      this.#release(chunk);
    }
  }

  /** Whether the slab is in a chunk that is at most `eighths` full, and the next slab would come from another chunk. */
  isSparse(page: number, kind: number, eighths: number): boolean {
    const chunk = page >>> (CHUNK_SHIFT - PAGE_SHIFT);
    if (this.#usedSlabs[chunk] * 8 > this.#slabsIn(chunk, kind) * eighths) return false;
    const source = this.#sourceOf(kind);
    return source !== 0 && source !== chunk;
  }

  /** Allocates a block in its own chunk, records its size class and returns its address. */
  allocBlock(byteLength: number, sizeClass: number): number {
    const chunk = this.#allocChunk((byteLength + 7) & ~7);
    this.#use[chunk] = ONE_BLOCK;
    this.#addTouched(chunk, this.bytes[chunk].length);
    const page = chunk << (CHUNK_SHIFT - PAGE_SHIFT);
    this.slabs[(page << 3) + CLASS] = sizeClass;
    return chunk << CHUNK_SHIFT;
  }

  freeBlock(chunk: number): void {
    this.slabs[(chunk << (CHUNK_SHIFT - PAGE_SHIFT)) << 3] = 0;
    this.#release(chunk);
  }

  /** Returns one released chunk to the operating system. Returns true if more remain. */
  releaseToSystem(): boolean {
    this.#supply.tick();
    if (this.#hasSurplus) this.#released.pop()?.transfer(0);
    return this.#hasSurplus;
  }

  /**
   * An empty keyspace keeps a buffer for each kind of slab. The next keys need them again, and each new buffer would
   * cause a full garbage collection.
   */
  get #hasSurplus(): boolean {
    const { length } = this.#released;
    const keptCount = this.#startsSmall ? 0 : SLAB_BYTES.length;
    return length > 0 && length + this.reservedBytes / CHUNK_BYTES > keptCount;
  }

  /** Releases everything. */
  clear(): void {
    for (let chunk = this.#firstChunk; chunk < this.bytes.length; chunk++) {
      if (this.#use[chunk] !== NOT_HELD) this.#release(chunk);
    }
    this.#supply.reset();
    this.#spare = 0;
    this.#source.fill(0);
    this.#freeSlabs.fill(0);
    this.#usedSlabs.fill(0);
    this.#freeSlab.fill(0);
    this.slabs = new Int32Array(0);
  }

  /** False for a small first chunk, a longer chunk of large blocks, and the chunk of a single block. */
  #isReusable(chunk: number): boolean {
    return this.#use[chunk] !== ONE_BLOCK && this.bytes[chunk].length === CHUNK_BYTES;
  }

  #slabsIn(chunk: number, kind: number): number {
    return this.bytes[chunk].length >> (16 + SLAB_PAGES_SHIFT[kind]);
  }

  #setClass(page: number, kind: number, sizeClass: number): void {
    const { slabs } = this;
    const end = page + (1 << SLAB_PAGES_SHIFT[kind]);
    for (let at = page; at < end; at++) slabs[(at << 3) + CLASS] = sizeClass;
  }

  /** Returns the chunk that supplies the next slab, or 0 if a new chunk is needed. */
  #sourceOf(kind: number): number {
    if (this.#freeSlabs[kind] === 0) return 0;
    const source = this.#source[kind];
    if (source !== 0 && this.#freeSlab[source] !== 0) return source;
    this.#source[kind] = this.#fullestChunk(kind);
    return this.#source[kind];
  }

  /** Slabs come from the fullest chunk, so that the other chunks can become empty. */
  #fullestChunk(kind: number): number {
    let found = 0;
    for (let chunk = this.#firstChunk; chunk < this.bytes.length; chunk++) {
      if (this.#use[chunk] !== kind || this.#freeSlab[chunk] === 0) continue;
      if (found === 0 || this.#usedSlabs[chunk] > this.#usedSlabs[found]) found = chunk;
    }
    return found;
  }

  /** Divides a new or spare chunk into free slabs of `kind` and returns its number. */
  #divideChunk(kind: number, chunkBytes: number): number {
    const mayReuse = chunkBytes === CHUNK_BYTES;
    let chunk = mayReuse ? this.#spare : 0;
    // A buffer that was used before counts as resident.
    const isReused = mayReuse && (chunk !== 0 || this.#released.length > 0);
    const isSmall = this.#startsSmall && kind === 0 && !isReused && !this.#use.includes(0);
    if (chunk === 0) chunk = this.#allocChunk(isSmall ? SMALL_CHUNK_BYTES : chunkBytes);
    else this.#spare = 0;
    this.#use[chunk] = kind;
    this.#usedSlabs[chunk] = 0;
    if (isReused) this.#addTouched(chunk, CHUNK_BYTES - this.#touchedBytes[chunk]);
    const count = this.#slabsIn(chunk, kind);
    this.#freeSlabs[kind] += count;
    const { slabs } = this;
    const step = 1 << SLAB_PAGES_SHIFT[kind];
    const first = chunk << (CHUNK_SHIFT - PAGE_SHIFT);
    let next = 0;
    for (let page = first + (count - 1) * step; page >= first; page -= step) {
      slabs[(page << 3) + NEXT_SLAB] = next;
      slabs[(page << 3) + TOUCHED] = isReused ? SLAB_BYTES[kind] : 0;
      next = page;
    }
    this.#freeSlab[chunk] = next;
    return chunk;
  }

  /** Allocates a chunk's buffer and assigns it the lowest unused chunk number. */
  #allocChunk(byteLength: number): number {
    const chunk = this.#use.indexOf(NOT_HELD, this.#firstChunk);
    if (chunk === -1 || chunk >= this.#endChunk) {
      throw new ArenaFullError(`all ${this.#endChunk - this.#firstChunk} chunks are in use`);
    }
    const pages = (chunk + 1) * PAGES_PER_CHUNK;
    let buffer: ArrayBuffer;
    try {
      if (this.slabs.length < pages << 3) {
        const slabs = new Int32Array(Math.min(pages * 2, MAX_CHUNKS * PAGES_PER_CHUNK) << 3);
        slabs.set(this.slabs);
        this.slabs = slabs;
      }
      if (byteLength === CHUNK_BYTES) buffer = this.#released.pop() ?? this.#supply.take();
      else buffer = new ArrayBuffer(byteLength);
    } catch (error) {
      throw new ArenaFullError(`could not allocate ${byteLength} bytes from the operating system`, {
        cause: error,
      });
    }
    while (this.bytes.length <= chunk) this.#addChunkSlot();
    this.bytes[chunk] = new Uint8Array(buffer);
    this.words[chunk] = new Int32Array(buffer);
    this.floats[chunk] = new Float64Array(buffer);
    this.views[chunk] = new DataView(buffer);
    this.reservedBytes += byteLength;
    this.chunksLeft--;
    return chunk;
  }

  #addChunkSlot(): void {
    this.bytes.push(NO_BYTES);
    this.words.push(NO_WORDS);
    this.floats.push(NO_FLOATS);
    this.views.push(NO_VIEW);
  }

  /** Releases a chunk. A buffer that is not reusable is freed at once, without waiting for garbage collection. */
  #release(chunk: number): void {
    const { buffer } = this.bytes[chunk];
    this.reservedBytes -= buffer.byteLength;
    this.#addTouched(chunk, -this.#touchedBytes[chunk]);
    if (this.#isReusable(chunk)) this.#released.push(buffer);
    else buffer.transfer(0);
    this.bytes[chunk] = NO_BYTES;
    this.words[chunk] = NO_WORDS;
    this.floats[chunk] = NO_FLOATS;
    this.views[chunk] = NO_VIEW;
    this.#use[chunk] = NOT_HELD;
    this.#freeSlab[chunk] = 0;
    this.chunksLeft++;
  }
}
