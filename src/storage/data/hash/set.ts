/**
 * Implements the Redis set type as a hash (hash.ts) with empty values. Like a hash, a set is packed into one block
 * while it is small and is a hash table otherwise, and it follows the same rules for reads and changes. Sharing the
 * implementation halves the code. The unused value length costs one byte per element when packed and four in a table.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { Prng } from '#base/prng.ts';
import type { Arena } from '#storage/data/arena.ts';
import { Hash } from './hash.ts';

const NO_VALUE = new Uint8Array(0);

export class SetValue {
  readonly member: ByteRange;
  readonly #hash: Hash;

  constructor(arena: Arena, hashSeed: readonly [number, number]) {
    this.#hash = new Hash(arena, hashSeed);
    this.member = this.#hash.field;
  }

  /** The current root of the most recently changed set. */
  get root(): number {
    return this.#hash.root;
  }

  /** See {@link Hash.orderTables}. */
  orderTables(): void {
    this.#hash.orderTables();
  }

  /** The root of a new, empty set. */
  create(): number {
    return this.#hash.create();
  }

  /** Selects the set for subsequent reads. */
  open(root: number): void {
    this.#hash.open(root);
  }

  /** The number of members in the open set. */
  get size(): number {
    return this.#hash.size;
  }

  /** Whether it is one block, so that copying it is cheap. */
  isPacked(root: number): boolean {
    return this.#hash.isPacked(root);
  }

  /** Moves to the member bytes[start, end) of the open set. Returns false if it does not exist. */
  has(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#hash.find(bytes, start, end);
  }

  /** Whether the set contains bytes[start, end). Does not open the set or move the position. */
  contains(root: number, bytes: Uint8Array, start: number, end: number): boolean {
    return this.#hash.contains(root, bytes, start, end);
  }

  /** Moves to the first member. Returns false if the set is empty. */
  first(): boolean {
    return this.#hash.first();
  }

  /** Moves to the member after the one that `first` or `next` selected. */
  next(): boolean {
    return this.#hash.next();
  }

  /** Moves to a uniformly random member. Returns false if the set is empty. */
  random(prng: Prng): boolean {
    return this.#hash.random(prng);
  }

  /** Runs one scan step; see {@link Hash.scan}. */
  scan(cursor: number, count: number, visit: () => void): number {
    return this.#hash.scan(cursor, count, visit);
  }

  /** See {@link Hash.beginPass}. */
  beginPass(root: number): void {
    this.#hash.beginPass(root);
  }

  /** See {@link Hash.passSlice}. */
  passSlice(cursor: number, count: number, visit: () => void): number {
    return this.#hash.passSlice(cursor, count, visit);
  }

  /** See {@link Hash.passField}. */
  passMember(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#hash.passField(bytes, start, end);
  }

  /** Adds bytes[start, end) and reopens the set. Returns false if the member already exists. */
  add(root: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#hash.seek(root, bytes, start, end)) return false;
    this.#hash.put(bytes, start, end, NO_VALUE, 0, 0);
    return true;
  }

  /** Removes bytes[start, end) and reopens the set. Returns false if the member does not exist. */
  remove(root: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (!this.#hash.seek(root, bytes, start, end)) return false;
    this.#hash.removeSought();
    return true;
  }

  /** Returns the root of a deep copy. */
  copy(root: number): number {
    return this.#hash.copy(root);
  }

  /** Frees up to `maxElements` members. Returns the root of the remainder, or 0 if everything is freed. */
  freeSlice(root: number, maxElements: number): number {
    return this.#hash.freeSlice(root, maxElements);
  }

  /** Returns the arena bytes that the set uses. For a large set, member sizes are estimated from a sample. */
  memoryBytes(root: number): number {
    return this.#hash.memoryBytes(root);
  }

  /** Moves blocks out of sparse slabs; see {@link Hash.compactSlice}. */
  compactSlice(root: number, cursor: number, maxElements: number): number {
    return this.#hash.compactSlice(root, cursor, maxElements);
  }
}
