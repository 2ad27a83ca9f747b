/**
 * Computes the 128-bit digest of keys and values, element by element. It depends only on names, types, expiry times and
 * contents. It does not depend on history, encoding or hash seed, and order matters only in lists. The same content
 * therefore has the same digest in a keyspace and in a file. The digest detects diverged members and damaged files; it
 * does not resist deliberate collisions.
 *
 * Each string and each collection element is hashed with its type, expiry and key. The hashes are combined by XOR, so
 * their order does not matter. A string longer than {@link CHUNK_BYTES} is hashed chunk by chunk, so it need not be
 * read all at once. Collections and such strings also contribute a hash of their size.
 *
 * The hash uses the rounds of MurmurHash3_x86_128 (Appleby, public domain), because one pass over 16 bytes updates all
 * four state words, whereas four 32-bit hashes would need four passes. Byte strings are padded with zeros to a multiple
 * of 16 bytes. Lengths, index and score form a final block:
 *
 *     key seed; block(type, expiry low, expiry high, key length); bytes(key). Each row below starts from this state.
 *     string     bytes(value); end(length, 0, 0, 1)
 *     size       end(size low, size high, 0, 2)
 *     field      bytes(field); bytes(value); end(field length, value length, 0, 3)
 *     member     bytes(member); end(length, 0, 0, 3), or in a sorted set end(length, score low, score high, 4)
 *     element    bytes(element); end(length, index, 0, 5); also used for the chunks of a string
 *     part       a stream part (storage/data/stream/parts.ts) is hashed like a member
 *     library    a function library is hashed like a string of type 128 without expiry, with its name as the key
 *     script     a stored script is hashed in the same way with type 129, with its SHA-1 as the key
 *
 * This definition must never change: digests from different releases must be comparable.
 */
import { ByteRange } from '#base/byte-range.ts';
import { endOfContent } from '#storage/data/stream/parts.ts';
import { CHUNK_BYTES, type ValueType } from '#storage/keyspace/record.ts';
import type { ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';

/** The pseudo-type of a function library. */
export const LIBRARY = 128;
/** The pseudo-type of a stored script. */
export const SCRIPT = 129;
/** The pseudo-type of the catalog of search indexes. */
export const CATALOG = 130;
/** The pseudo-type of a record of the following state. */
export const FOLLOWING_RECORD = 131;

const C1 = 0x239b961b;
const C2 = 0xab0e9789 | 0;
const C3 = 0x38b34ae5;
const C4 = 0xa1e38b93 | 0;
const A1 = 0x561ccd1b;
const A2 = 0x0bcaa747;
const A3 = 0x96cd1c35 | 0;
const A4 = 0x32ac3b17;
const SEED_1 = 0x686f6c64;
const SEED_2 = 0x66617374;
const SEED_3 = 0x64696765;
const SEED_4 = 0x73743032;
/** Tags in an element's final block that identify its kind. */
const STRING = 1;
const SIZE = 2;
const MEMBER = 3;
const SCORED = 4;
const ELEMENT = 5;
const HASH_RANGE = 2 ** 32;

/** The state of the hash, or a sum of hashes. */
export type DigestWords = Int32Array;

/** The saved hash state after a key. See {@link ContentDigest.resumeKey}. */
export interface DigestKeyState {
  h1: number;
  h2: number;
  h3: number;
  h4: number;
}

export function newKeyState(): DigestKeyState {
  return { h1: 0, h2: 0, h3: 0, h4: 0 };
}

const digestedPart = new ByteRange();

export class ContentDigest implements ElementVisitor {
  /** XOR of all that was added. */
  readonly sum: DigestWords = new Int32Array(4);
  /** The hash state after the record's type, expiry and key. */
  readonly #prefix: DigestWords = new Int32Array(4);
  readonly #state: DigestWords = new Int32Array(4);
  readonly #float = new Float64Array(1);
  readonly #floatWords = new Int32Array(this.#float.buffer);

  /** Resets the sum to that of empty content. */
  clear(): void {
    this.sum.fill(0);
  }

  /** Adds a sum that was computed separately. */
  addSum(sum: DigestWords): void {
    for (let word = 0; word < sum.length; word++) this.sum[word] ^= sum[word];
  }

  /** 32 lower-case hexadecimal digits; all zero when nothing was added. */
  get text(): string {
    return digestText(this.sum);
  }

  /** Starts a key. Elements that are added afterward belong to it. */
  begin(
    type: ValueType | typeof LIBRARY | typeof SCRIPT | typeof CATALOG | typeof FOLLOWING_RECORD,
    expiresAtMs: number,
    key: ByteRange,
  ): void {
    const state = this.#state;
    state[0] = SEED_1;
    state[1] = SEED_2;
    state[2] = SEED_3;
    state[3] = SEED_4;
    this.#float[0] = expiresAtMs;
    this.#block(type, this.#floatWords[0], this.#floatWords[1], key.end - key.start);
    this.#bytes(key.view, key.start, key.end);
    copyWords(state, this.#prefix);
  }

  /** Saves the state that {@link begin} computed, for {@link resumeKey}. */
  saveKeyState(into: DigestKeyState): void {
    const prefix = this.#prefix;
    into.h1 = prefix[0];
    into.h2 = prefix[1];
    into.h3 = prefix[2];
    into.h4 = prefix[3];
  }

  /** Like {@link begin}, but resumes a key from its saved state. */
  resumeKey({ h1, h2, h3, h4 }: DigestKeyState): void {
    const prefix = this.#prefix;
    prefix[0] = h1;
    prefix[1] = h2;
    prefix[2] = h3;
    prefix[3] = h4;
  }

  /** Adds a complete string value. */
  addString(value: ByteRange): void {
    const { view, start, end } = value;
    const length = end - start;
    if (length <= CHUNK_BYTES) {
      copyWords(this.#prefix, this.#state);
      this.#bytes(view, start, end);
      this.#end(length, 0, 0, STRING);
      return;
    }
    this.addSize(length);
    for (let index = 0, at = start; at < end; at += CHUNK_BYTES) {
      this.addChunk(index++, view, at, Math.min(at + CHUNK_BYTES, end));
    }
  }

  /** Adds the element count of a collection, or the byte length of a chunked string. */
  addSize(size: number): void {
    copyWords(this.#prefix, this.#state);
    this.#end(size | 0, Math.floor(size / HASH_RANGE), 0, SIZE);
  }

  addField(field: ByteRange, value: ByteRange): void {
    copyWords(this.#prefix, this.#state);
    this.#bytes(field.view, field.start, field.end);
    this.#bytes(value.view, value.start, value.end);
    this.#end(field.end - field.start, value.end - value.start, 0, MEMBER);
  }

  addMember(member: ByteRange): void {
    copyWords(this.#prefix, this.#state);
    this.#bytes(member.view, member.start, member.end);
    this.#end(member.end - member.start, 0, 0, MEMBER);
  }

  /** -0 and 0 are the same score. */
  addScored(score: number, member: ByteRange): void {
    copyWords(this.#prefix, this.#state);
    this.#bytes(member.view, member.start, member.end);
    this.#float[0] = score + 0;
    this.#end(member.end - member.start, this.#floatWords[0], this.#floatWords[1], SCORED);
  }

  addPart(part: ByteRange): void {
    digestedPart.set(part.bytes, part.view, part.start, endOfContent(part));
    this.addMember(digestedPart);
  }

  /** Adds the list element at `index`. */
  addElement(index: number, element: ByteRange): void {
    this.addChunk(index, element.view, element.start, element.end);
  }

  /** Adds view[start, end) as the string chunk or list element at `index`. */
  addChunk(index: number, view: DataView, start: number, end: number): void {
    copyWords(this.#prefix, this.#state);
    this.#bytes(view, start, end);
    this.#end(end - start, index | 0, 0, ELEMENT);
  }

  /** Hashes bytes, padded with zeros to a multiple of 16. */
  #bytes(view: DataView, start: number, end: number): void {
    const state = this.#state;
    const whole = start + ((end - start) & ~15);
    if (whole > start) {
      let h1 = state[0];
      let h2 = state[1];
      let h3 = state[2];
      let h4 = state[3];
      for (let at = start; at < whole; at += 16) {
        let k = Math.imul(view.getInt32(at, true), C1);
        h1 ^= Math.imul((k << 15) | (k >>> 17), C2);
        h1 = (((h1 << 19) | (h1 >>> 13)) + h2) | 0;
        h1 = (Math.imul(h1, 5) + A1) | 0;
        k = Math.imul(view.getInt32(at + 4, true), C2);
        h2 ^= Math.imul((k << 16) | (k >>> 16), C3);
        h2 = (((h2 << 17) | (h2 >>> 15)) + h3) | 0;
        h2 = (Math.imul(h2, 5) + A2) | 0;
        k = Math.imul(view.getInt32(at + 8, true), C3);
        h3 ^= Math.imul((k << 17) | (k >>> 15), C4);
        h3 = (((h3 << 15) | (h3 >>> 17)) + h4) | 0;
        h3 = (Math.imul(h3, 5) + A3) | 0;
        k = Math.imul(view.getInt32(at + 12, true), C4);
        h4 ^= Math.imul((k << 18) | (k >>> 14), C1);
        h4 = (((h4 << 13) | (h4 >>> 19)) + h1) | 0;
        h4 = (Math.imul(h4, 5) + A4) | 0;
      }
      state[0] = h1;
      state[1] = h2;
      state[2] = h3;
      state[3] = h4;
    }
    if (whole === end) return;
    this.#block(
      wordAt(view, whole, end),
      wordAt(view, whole + 4, end),
      wordAt(view, whole + 8, end),
      wordAt(view, whole + 12, end),
    );
  }

  /** One round. */
  #block(k1: number, k2: number, k3: number, k4: number): void {
    const state = this.#state;
    let h2 = state[1];
    let h3 = state[2];
    let h4 = state[3];
    let k = Math.imul(k1, C1);
    let h1 = state[0] ^ Math.imul((k << 15) | (k >>> 17), C2);
    h1 = (((h1 << 19) | (h1 >>> 13)) + h2) | 0;
    h1 = (Math.imul(h1, 5) + A1) | 0;
    k = Math.imul(k2, C2);
    h2 ^= Math.imul((k << 16) | (k >>> 16), C3);
    h2 = (((h2 << 17) | (h2 >>> 15)) + h3) | 0;
    h2 = (Math.imul(h2, 5) + A2) | 0;
    k = Math.imul(k3, C3);
    h3 ^= Math.imul((k << 17) | (k >>> 15), C4);
    h3 = (((h3 << 15) | (h3 >>> 17)) + h4) | 0;
    h3 = (Math.imul(h3, 5) + A3) | 0;
    k = Math.imul(k4, C4);
    h4 ^= Math.imul((k << 18) | (k >>> 14), C1);
    h4 = (((h4 << 13) | (h4 >>> 19)) + h1) | 0;
    state[0] = h1;
    state[1] = h2;
    state[2] = h3;
    state[3] = (Math.imul(h4, 5) + A4) | 0;
  }

  /** Finishes an element: hashes these words, runs the final mix and adds the result to the sum. */
  #end(w1: number, w2: number, w3: number, w4: number): void {
    const { sum } = this;
    this.#block(w1, w2, w3, w4);
    const state = this.#state;
    let h2 = state[1];
    let h3 = state[2];
    let h4 = state[3];
    let h1 = (state[0] + h2 + h3 + h4) | 0;
    h2 = mixed((h2 + h1) | 0);
    h3 = mixed((h3 + h1) | 0);
    h4 = mixed((h4 + h1) | 0);
    h1 = (mixed(h1) + h2 + h3 + h4) | 0;
    sum[0] ^= h1;
    sum[1] ^= h2 + h1;
    sum[2] ^= h3 + h1;
    sum[3] ^= h4 + h1;
  }
}

/** A sum as 32 lower-case hexadecimal digits. */
export function digestText(words: DigestWords): string {
  return Array.from(words, (word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}

function copyWords(from: DigestWords, to: DigestWords): void {
  to[0] = from[0];
  to[1] = from[1];
  to[2] = from[2];
  to[3] = from[3];
}

/** Reads the four bytes at `at`. Bytes from `end` on count as zero. */
function wordAt(view: DataView, at: number, end: number): number {
  if (at + 4 <= end) return view.getInt32(at, true);
  let word = 0;
  for (let i = end - 1; i >= at; i--) word = (word << 8) | view.getUint8(i);
  return word;
}

/** MurmurHash3's mixing of the bits of one word. */
function mixed(word: number): number {
  let h = word ^ (word >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return h ^ (h >>> 16);
}
