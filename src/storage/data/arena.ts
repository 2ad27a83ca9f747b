/**
 * The arena: an allocator for all keys and values, outside the V8 heap. Collecting a heap of millions of small objects
 * stalls the process for hundreds of milliseconds. With the arena, V8 sees only a few large buffers ("chunks", see
 * arena-chunks.ts). address.ts has the layout of an address.
 *
 * An allocation ("block") is rounded up to a size class: steps of one address unit up to 256 bytes, then eighths of a
 * power of two up to 4 MiB. A slab is a region of a chunk that holds blocks of one class. Each slab has its own free
 * list, so an empty slab can be reused for any class.
 *
 * A block above 4 MiB gets a chunk of its own, which wastes no memory but uses up 16 MiB of addresses. An arena that
 * could run out of addresses in this way also has *large classes*, in 32nds of a power of two up to 16 MiB. Two to four
 * of their blocks share a chunk, so that every full chunk holds at least 16 MiB.
 *
 * Invariants: `#open[c]` is the first in a list of slabs of class c, and blocks are allocated from that first slab. A
 * slab is in the list if and only if it has a free block. A slab is released when its last block is freed.
 */
import { invariant } from '#base/invariant.ts';
import {
  BYTE_SHIFT,
  CHUNK_SHIFT,
  MAX_CHUNKS,
  UNIT_BYTES,
  UNIT_MASK,
  WORD_SHIFT,
} from './address.ts';
import {
  ArenaChunks,
  ArenaFullError,
  CHUNK_BYTES,
  CLASS,
  FREE_BLOCK,
  FRESH_BLOCK,
  NEXT_SLAB,
  PAGE_SHIFT,
  PREVIOUS_SLAB,
  SLAB_BYTES,
  TOUCHED,
  USED_BLOCKS,
} from './arena-chunks.ts';

export { ArenaFullError } from './arena-chunks.ts';

/** A larger block has a large class or its own buffer. */
export const LARGEST_ORDINARY_BYTES = 1 << 22;
const FIRST_LARGE_CLASS = 145;
const LARGEST_CLASS = FIRST_LARGE_CLASS + 63;
/** With a limit up to this, blocks with their own buffers cannot use up the addresses. */
const MAX_WITHOUT_LARGE_CLASSES_BYTES = 6 * 2 ** 30;
/** The size class of blocks that have their own buffer. */
const OWN_BUFFER = LARGEST_CLASS + 1;
/** The largest classes in slabs of 64 KiB and of 1 MiB. */
const LARGEST_OF_SMALL_SLABS = 80;
const LARGEST_OF_MIDDLE_SLABS = 112;

/** The kind of slab that is a whole chunk. */
const CHUNK_SLAB = 2;
/** The most data that a round of compaction moves to new chunks, during which the data exists twice. */
const MAX_EVACUATED_BYTES = 24 * 1024 * 1024;

function classOf(byteLength: number): number {
  if (byteLength <= 256) return (((byteLength || 1) + UNIT_BYTES - 1) & -UNIT_BYTES) >>> 3;
  const below = byteLength - 1;
  const power = 31 - Math.clz32(below);
  return 33 + ((power - 8) << 3) + ((below - (1 << power)) >>> (power - 3));
}

function largeClassOf(byteLength: number): number {
  const below = byteLength - 1;
  const power = 31 - Math.clz32(below);
  return FIRST_LARGE_CLASS + ((power - 22) << 5) + ((below - (1 << power)) >>> (power - 5));
}

function classBytes(sizeClass: number): number {
  if (sizeClass <= 32) return sizeClass << 3;
  if (sizeClass >= FIRST_LARGE_CLASS) {
    const step = sizeClass - FIRST_LARGE_CLASS;
    return (33 + (step & 31)) << (17 + (step >>> 5));
  }
  const power = 8 + ((sizeClass - 33) >>> 3);
  return (1 << power) + ((((sizeClass - 33) & 7) + 1) << (power - 3));
}

/** Returns the memory that an allocation of this length occupies, ignoring the 3% that a large class may add. */
export function blockBytes(byteLength: number): number {
  return byteLength > LARGEST_ORDINARY_BYTES ? byteLength : classBytes(classOf(byteLength));
}

function slabKind(sizeClass: number): number {
  if (sizeClass <= LARGEST_OF_SMALL_SLABS) return 0;
  return sizeClass <= LARGEST_OF_MIDDLE_SLABS ? 1 : CHUNK_SLAB;
}

/** For each size class, the block size in bytes and the number of blocks in a slab. */
const CLASS_BYTES = Int32Array.from({ length: LARGEST_CLASS + 1 }, (_, c) => classBytes(c));
const CLASS_BLOCKS = Int32Array.from({ length: LARGEST_CLASS + 1 }, (_, c) => {
  const blocks = c === 0 ? 0 : SLAB_BYTES[slabKind(c)] / classBytes(c);
  return c < FIRST_LARGE_CLASS ? Math.floor(blocks) : Math.ceil(blocks);
});

export class Arena {
  /** The memory by chunk number, in four views. */
  readonly bytes: readonly Uint8Array[];
  readonly words: readonly Int32Array[];
  readonly floats: readonly Float64Array[];
  readonly views: readonly DataView[];

  /** The number of chunks that the arena can address. */
  readonly chunkCount: number;
  /** {@link isSparse} also reports slabs and chunks that are nearly full, which moves more blocks for less gain. */
  isThorough = false;
  readonly #chunks: ArenaChunks;
  /** For each size class, the first slab that has a free block, or 0. */
  readonly #open = new Int32Array(LARGEST_CLASS + 1);
  /** An array, because V8 allocates a heap number for a field that leaves the small-integer range. */
  readonly #usedBytes = new Float64Array(1);
  #evacuatedBytes = 0;
  /** A larger block has its own buffer. */
  #largestClassBytes = LARGEST_ORDINARY_BYTES;

  /**
   * @param firstChunk the first chunk number to use.
   * @param endChunk the chunk number after the last one to use.
   * @param startsSmall whether the first chunk is too small for a huge page, for arenas that may stay nearly empty.
   */
  constructor(firstChunk = 1, endChunk = MAX_CHUNKS, startsSmall = false) {
    this.#chunks = new ArenaChunks(firstChunk, endChunk, startsSmall);
    this.chunkCount = endChunk - firstChunk;
    this.bytes = this.#chunks.bytes;
    this.words = this.#chunks.words;
    this.floats = this.#chunks.floats;
    this.views = this.#chunks.views;
  }

  /** Declares how many bytes the arena may have to hold, which decides whether new blocks use the large classes. */
  expect(limitBytes: number): void {
    const hasLargeClasses = limitBytes > MAX_WITHOUT_LARGE_CLASSES_BYTES;
    this.#largestClassBytes = hasLargeClasses ? CHUNK_BYTES : LARGEST_ORDINARY_BYTES;
  }

  /**
   * Prefetches blocks into the CPU cache by reading the first word of each; address 0 is skipped. No branch depends on
   * the reads, so their cache misses overlap. The caller must store the result, or the compiler may remove the reads.
   */
  touch(addresses: Int32Array, count: number): number {
    const { words } = this;
    let seen = 0;
    for (let i = 0; i < count; i++) {
      const address = addresses[i];
      if (address !== 0)
        seen ^= words[address >>> CHUNK_SHIFT][(address & UNIT_MASK) << WORD_SHIFT];
    }
    return seen;
  }

  /** Bytes of the blocks in use, rounded up to their size classes. */
  get usedBytes(): number {
    return this.#usedBytes[0];
  }

  /** Bytes held from the operating system, excluding chunks that are queued for {@link releaseToSystem}. */
  get reservedBytes(): number {
    return this.#chunks.reservedBytes;
  }

  /** An upper bound on the part of {@link reservedBytes} that the kernel backs with memory. */
  get residentBytes(): number {
    return this.#chunks.residentBytes;
  }

  /** How many more chunks can be addressed. A chunk holds slabs or one block with its own buffer. */
  get chunksLeft(): number {
    return this.#chunks.chunksLeft;
  }

  /**
   * Returns the address of an uninitialized block of at least `byteLength` bytes. If it throws {@link ArenaFullError},
   * nothing has changed.
   */
  alloc(byteLength: number): number {
    let sizeClass = 0;
    if (byteLength <= LARGEST_ORDINARY_BYTES) sizeClass = classOf(byteLength);
    else if (byteLength <= this.#largestClassBytes) sizeClass = largeClassOf(byteLength);
    else return this.#allocOwn(byteLength);
    let page = this.#open[sizeClass];
    if (page === 0) page = this.#openSlab(sizeClass);
    const { slabs } = this.#chunks;
    const at = page << 3;
    let address = slabs[at + FREE_BLOCK];
    if (address !== 0) {
      slabs[at + FREE_BLOCK] =
        this.words[address >>> CHUNK_SHIFT][(address & UNIT_MASK) << WORD_SHIFT];
    } else {
      address = slabs[at + FRESH_BLOCK];
      const end = (address + (CLASS_BYTES[sizeClass] >> BYTE_SHIFT)) | 0;
      slabs[at + FRESH_BLOCK] = end;
      if (sizeClass > LARGEST_OF_SMALL_SLABS) this.#chunks.touch(page, end);
    }
    const used = slabs[at + USED_BLOCKS] + 1;
    slabs[at + USED_BLOCKS] = used;
    if (used === CLASS_BLOCKS[sizeClass]) this.#unlink(page, sizeClass);
    this.#usedBytes[0] += CLASS_BYTES[sizeClass];
    return address;
  }

  /** Like {@link alloc}, but returns 0 if the arena is full. Use it for optional work. */
  allocOrNone(byteLength: number): number {
    try {
      return this.alloc(byteLength);
    } catch (error) {
      if (error instanceof ArenaFullError) return 0;
      throw error;
    }
  }

  /** Returns the largest block size up to `maxBytes` for which a slab has a free block; 0 if there is none. */
  largestFreeBytes(maxBytes: number): number {
    let sizeClass = classOf(Math.min(maxBytes, LARGEST_ORDINARY_BYTES));
    while (sizeClass > 0 && (this.#open[sizeClass] === 0 || CLASS_BYTES[sizeClass] > maxBytes))
      sizeClass--;
    return CLASS_BYTES[sizeClass];
  }

  /** Frees a block. */
  free(address: number): void {
    const { slabs } = this.#chunks;
    let page = address >>> PAGE_SHIFT;
    const sizeClass = slabs[(page << 3) + CLASS];
    if (sizeClass > LARGEST_OF_SMALL_SLABS) {
      if (sizeClass === OWN_BUFFER) {
        this.#freeOwn(address);
        return;
      }
      page = this.#chunks.firstPage(page, slabKind(sizeClass));
    }
    const at = page << 3;
    const used = slabs[at + USED_BLOCKS];
    invariant(sizeClass > 0 && used > 0, 'a block must be allocated before it is freed');
    this.#usedBytes[0] -= CLASS_BYTES[sizeClass];
    if (used === CLASS_BLOCKS[sizeClass]) this.#link(page, sizeClass);
    slabs[at + USED_BLOCKS] = used - 1;
    if (used === 1) {
      this.#unlink(page, sizeClass);
      this.#chunks.freeSlab(page, slabKind(sizeClass));
      return;
    }
    this.words[address >>> CHUNK_SHIFT][(address & UNIT_MASK) << WORD_SHIFT] =
      slabs[at + FREE_BLOCK];
    slabs[at + FREE_BLOCK] = address;
  }

  /** How many bytes the block at `address` holds. */
  capacity(address: number): number {
    const sizeClass = this.#chunks.slabs[((address >>> PAGE_SHIFT) << 3) + CLASS];
    if (sizeClass === OWN_BUFFER) return this.bytes[address >>> CHUNK_SHIFT].length;
    return CLASS_BYTES[sizeClass];
  }

  /**
   * Whether a new block of `byteLength` bytes would have the size of the block at `address`, so that no move is needed.
   */
  fits(address: number, byteLength: number): boolean {
    const sizeClass = this.#chunks.slabs[((address >>> PAGE_SHIFT) << 3) + CLASS];
    if (byteLength <= LARGEST_ORDINARY_BYTES) return classOf(byteLength) === sizeClass;
    if (sizeClass !== OWN_BUFFER) return largeClassOf(byteLength) === sizeClass;
    const held = this.bytes[address >>> CHUNK_SHIFT].length;
    return byteLength <= held && byteLength > held - (held >>> 3);
  }

  /**
   * Whether moving the block helps to empty a mostly unused slab or chunk. If so, this also ensures that the next
   * allocation comes from elsewhere.
   */
  isSparse(address: number): boolean {
    const { slabs } = this.#chunks;
    let page = address >>> PAGE_SHIFT;
    const sizeClass = slabs[(page << 3) + CLASS];
    if (sizeClass === OWN_BUFFER) return false;
    const kind = slabKind(sizeClass);
    page = this.#chunks.firstPage(page, kind);
    const head = this.#open[sizeClass];
    const slabEighths = this.isThorough ? 7 : 6;
    const chunkEighths = this.isThorough ? 7 : 4;
    const usedBlocks = slabs[(page << 3) + USED_BLOCKS];
    if (page !== head && usedBlocks * 8 < CLASS_BLOCKS[sizeClass] * slabEighths) return true;
    if (kind === CHUNK_SLAB) return this.#evacuates(page, sizeClass);
    if (!this.#chunks.isSparse(page, kind, chunkEighths)) return false;
    if (head === 0 || this.#chunks.isSparse(head, kind, chunkEighths)) this.#openSlab(sizeClass);
    return true;
  }

  /** Queues the empty chunk that is kept for reuse for {@link releaseToSystem}. */
  releaseSpare(): void {
    this.#chunks.releaseSpare();
  }

  /** Starts a round of compaction. */
  beginRound(): void {
    this.#evacuatedBytes = 0;
  }

  /**
   * A size class needs a slab even for one block, and a slab of a whole chunk keeps the pages of its freed blocks. Only
   * moving the blocks to a new chunk returns those pages.
   */
  #evacuates(page: number, sizeClass: number): boolean {
    const { slabs } = this.#chunks;
    const usedBytes = slabs[(page << 3) + USED_BLOCKS] * CLASS_BYTES[sizeClass];
    if (usedBytes * 4 > slabs[(page << 3) + TOUCHED] * 3) return false;
    if (page !== this.#open[sizeClass]) return true;
    if (this.#evacuatedBytes + usedBytes > MAX_EVACUATED_BYTES) return false;
    this.#evacuatedBytes += usedBytes;
    this.#chunks.dropUnused();
    this.#openSlab(sizeClass);
    return true;
  }

  /** Returns some free memory to the operating system, which takes about 1 ms. Returns true if more remains. */
  releaseToSystem(): boolean {
    return this.#chunks.releaseToSystem();
  }

  /** Frees every block. */
  clear(): void {
    this.#chunks.clear();
    this.#open.fill(0);
    this.#usedBytes[0] = 0;
  }

  #allocOwn(byteLength: number): number {
    const address = this.#chunks.allocBlock(byteLength, OWN_BUFFER);
    this.#usedBytes[0] += this.bytes[address >>> CHUNK_SHIFT].length;
    return address;
  }

  #freeOwn(address: number): void {
    this.#usedBytes[0] -= this.bytes[address >>> CHUNK_SHIFT].length;
    this.#chunks.freeBlock(address >>> CHUNK_SHIFT);
  }

  /** Allocates a slab and makes it the head of its list. The caller allocates from it immediately. */
  #openSlab(sizeClass: number): number {
    const chunkBytes = Math.max(CHUNK_BYTES, CLASS_BLOCKS[sizeClass] * CLASS_BYTES[sizeClass]);
    const page = this.#chunks.allocSlab(slabKind(sizeClass), sizeClass, chunkBytes);
    const { slabs } = this.#chunks;
    const next = this.#open[sizeClass];
    slabs[(page << 3) + NEXT_SLAB] = next;
    slabs[(page << 3) + PREVIOUS_SLAB] = 0;
    if (next !== 0) slabs[(next << 3) + PREVIOUS_SLAB] = page;
    this.#open[sizeClass] = page;
    return page;
  }

  /**
   * Inserts a slab second in the list of slabs with free blocks. The head thus fills up first, and slabs that were full
   * most recently precede emptier ones.
   */
  #link(page: number, sizeClass: number): void {
    const { slabs } = this.#chunks;
    const head = this.#open[sizeClass];
    const at = page << 3;
    slabs[at + PREVIOUS_SLAB] = head;
    if (head === 0) {
      slabs[at + NEXT_SLAB] = 0;
      this.#open[sizeClass] = page;
      return;
    }
    const next = slabs[(head << 3) + NEXT_SLAB];
    slabs[at + NEXT_SLAB] = next;
    slabs[(head << 3) + NEXT_SLAB] = page;
    if (next !== 0) slabs[(next << 3) + PREVIOUS_SLAB] = page;
  }

  #unlink(page: number, sizeClass: number): void {
    const { slabs } = this.#chunks;
    const next = slabs[(page << 3) + NEXT_SLAB];
    const previous = slabs[(page << 3) + PREVIOUS_SLAB];
    if (next !== 0) slabs[(next << 3) + PREVIOUS_SLAB] = previous;
    if (previous !== 0) slabs[(previous << 3) + NEXT_SLAB] = next;
    else this.#open[sizeClass] = next;
  }
}
