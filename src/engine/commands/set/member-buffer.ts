/**
 * A reusable buffer for members that a command copies out of the keyspace. It holds a result whose size is not known in
 * advance and which may overwrite one of its source keys. Large buffers are freed after use.
 *
 * Members are stored consecutively in one byte buffer. `#starts[i]` and `#ends[i]` give their offsets, and an end of -1
 * marks a removed member. {@link add} and {@link remove} find equal members through an open-addressing table of these
 * indexes (plus 1). {@link append} does not update that table, so one result must use either `append` or `add` and
 * `remove`.
 */
import { ByteWriter, discardLarge, equalBytes } from '#base/bytes.ts';
import type { Prng } from '#base/prng.ts';
import { halfSipHash } from '#storage/data/half-sip-hash.ts';

const INITIAL_MEMBERS = 64;
/** {@link MemberBuffer.clear} frees a table or buffer that is larger than this. */
const KEPT_MEMBERS = 4096;
const KEPT_BYTES = 64 * 1024;
/** Memory of one member besides its content: its position, its hash, and its score and rank in the caller's arrays. */
const MEMBER_BYTES = 32;

/** The parts of a command's context that are needed here. */
interface Context {
  readonly keyspace: { readonly random: Prng };
  readonly node: { readonly memory: { readonly maxResultBytes: number } };
}

export class MemberBuffer {
  /** The number of members currently in the buffer. */
  count = 0;
  /** The index at which the last {@link add} stored or found its member. */
  position = 0;
  /** True if the result exceeded the size limit. The command must reply with an error. */
  overflowed = false;
  #used = 0;
  #maxBytes = 0;
  #bytes = new ByteWriter();
  #starts = new Int32Array(INITIAL_MEMBERS);
  #ends = new Int32Array(INITIAL_MEMBERS);
  #hashes = new Int32Array(INITIAL_MEMBERS);
  #slots = new Int32Array(2 * INITIAL_MEMBERS);
  #hashed = false;
  #key0 = 0;
  #key1 = 0;

  /** The bytes that the members' offsets refer to. */
  get bytes(): Uint8Array {
    return this.#bytes.bytes;
  }

  /** The total length of all members, including removed ones. */
  get byteLength(): number {
    return this.#bytes.length;
  }

  /** The number of indexes used, including those of removed members. */
  get positionCount(): number {
    return this.#used;
  }

  /** Returns the offset in `bytes` at which the member with this index starts. */
  start(position: number): number {
    return this.#starts[position];
  }

  /** Returns the member's end offset, or -1 if it was removed. */
  end(position: number): number {
    return this.#ends[position];
  }

  /** Starts a new result. The hash gets a random key, so that clients cannot choose members that collide. */
  clear({ keyspace, node }: Context): void {
    const { random } = keyspace;
    this.release();
    this.#maxBytes = node.memory.maxResultBytes;
    this.#key0 = random.uint32() | 0;
    this.#key1 = random.uint32() | 0;
  }

  /** Removes all members and frees large arrays. Call it when the command is done with the result. */
  release(): void {
    if (this.#starts.length > KEPT_MEMBERS) {
      for (const array of [this.#starts, this.#ends, this.#hashes, this.#slots])
        discardLarge(array);
      this.#starts = new Int32Array(INITIAL_MEMBERS);
      this.#ends = new Int32Array(INITIAL_MEMBERS);
      this.#hashes = new Int32Array(INITIAL_MEMBERS);
      this.#slots = new Int32Array(2 * INITIAL_MEMBERS);
    } else if (this.#hashed) {
      this.#slots.fill(0);
    }
    this.#bytes.clear();
    if (this.#bytes.bytes.length > KEPT_BYTES) this.#bytes = new ByteWriter();
    this.#used = 0;
    this.count = 0;
    this.overflowed = false;
    this.#hashed = false;
  }

  /** Adds source[start, end), which must not be present. */
  append(source: Uint8Array, start: number, end: number): void {
    if (
      this.overflowed ||
      this.#bytes.length + (end - start) + this.#used * MEMBER_BYTES > this.#maxBytes
    ) {
      this.overflowed = true;
      return;
    }
    if (this.#used === this.#starts.length) this.#grow();
    this.#starts[this.#used] = this.#bytes.length;
    this.#bytes.raw(source, start, end);
    this.#ends[this.#used++] = this.#bytes.length;
    this.count++;
  }

  /** Adds source[start, end) unless it is present. Returns true if it was added. */
  add(source: Uint8Array, start: number, end: number): boolean {
    const hash = halfSipHash(source, start, end, this.#key0, this.#key1);
    this.position = this.#find(source, start, end, hash);
    if (this.position >= 0) return false;
    this.#hashed = true;
    this.append(source, start, end);
    if (this.overflowed) return false;
    this.position = this.#used - 1;
    this.#hashes[this.position] = hash;
    this.#insert(hash, this.#used);
    return true;
  }

  /** Removes source[start, end) if it is present. */
  remove(source: Uint8Array, start: number, end: number): void {
    const hash = halfSipHash(source, start, end, this.#key0, this.#key1);
    const position = this.#find(source, start, end, hash);
    if (position < 0) return;
    this.#ends[position] = -1;
    this.count--;
  }

  /** Returns the index of source[start, end), or -1 if it is absent. */
  #find(source: Uint8Array, start: number, end: number, hash: number): number {
    const mask = this.#slots.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const position = this.#slots[slot] - 1;
      if (position < 0) return -1;
      if (this.#hashes[position] !== hash) continue;
      const { bytes } = this.#bytes;
      const at = this.#starts[position];
      if (equalBytes(source, start, end, bytes, at, this.#ends[position])) return position;
    }
  }

  #insert(hash: number, positionPlusOne: number): void {
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
    this.#slots[slot] = positionPlusOne;
  }

  #grow(): void {
    const capacity = this.#starts.length * 2;
    this.#starts = grown(this.#starts, capacity);
    this.#ends = grown(this.#ends, capacity);
    this.#hashes = grown(this.#hashes, capacity);
    this.#slots = new Int32Array(2 * capacity);
    if (!this.#hashed) return;
    for (let position = 0; position < this.#used; position++)
      this.#insert(this.#hashes[position], position + 1);
  }
}

function grown(array: Int32Array, length: number): Int32Array<ArrayBuffer> {
  const longer = new Int32Array(length);
  longer.set(array);
  return longer;
}
