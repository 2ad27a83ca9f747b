/**
 * The API through which commands read and change sorted sets, which are ordered by score and then by member bytes.
 * Reads apply to the open sorted set, which `Keyspace.find` or `open` selected last. `member` and `score` describe the
 * current member and are valid until the next change to any value. A method that changes a sorted set takes its key,
 * records the effect, marks the key as uncommitted (so that replies that depend on it wait), and leaves that sorted
 * set open.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, compareBytes } from '#base/bytes.ts';
import type { Prng } from '#base/prng.ts';
import type { SortedSet } from '#storage/data/sorted-set/sorted-set.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';
import { ENCODING_LARGE, TYPE_SORTED_SET } from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';

/** Fewer members are logged one by one, because the bounds of their range would be no smaller. */
const MIN_RANGE_COUNT = 3;

export class SortedSets {
  /** The current member. */
  readonly member: ByteRange;
  readonly #store: TypeStore;
  readonly #set: SortedSet;
  /**
   * A copy of the member that is being removed, because the removal may move the original, or of the key of a range.
   */
  readonly #removed = new ByteWriter();

  constructor(store: TypeStore) {
    this.#store = store;
    this.#set = store.values.sortedSet;
    this.member = this.#set.member;
  }

  /** The score of the current member. */
  get score(): number {
    return this.#set.score;
  }

  /** Opens the sorted set of this record (`Keyspace.found`) for reading. */
  open(record: number): void {
    this.#set.open(this.#store.records.rootOf(record));
  }

  /** Number of members in the open sorted set. */
  get size(): number {
    return this.#set.size;
  }

  /** Moves to the member bytes[start, end). Returns false if it does not exist. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#set.find(bytes, start, end);
  }

  /** Returns the member's score in the sorted set of this record, or NaN. Does not open that set or move the cursor. */
  scoreIn(record: number, bytes: Uint8Array, start: number, end: number): number {
    return this.#set.scoreIn(this.#store.records.rootOf(record), bytes, start, end);
  }

  /** Returns the member's zero-based ascending rank, or -1 if it does not exist. */
  rankOf(bytes: Uint8Array, start: number, end: number): number {
    return this.#set.rankOf(bytes, start, end);
  }

  /** Moves to the member with this zero-based ascending rank. Returns false if there is none. */
  seek(rank: number): boolean {
    return this.#set.seek(rank);
  }

  /** Prefetches the next `count` members, in ascending or reverse order. Changes nothing. */
  prefetch(count: number, reverse: boolean): void {
    this.#set.prefetch(count, reverse);
  }

  /** Moves to the next higher member. */
  next(): boolean {
    return this.#set.next();
  }

  /** Moves to the next lower member. */
  previous(): boolean {
    return this.#set.previous();
  }

  /**
   * Counts the members with a lower score, or also an equal one if `inclusive`. This is the rank of a range boundary.
   */
  countBelow(score: number, inclusive: boolean): number {
    return this.#set.countBelow(score, inclusive);
  }

  /** Like {@link countBelow}, but compares member bytes. It is meaningful only if all scores are equal. */
  countBelowMember(bytes: Uint8Array, start: number, end: number, inclusive: boolean): number {
    return this.#set.countBelowMember(bytes, start, end, inclusive);
  }

  /** Counts the members that precede the given one, which need not exist. If `inclusive`, counts that member too. */
  countBefore(
    score: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    inclusive: boolean,
  ): number {
    const { member } = this;
    let low = this.countBelow(score, false);
    let high = this.countBelow(score, true);
    while (low < high) {
      const middle = low + ((high - low) >> 1);
      this.seek(middle);
      const order = compareBytes(member.bytes, member.start, member.end, bytes, start, end);
      if (order < 0 || (inclusive && order === 0)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Moves to a random member, chosen almost uniformly. */
  random(random: Prng): boolean {
    return this.#set.random(random);
  }

  /** Runs one ZSCAN step: moves to about `count` members, calls `visit` at each, and returns the next cursor. */
  scan(cursor: number, count: number, visit: () => void): number {
    return this.#set.scan(cursor, count, visit);
  }

  /** Adds a member or updates its score. The key must be a sorted set or absent. */
  add(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    score: number,
    member: Uint8Array,
    memberStart: number,
    memberEnd: number,
  ): 'added' | 'updated' | 'unchanged' {
    const store = this.#store;
    const set = this.#set;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_SORTED_SET);
    if (store.large.any) store.large.beforeElement(root, member, memberStart, memberEnd);
    const outcome = set.add(root, score, member, memberStart, memberEnd);
    const changed = set.root;
    set.open(changed);
    if (outcome === 'unchanged') return outcome;
    if (store.keeping) {
      const isNew = outcome === 'added';
      const op = isNew ? EFFECT.sortedSetRemove : EFFECT.sortedSetAdd;
      store.undo.begin(op, key, keyStart, keyEnd);
      if (!isNew) store.undo.float64(set.scoreBefore);
      store.undo.bytes(member, memberStart, memberEnd);
      store.undo.end();
    }
    const { limits } = store;
    if (
      memberEnd - memberStart > limits.zsetMaxListpackValue ||
      set.size > limits.zsetMaxListpackEntries
    ) {
      store.setEncoding(ENCODING_LARGE);
    }
    if (store.changed(changed)) {
      const { recorder } = store;
      recorder.begin(EFFECT.sortedSetAdd, key, keyStart, keyEnd);
      recorder.float64(score);
      recorder.bytes(member, memberStart, memberEnd);
    }
    return outcome;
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
    if (!this.#remove(key, keyStart, keyEnd, member, memberStart, memberEnd)) return false;
    const { recording, recorder } = this.#store;
    if (recording) {
      recorder.begin(EFFECT.sortedSetRemove, key, keyStart, keyEnd);
      recorder.bytes(member, memberStart, memberEnd);
    }
    return true;
  }

  /** Removes `count` members from rank `first` of the open sorted set, which has this key and these ranks. */
  removeRanks(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    first: number,
    count: number,
  ): void {
    const { recording, recorder } = this.#store;
    const { member } = this;
    const removed = this.#removed;
    const isRange = recording && recorder.isCompact && count >= MIN_RANGE_COUNT;
    if (isRange) {
      recorder.begin(EFFECT.sortedSetRemoveRange, key, keyStart, keyEnd);
      this.#recordBound(first);
      this.#recordBound(first + count - 1);
    }
    if ((isRange || !recording) && this.#removeAtOnce(key, keyStart, keyEnd, first, count)) return;
    for (let left = count; left > 0; left--) {
      this.seek(first);
      removed.view(member.view, member.start, member.end);
      if (isRange) this.#remove(key, keyStart, keyEnd, removed.bytes, 0, removed.length);
      else this.remove(key, keyStart, keyEnd, removed.bytes, 0, removed.length);
      removed.clear();
    }
  }

  /** Records no effect. Returns false if each member needs its own removal, as it does during a snapshot. */
  #removeAtOnce(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    first: number,
    count: number,
  ): boolean {
    const store = this.#store;
    if (count < MIN_RANGE_COUNT || count === this.size) return false;
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_SORTED_SET);
    this.#set.open(root);
    if (store.large.any || this.#set.isPacked(root)) return false;
    this.#removed.raw(key, keyStart, keyEnd);
    this.#set.removeRanks(first, count, this.#keepCurrent);
    this.#removed.clear();
    store.changed(root);
    return true;
  }

  readonly #keepCurrent = (): void => {
    const { keeping, undo } = this.#store;
    if (!keeping || !undo.possible) return;
    undo.begin(EFFECT.sortedSetAdd, this.#removed.bytes, 0, this.#removed.length);
    undo.float64(this.#set.score);
    undo.range(this.member);
    undo.end();
  };

  #recordBound(rank: number): void {
    const { recorder } = this.#store;
    const { member } = this;
    this.seek(rank);
    recorder.float64(this.score);
    recorder.view(member.view, member.start, member.end);
  }

  /** Like {@link remove}, but records no effect. */
  #remove(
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
    store.openForChange(key, keyStart, keyEnd, TYPE_SORTED_SET);
    set.open(root);
    if (set.size === 1) {
      if (!set.find(member, memberStart, memberEnd)) return false;
      store.removeLocated(true);
    } else {
      if (store.large.any) store.large.beforeElement(root, member, memberStart, memberEnd);
      if (!set.remove(root, member, memberStart, memberEnd)) return false;
      const changed = set.root;
      set.open(changed);
      if (store.keeping) {
        store.undo.begin(EFFECT.sortedSetAdd, key, keyStart, keyEnd);
        store.undo.float64(set.scoreBefore);
        store.undo.bytes(member, memberStart, memberEnd);
        store.undo.end();
      }
      store.changed(changed);
    }
    return true;
  }
}
