/**
 * The API through which commands read and change sets. Reads apply to the open set, which `Keyspace.find` or
 * `open` selected last. `member` points into the arena and is valid until the next change to any value. A method that
 * changes a set takes its key, records the effect, marks the key as uncommitted (so that replies that depend on it
 * wait), and leaves that set open.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { Prng } from '#base/prng.ts';
import type { SetValue } from '#storage/data/hash/set.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { setEncodingAfterAdd } from '#storage/keyspace/encodings.ts';
import { ENCODING_LARGE, TYPE_SET } from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';

export class Sets {
  /** The current member. */
  readonly member: ByteRange;
  readonly #store: TypeStore;
  readonly #set: SetValue;

  constructor(store: TypeStore) {
    this.#store = store;
    this.#set = store.values.set;
    this.member = this.#set.member;
  }

  /** Opens the set of this record (`Keyspace.found`) for reading. */
  open(record: number): void {
    this.#set.open(this.#store.records.rootOf(record));
  }

  /** Number of members in the open set. */
  get size(): number {
    return this.#set.size;
  }

  /** Moves to the member bytes[start, end) of the open set. Returns false if it does not exist. */
  has(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#set.has(bytes, start, end);
  }

  /** True if the set of this record contains bytes[start, end). Does not open the set or move the cursor. */
  contains(record: number, bytes: Uint8Array, start: number, end: number): boolean {
    return this.#set.contains(this.#store.records.rootOf(record), bytes, start, end);
  }

  /** Moves to the first member. Returns false if there is none. */
  first(): boolean {
    return this.#set.first();
  }

  /** Moves to the next member, after `first` or `next`. */
  next(): boolean {
    return this.#set.next();
  }

  /** Moves to a random member, chosen almost uniformly. */
  random(random: Prng): boolean {
    return this.#set.random(random);
  }

  /** Runs one SSCAN step: moves to about `count` members, calls `visit` at each, and returns the next cursor. */
  scan(cursor: number, count: number, visit: () => void): number {
    return this.#set.scan(cursor, count, visit);
  }

  /** Adds a member to the key, which must be a set or absent. Returns false if the member already exists. */
  add(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    member: Uint8Array,
    memberStart: number,
    memberEnd: number,
  ): boolean {
    const store = this.#store;
    const set = this.#set;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_SET);
    if (!set.add(root, member, memberStart, memberEnd)) return false;
    if (store.keeping) {
      store.undo.begin(EFFECT.setRemove, key, keyStart, keyEnd);
      store.undo.bytes(member, memberStart, memberEnd);
      store.undo.end();
    }
    if (store.encoding !== ENCODING_LARGE) {
      const { encoding, limits } = store;
      store.setEncoding(
        setEncodingAfterAdd(encoding, limits, set.size, member, memberStart, memberEnd),
      );
    }
    if (store.changed(set.root)) {
      store.recorder.begin(EFFECT.setAdd, key, keyStart, keyEnd);
      store.recorder.bytes(member, memberStart, memberEnd);
    }
    return true;
  }

  /** Removes a member, and the key with its last member. Returns false if the member does not exist. */
  remove(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    member: Uint8Array,
    memberStart: number,
    memberEnd: number,
  ): boolean {
    const store = this.#store;
    const set = this.#set;
    const root = store.locateRoot(key, keyStart, keyEnd);
    if (root === 0) return false;
    store.openForChange(key, keyStart, keyEnd, TYPE_SET);
    set.open(root);
    if (set.size === 1) {
      if (!set.has(member, memberStart, memberEnd)) return false;
      if (!store.removeLocated(true)) return true;
    } else {
      if (store.large.any) store.large.beforeElement(root, member, memberStart, memberEnd);
      if (!set.remove(root, member, memberStart, memberEnd)) return false;
      if (store.keeping) {
        store.undo.begin(EFFECT.setAdd, key, keyStart, keyEnd);
        store.undo.bytes(member, memberStart, memberEnd);
        store.undo.end();
      }
      if (!store.changed(set.root)) return true;
    }
    store.recorder.begin(EFFECT.setRemove, key, keyStart, keyEnd);
    store.recorder.bytes(member, memberStart, memberEnd);
    return true;
  }
}
