/**
 * Stores the pages of a JSON document in the arena, as a map from four-byte names to byte strings that are not empty.
 * Most documents have only a small page 0, and are one block. Any other document is a hash, and remains one.
 *
 *     [SINGLE i32][length u32][page 0]
 */
import { ByteRange } from '#base/byte-range.ts';
import { viewOf } from '#base/copy.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { Hash } from '#storage/data/hash/hash.ts';

export const PAGE_NAME_BYTES = 4;
export const SINGLE_HEADER_BYTES = 8;
const MAX_SINGLE_BYTES = 4096;
/** The first word of a hash is its size, which is never negative. */
const SINGLE = -1;
const NO_BYTES = new Uint8Array(0);

const NAME = new ByteRange();
const nameBytes = new Uint8Array(PAGE_NAME_BYTES);
NAME.set(nameBytes, viewOf(nameBytes), 0, PAGE_NAME_BYTES);

/** Returns the name of a page, which starts at offset 0 of its bytes and is valid until the next call. */
export function pageName(id: number): ByteRange {
  NAME.view.setInt32(0, id, true);
  return NAME;
}

export function pageNumber({ view, start }: ByteRange): number {
  return view.getInt32(start, true);
}

export class PageMap {
  /** The current root of the map that was changed last. */
  root = 0;
  /** The cursor over the open map, if that is a hash. */
  readonly hash: Hash;
  readonly #arena: Arena;
  readonly #single = new ByteRange();
  #open = 0;

  constructor(arena: Arena, hashSeed: readonly [number, number]) {
    this.#arena = arena;
    this.hash = new Hash(arena, hashSeed);
  }

  create(): number {
    return this.#createSingle(NO_BYTES);
  }

  open(root: number): void {
    this.#open = root;
    if (!this.#isSingle(root)) this.hash.open(root);
  }

  /** The number of pages in the open map. */
  get size(): number {
    return this.#isSingle(this.#open)
      ? Math.sign(this.#rangeOf(this.#open).length)
      : this.hash.size;
  }

  /** Visits the pages of the open map. */
  forEach(visit: (name: ByteRange, page: ByteRange) => void): void {
    const { hash } = this;
    if (this.#isSingle(this.#open)) visit(pageName(0), this.#rangeOf(this.#open));
    else for (let more = hash.first(); more; more = hash.next()) visit(hash.field, hash.value);
  }

  /** Opens the map and returns a view of the page, or no bytes if the page does not exist. */
  get(root: number, id: number): Uint8Array {
    this.open(root);
    const isSingle = this.#isSingle(root);
    const exists = isSingle ? id === 0 : this.hash.find(pageName(id).bytes, 0, PAGE_NAME_BYTES);
    if (!exists) return NO_BYTES;
    const { bytes, start, end } = isSingle ? this.#rangeOf(root) : this.hash.value;
    return bytes.subarray(start, end);
  }

  /** Stores a page, or deletes it if `page` is empty. `page` must not be in the arena. */
  set(root: number, id: number, page: Uint8Array): void {
    if (!this.#isSingle(root)) {
      this.root = this.#setInHash(root, id, page);
      return;
    }
    if (id === 0 && page.length <= MAX_SINGLE_BYTES) {
      this.root = this.#createSingle(page);
    } else {
      const converted = this.#setInHash(this.hash.create(), 0, this.get(root, 0).slice());
      this.root = this.#setInHash(converted, id, page);
    }
    this.#arena.free(root);
  }

  copy(root: number): number {
    return this.#isSingle(root) ? this.#createSingle(this.get(root, 0)) : this.hash.copy(root);
  }

  freeSlice(root: number, maxElements: number): number {
    if (!this.#isSingle(root)) return this.hash.freeSlice(root, maxElements);
    this.#arena.free(root);
    return 0;
  }

  isPacked(root: number): boolean {
    return this.#isSingle(root) || this.hash.isPacked(root);
  }

  memoryBytes(root: number): number {
    return this.#isSingle(root) ? this.#arena.capacity(root) : this.hash.memoryBytes(root);
  }

  compactSlice(root: number, cursor: number, maxElements: number): number {
    if (this.#isSingle(root)) {
      this.root = this.#arena.isSparse(root) ? this.#moveSingle(root) : root;
      return 0;
    }
    const next = this.hash.compactSlice(root, cursor, maxElements);
    this.root = this.hash.root;
    return next;
  }

  #isSingle(root: number): boolean {
    return this.#arena.words[root >>> CHUNK_SHIFT][(root & UNIT_MASK) << WORD_SHIFT] === SINGLE;
  }

  #rangeOf(block: number): ByteRange {
    const chunk = block >>> CHUNK_SHIFT;
    const { bytes, views, words } = this.#arena;
    const start = ((block & UNIT_MASK) << BYTE_SHIFT) + SINGLE_HEADER_BYTES;
    const length = words[chunk][((block & UNIT_MASK) << WORD_SHIFT) + 1];
    this.#single.set(bytes[chunk], views[chunk], start, start + length);
    return this.#single;
  }

  #createSingle(page: Uint8Array): number {
    const block = this.#arena.alloc(SINGLE_HEADER_BYTES + page.length);
    this.#writeSingle(block, page);
    return block;
  }

  #moveSingle(root: number): number {
    const page = this.get(root, 0);
    const block = this.#arena.allocOrNone(SINGLE_HEADER_BYTES + page.length);
    if (block === 0) return root;
    this.#writeSingle(block, page);
    this.#arena.free(root);
    return block;
  }

  #writeSingle(block: number, page: Uint8Array): void {
    const chunk = block >>> CHUNK_SHIFT;
    const at = (block & UNIT_MASK) << WORD_SHIFT;
    this.#arena.words[chunk][at] = SINGLE;
    this.#arena.words[chunk][at + 1] = page.length;
    this.#arena.bytes[chunk].set(page, (at << 2) + SINGLE_HEADER_BYTES);
  }

  #setInHash(root: number, id: number, page: Uint8Array): number {
    const { hash } = this;
    const name = pageName(id).bytes;
    const exists = hash.seek(root, name, 0, PAGE_NAME_BYTES);
    if (page.length > 0) hash.put(name, 0, PAGE_NAME_BYTES, page, 0, page.length);
    else if (exists) hash.removeSought();
    return hash.root;
  }
}
