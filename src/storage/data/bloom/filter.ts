/**
 * Reads and changes the bits of a Bloom filter, which is stored as a hash from page numbers to pages (pages.ts). One
 * instance serves many filters. Its methods apply to the open filter and the current item, and a change leaves the
 * filter open.
 *
 * An item sets the same bits as in Redis. With a = MurmurHash64A(item, 0xc6a4a7935bd1e995) and
 * b = MurmurHash64A(item, a), they are (a + i * b) mod 2^64 mod the layer's bits. Bit 0 is the lowest of byte 0.
 */
import { ByteRange } from '#base/byte-range.ts';
import type { Hash } from '#storage/data/hash/hash.ts';
import { PAGE_NAME_BYTES, pageName } from '#storage/data/json/page-map.ts';
import { murmurHash64 } from '#storage/data/murmur-hash.ts';
import { FIXED_BYTES, LAYER_AT, LAYER_BYTES } from './header.ts';
import { HEADER_PAGE, isZero, PAGE_BYTES, pagesFor } from './pages.ts';

export const ITEM_HASH_BYTES = 16;
const SEED_LOW = 0x5bd1e995;
const SEED_HIGH = 0xc6a4a793 | 0;
const NO_BYTES = new Uint8Array(0);

function uint64At(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
}

function addAt(view: DataView, at: number, change: number): void {
  const sum = uint64At(view, at) + change;
  view.setUint32(at, sum >>> 0, true);
  view.setUint32(at + 4, Math.floor(sum / 2 ** 32), true);
}

/** Exact for integers below 2^52, and faster than `%` on floats. */
function remainder(value: number, divisor: number): number {
  const rest = value - Math.floor(value / divisor) * divisor;
  return rest < 0 ? rest + divisor : rest;
}

export class BloomFilter {
  root = 0;
  /** The hashes a and b of the current item. */
  readonly item = new Uint8Array(ITEM_HASH_BYTES);
  /** Counts the bits that were read. The caller may reset it. */
  probes = 0;
  /** The number of hashes of the selected layer. */
  hashes = 0;
  /** The page of the bit that {@link nextBit} moved to. */
  page = 0;

  readonly #pages: Hash;
  readonly #header = new ByteRange();
  readonly #a = new Int32Array(this.item.buffer, 0, 2);
  readonly #b = new Int32Array(this.item.buffer, 8, 2);
  readonly #newPage = new Uint8Array(PAGE_BYTES);
  // The selected layer.
  #firstPage = 0;
  #layerBytes = 0;
  // The halves of a + i * b for the next bit.
  #low = 0;
  #high = 0;
  // The current bit, within its page.
  #byte = 0;
  #mask = 0;

  constructor(pages: Hash) {
    this.#pages = pages;
  }

  open(root: number): void {
    const pages = this.#pages;
    this.root = root;
    pages.open(root);
    const exists = this.#find(HEADER_PAGE);
    const { bytes, view, start, end } = pages.value;
    this.#header.set(bytes, view, start, exists ? end : start);
  }

  /** False for a new filter, and for one from a snapshot that lacks the header. Such a filter contains nothing. */
  get hasHeader(): boolean {
    return this.#header.length > 0;
  }

  get items(): number {
    return this.hasHeader ? uint64At(this.#header.view, this.#header.start) : 0;
  }

  /** True if the last layer has reached its capacity. */
  get isFull(): boolean {
    const { view, end } = this.#header;
    const at = end - LAYER_BYTES;
    return uint64At(view, at + LAYER_AT.items) >= uint64At(view, at + LAYER_AT.capacity);
  }

  /** Makes bytes[start, end) the current item. */
  setItem(bytes: Uint8Array, start: number, end: number): void {
    const a = this.#a;
    const b = this.#b;
    a[0] = SEED_LOW;
    a[1] = SEED_HIGH;
    murmurHash64(bytes, start, end, a);
    b[0] = a[0];
    b[1] = a[1];
    murmurHash64(bytes, start, end, b);
  }

  /** True if one layer has all bits of the current item. */
  containsItem(): boolean {
    const { start, end } = this.#header;
    this.#rewind();
    for (let at = start + FIXED_BYTES; at < end; at += LAYER_BYTES) {
      this.#selectNextLayer(at);
      let left = this.hashes;
      while (left > 0 && this.nextBit()) left--;
      if (left === 0) return true;
    }
    return false;
  }

  /** Prepares {@link nextBit} for the bits of the current item in the last layer. */
  selectLastLayer(): void {
    const { start, end } = this.#header;
    this.#rewind();
    for (let at = start + FIXED_BYTES; at < end; at += LAYER_BYTES) this.#selectNextLayer(at);
  }

  /** Moves to the next bit of the current item, and returns true if it is set. */
  nextBit(): boolean {
    const low = this.#low;
    const high = this.#high;
    const bits = this.#layerBytes * 8;
    const upper = remainder(remainder(high >>> 0, bits) * 0x10000 + (low >>> 16), bits);
    const bit = remainder(upper * 0x10000 + (low & 0xffff), bits);
    const byte = Math.floor(bit / 8) | 0;
    this.page = this.#firstPage + ((byte / PAGE_BYTES) | 0);
    this.#byte = byte % PAGE_BYTES;
    this.#mask = 1 << (bit - byte * 8);
    this.#low = (low + this.#b[0]) | 0;
    this.#high = (high + this.#b[1] + (this.#low >>> 0 < low >>> 0 ? 1 : 0)) | 0;
    this.probes++;
    if (!this.#find(this.page)) return false;
    const { bytes, start, end } = this.#pages.value;
    return start + this.#byte < end && (bytes[start + this.#byte] & this.#mask) !== 0;
  }

  /** Inverts the bit that {@link nextBit} moved to. */
  flipBit(): void {
    const exists = this.#find(this.page);
    const { bytes, start, end } = this.#pages.value;
    const at = start + this.#byte;
    if (exists && at < end) {
      bytes[at] ^= this.#mask;
      if (bytes[at] === 0 && isZero(bytes, start, end)) this.write(this.page, NO_BYTES);
      return;
    }
    const content = this.#newPage.fill(0);
    if (exists) content.set(bytes.subarray(start, end));
    content[this.#byte] = this.#mask;
    const bytesLeft = this.#layerBytes - (this.page - this.#firstPage) * PAGE_BYTES;
    this.write(this.page, content, Math.min(PAGE_BYTES, bytesLeft));
  }

  /** Changes the number of items in the last layer. */
  countItems(change: number): void {
    const { view, start, end } = this.#header;
    addAt(view, start, change);
    addAt(view, end - LAYER_BYTES + LAYER_AT.items, change);
  }

  /** Returns a view of the page, or no bytes if it is not stored. */
  read(page: number): Uint8Array {
    if (!this.#find(page)) return NO_BYTES;
    const { bytes, start, end } = this.#pages.value;
    return bytes.subarray(start, end);
  }

  /** Stores a page, or deletes it if `length` is 0. `content` must not be in the arena. */
  write(page: number, content: Uint8Array, length = content.length): void {
    const pages = this.#pages;
    const name = pageName(page).bytes;
    const exists = pages.seek(this.root, name, 0, PAGE_NAME_BYTES);
    if (length > 0) pages.put(name, 0, PAGE_NAME_BYTES, content, 0, length);
    else if (exists) pages.removeSought();
    this.open(pages.root);
  }

  #find(page: number): boolean {
    return this.#pages.find(pageName(page).bytes, 0, PAGE_NAME_BYTES);
  }

  #rewind(): void {
    this.#firstPage = HEADER_PAGE + 1;
    this.#layerBytes = 0;
  }

  /** Selects the layer after the selected one. The header describes it at `at`. */
  #selectNextLayer(at: number): void {
    const { view } = this.#header;
    this.#firstPage += pagesFor(this.#layerBytes);
    this.#layerBytes = view.getUint32(at + LAYER_AT.bytes, true);
    this.hashes = view.getInt32(at + LAYER_AT.hashes, true);
    this.#low = this.#a[0];
    this.#high = this.#a[1];
  }
}
