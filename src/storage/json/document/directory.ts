/**
 * Reads and writes the directory of a large array or object: its opening bracket, and then an entry for each leaf.
 *
 *     [page u32][number of children u32], and in an object [Bloom filter of the leaf's names: 32 words of u32]
 */
import { allocate, readInt32, writeInt32 } from '#storage/json/buffers.ts';
import { mix, OPEN_OBJECT } from '#storage/json/text/scan.ts';

const COUNT_AT = 4;
const FILTER_AT = 8;
const FILTER_WORDS = 32;
/** A name sets up to three bits in each of this many words. */
const PROBES = 3;

function entryBytesOf(isObject: boolean): number {
  return isObject ? FILTER_AT + 4 * FILTER_WORDS : FILTER_AT;
}

function wordOffset(probe: number): number {
  return FILTER_AT + 4 * (probe & (FILTER_WORDS - 1));
}

function maskOf(probe: number): number {
  return (1 << (probe >>> 5)) | (1 << (probe >>> 10)) | (1 << (probe >>> 15));
}

/** @param nameHashes the `hashName` of each member; empty for an array. */
export function encodeEntry(
  page: number,
  count: number,
  nameHashes: readonly number[],
): Uint8Array {
  const entry = allocate(entryBytesOf(nameHashes.length > 0));
  writeInt32(entry, 0, page);
  writeInt32(entry, COUNT_AT, count);
  for (const hash of nameHashes) {
    for (let i = 0, probe = hash; i < PROBES; i++, probe = mix(probe)) {
      const at = wordOffset(probe);
      writeInt32(entry, at, readInt32(entry, at) | maskOf(probe));
    }
  }
  return entry;
}

export class Directory {
  readonly page: number;
  readonly isObject: boolean;
  readonly leaves: number;
  readonly #view: DataView;
  readonly #entryBytes: number;

  constructor(page: number, bytes: Uint8Array) {
    this.page = page;
    this.isObject = bytes[0] === OPEN_OBJECT;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#entryBytes = entryBytesOf(this.isObject);
    this.leaves = Math.floor((bytes.length - 1) / this.#entryBytes);
  }

  offsetOf(leaf: number): number {
    return 1 + leaf * this.#entryBytes;
  }

  pageOf(leaf: number): number {
    return this.#view.getInt32(this.offsetOf(leaf), true);
  }

  countOf(leaf: number): number {
    return this.#view.getInt32(this.offsetOf(leaf) + COUNT_AT, true);
  }

  /** Returns the first leaf from `from` on that may contain the name with this hash, or -1. */
  findCandidate(hash: number, from: number): number {
    const view = this.#view;
    const stride = this.#entryBytes;
    const mask = maskOf(hash);
    let at = this.offsetOf(from) + wordOffset(hash);
    for (let leaf = from; leaf < this.leaves; leaf++, at += stride) {
      if ((view.getInt32(at, true) & mask) === mask && this.#mayContain(leaf, hash)) return leaf;
    }
    return -1;
  }

  #mayContain(leaf: number, hash: number): boolean {
    for (let i = 0, probe = hash; i < PROBES; i++, probe = mix(probe)) {
      const word = this.#view.getInt32(this.offsetOf(leaf) + wordOffset(probe), true);
      if ((~word & maskOf(probe)) !== 0) return false;
    }
    return true;
  }
}
