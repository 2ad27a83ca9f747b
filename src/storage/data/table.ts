/**
 * Implements a hash table from byte strings to entries in the arena, using extendible hashing. The hash is keyed, so a
 * client that does not know the seed cannot choose keys that collide. An entry is one block:
 *
 *     [prefixBytes for the owner][key length u32][value length u32][key][value]
 *
 * A table is identified by its root: 16 bytes in the arena, possibly inside a larger block, which this class never
 * moves. One Table instance serves all tables with the same layout. See table-segments.ts for how entries are found.
 *
 * Scans follow unsigned hash order. A cursor is a hash below which everything has been visited. A scan therefore
 * returns each entry that exists throughout it exactly once, even if the table grows or shrinks.
 *
 * Snapshots need a stricter scan, called a *pass*: it visits once each entry that existed at its start, and no later
 * entry, while the table changes. Call `beginPass`, then `pass` for each entry that a scan reaches or that is about to
 * be changed or removed. Every entry has a mark bit, the top bit of its value length. The root's PHASE bit defines
 * which value of the mark means "visited", so flipping PHASE makes all entries unvisited at once. Invariant: outside a
 * pass, all entries are marked as visited, and so is every entry added during a pass.
 */
import { copyBytes, sameBytes, viewOf } from '#base/copy.ts';
import type { Prng } from '#base/prng.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from './address.ts';
import type { Arena } from './arena.ts';
import { halfSipHash } from './half-sip-hash.ts';
import { FORM, PHASE, removeSlot, SLOTS_MASK, TableSegments } from './table-segments.ts';

export { ROOT_BYTES, TABLE } from './table-segments.ts';

/** The size of the key length and value length fields. */
const LENGTHS_BYTES = 8;
/** A scan step checks at most this many empty hash ranges. */
const MAX_EMPTY_RANGES = 64;
/** Slots are numbered below this, so that hash * 2^21 + slot is an exact integer. */
const SLOT_RANGE = 2 ** 21;
const HASH_RANGE = 2 ** 32;
const SIGN = 1 << 31;
/** The mark of an entry, in the word of its value length. */
const MARK = 1 << 31;
/** `memoryBytes` samples this many entries and extrapolates. */
const SAMPLED_ENTRIES = 512;
const PREFETCHED_SLOTS = 64;

/** Sorts the first `count` numbers. */
function sortStart(numbers: Float64Array, count: number): void {
  if (count > 32) {
    numbers.subarray(0, count).sort();
    return;
  }
  for (let i = 1; i < count; i++) {
    const number = numbers[i];
    let to = i;
    for (; to > 0 && numbers[to - 1] > number; to--) numbers[to] = numbers[to - 1];
    numbers[to] = number;
  }
}

export class Table {
  readonly prefixBytes: number;
  /** Byte offset of an entry's key. */
  readonly keyOffset: number;
  readonly #arena: Arena;
  readonly #words: readonly Int32Array[];
  readonly #segments: TableSegments;
  readonly #key0: number;
  readonly #key1: number;
  /** Sort buffer for a scan step, with hash * 2^21 + slot for each entry. */
  #order = new Float64Array(1024);
  /** The entries that a scan step prefetches. */
  readonly #found = new Int32Array(512);
  #iteratorRoot = 0;
  #iteratorPosition = 0;
  #iteratorSegment = 0;
  #iteratorSlot = 0;

  constructor(arena: Arena, prefixBytes: 0 | 8, hashSeed: readonly [number, number]) {
    this.prefixBytes = prefixBytes;
    this.keyOffset = prefixBytes + LENGTHS_BYTES;
    this.#arena = arena;
    this.#words = arena.words;
    this.#segments = new TableSegments(arena);
    this.#key0 = hashSeed[0] | 0;
    this.#key1 = hashSeed[1] | 0;
  }

  /** Makes the 16 bytes at `root` an empty table. */
  initialize(root: number): void {
    this.#segments.initialize(root);
  }

  /** How many entries there are. */
  size(root: number): number {
    return this.#words[root >>> CHUNK_SHIFT][(root & UNIT_MASK) << WORD_SHIFT];
  }

  /** The hash of a key, a signed 32-bit integer. */
  hashOf(bytes: Uint8Array, start: number, end: number): number {
    return halfSipHash(bytes, start, end, this.#key0, this.#key1);
  }

  /** The hash of an entry's key. */
  entryHash(entry: number): number {
    const start = ((entry & UNIT_MASK) << BYTE_SHIFT) + this.keyOffset;
    const bytes = this.#arena.bytes[entry >>> CHUNK_SHIFT];
    return halfSipHash(bytes, start, start + this.keyLength(entry), this.#key0, this.#key1);
  }

  keyLength(entry: number): number {
    return this.#words[entry >>> CHUNK_SHIFT][
      ((entry & UNIT_MASK) << WORD_SHIFT) + (this.prefixBytes >> 2)
    ];
  }

  valueLength(entry: number): number {
    const at = ((entry & UNIT_MASK) << WORD_SHIFT) + (this.prefixBytes >> 2) + 1;
    return this.#words[entry >>> CHUNK_SHIFT][at] & ~MARK;
  }

  /** Updates the value length of an entry. The block must be large enough. */
  setValueLength(entry: number, length: number): void {
    const words = this.#words[entry >>> CHUNK_SHIFT];
    const at = ((entry & UNIT_MASK) << WORD_SHIFT) + (this.prefixBytes >> 2) + 1;
    words[at] = (words[at] & MARK) | length;
  }

  /** Returns the size of an entry before rounding to a size class. */
  entryBytes(entry: number): number {
    return this.keyOffset + this.keyLength(entry) + this.valueLength(entry);
  }

  /**
   * Allocates an entry with the key bytes[start, end), not yet in any table. Its prefix and value are uninitialized.
   */
  createEntry(bytes: Uint8Array, start: number, end: number, valueLength: number): number {
    const length = end - start;
    const entry = this.#arena.alloc(this.keyOffset + length + valueLength);
    const words = this.#words[entry >>> CHUNK_SHIFT];
    const at = ((entry & UNIT_MASK) << WORD_SHIFT) + (this.prefixBytes >> 2);
    words[at] = length;
    words[at + 1] = valueLength;
    const to = ((entry & UNIT_MASK) << BYTE_SHIFT) + this.keyOffset;
    copyBytes(this.#arena.views[entry >>> CHUNK_SHIFT], to, viewOf(bytes), start, length);
    return entry;
  }

  /** A copy of an entry, not in any table. */
  copyEntry(entry: number): number {
    const next = this.#arena.alloc(this.entryBytes(entry));
    this.#copyBlock(entry, next);
    const at = ((next & UNIT_MASK) << WORD_SHIFT) + (this.prefixBytes >> 2) + 1;
    this.#words[next >>> CHUNK_SHIFT][at] &= ~MARK;
    return next;
  }

  /** The entry with the key bytes[start, end), whose hash is `hash`; 0 when there is none. */
  find(root: number, bytes: Uint8Array, start: number, end: number, hash: number): number {
    const segment = this.#segments.find(root, hash);
    if (segment === 0) return 0;
    const words = this.#words[segment >>> CHUNK_SHIFT];
    const at = (segment & UNIT_MASK) << WORD_SHIFT;
    const mask = (1 << (words[at + 1] & SLOTS_MASK)) - 1;
    const length = end - start;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const entry = words[at + (slot << 1) + 1];
      if (entry === 0) return 0;
      if (words[at + (slot << 1)] !== hash || slot === 0) continue;
      const chunk = entry >>> CHUNK_SHIFT;
      const first = (entry & UNIT_MASK) << WORD_SHIFT;
      if (this.#words[chunk][first + (this.prefixBytes >> 2)] !== length) continue;
      const held = this.#arena.views[chunk];
      const from = (first << 2) + this.keyOffset;
      if (sameBytes(held, from, viewOf(bytes), start, length)) return entry;
    }
  }

  /**
   * Prefetches `count` lookups. Replaces each table root in `positions` with the first entry that has the corresponding
   * hash, or 0, without comparing keys. Each step runs for all lookups before the next, so that their cache misses
   * overlap. The caller must store the result, as for {@link Arena.touch}.
   */
  prefetch(positions: Int32Array, hashes: Int32Array, count: number): number {
    for (let i = 0; i < count; i++) positions[i] = this.#segments.find(positions[i], hashes[i]);
    let seen = this.#arena.touch(positions, count);
    // Read the home slots first: a search branches on its reads, and a misprediction would end the overlap.
    for (let i = 0; i < count; i++) seen ^= this.#atHome(positions[i], hashes[i]);
    for (let i = 0; i < count; i++) positions[i] = this.#firstOf(positions[i], hashes[i]);
    return seen;
  }

  /** Returns the hash stored in the slot where a search for `hash` starts. */
  #atHome(segment: number, hash: number): number {
    if (segment === 0) return 0;
    const words = this.#words[segment >>> CHUNK_SHIFT];
    const at = (segment & UNIT_MASK) << WORD_SHIFT;
    return words[at + ((hash & ((1 << (words[at + 1] & SLOTS_MASK)) - 1)) << 1)];
  }

  /** The first entry with this hash in a segment; 0 when there is none. */
  #firstOf(segment: number, hash: number): number {
    if (segment === 0) return 0;
    const words = this.#words[segment >>> CHUNK_SHIFT];
    const at = (segment & UNIT_MASK) << WORD_SHIFT;
    const mask = (1 << (words[at + 1] & SLOTS_MASK)) - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const entry = words[at + (slot << 1) + 1];
      if (entry === 0 || (words[at + (slot << 1)] === hash && slot !== 0)) return entry;
    }
  }

  /** Adds an entry whose key does not exist yet. If it throws ArenaFullError, the entry is not in the table. */
  insert(root: number, hash: number, entry: number): void {
    this.#segments.insert(root, hash, entry);
    if (this.#phase(root) !== 0) this.#toggleMark(entry);
  }

  /** Like {@link insert}, but frees the entry if it throws. */
  insertOrFree(root: number, hash: number, entry: number): void {
    try {
      this.insert(root, hash, entry);
    } catch (error) {
      this.#arena.free(entry);
      throw error;
    }
  }

  /** Replaces `old` with `next`, a new entry with the same key. */
  replace(root: number, hash: number, old: number, next: number): void {
    if (this.#phase(root) !== 0) this.#toggleMark(next);
    const segment = this.#segments.find(root, hash);
    const slot = this.#segments.slotOf(segment, hash, old);
    this.#words[segment >>> CHUNK_SHIFT][((segment & UNIT_MASK) << WORD_SHIFT) + (slot << 1) + 1] =
      next;
  }

  /** Removes an existing entry from the table. The caller must free it. */
  remove(root: number, hash: number, entry: number): void {
    const segment = this.#segments.find(root, hash);
    const words = this.#words[segment >>> CHUNK_SHIFT];
    const at = (segment & UNIT_MASK) << WORD_SHIFT;
    removeSlot(words, at, this.#segments.slotOf(segment, hash, entry));
    this.#words[root >>> CHUNK_SHIFT][(root & UNIT_MASK) << WORD_SHIFT]--;
    if (words[at] << 3 < 1 << (words[at + 1] & SLOTS_MASK))
      this.#segments.shrinkAfterRemoval(root, hash);
  }

  /** Starts a pass over the current entries. The previous pass must be complete. */
  beginPass(root: number): void {
    this.#words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + FORM] ^= PHASE;
  }

  /** Marks an entry as visited. Returns false if it was already visited or was added after the pass started. */
  pass(root: number, entry: number): boolean {
    const words = this.#words[entry >>> CHUNK_SHIFT];
    const at = ((entry & UNIT_MASK) << WORD_SHIFT) + (this.prefixBytes >> 2) + 1;
    if (words[at] < 0 === (this.#phase(root) !== 0)) return false;
    words[at] ^= MARK;
    return true;
  }

  #phase(root: number): number {
    return this.#words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + FORM] & PHASE;
  }

  #toggleMark(entry: number): void {
    const at = ((entry & UNIT_MASK) << WORD_SHIFT) + (this.prefixBytes >> 2) + 1;
    this.#words[entry >>> CHUNK_SHIFT][at] ^= MARK;
  }

  /**
   * Runs one scan step: calls `visit` for about `count` entries in hash order. Start with cursor 0. Returns the next
   * cursor, or 0 at the end. `visit` may replace entries, but must not add, remove or scan.
   */
  scan(root: number, cursor: number, count: number, visit: (entry: number) => void): number {
    let from = cursor;
    let left = count;
    for (let ranges = MAX_EMPTY_RANGES; ; ranges--) {
      const segment = this.#segments.find(root, from | 0);
      if (segment === 0) return 0;
      const held = this.#words[segment >>> CHUNK_SHIFT][(segment & UNIT_MASK) << WORD_SHIFT];
      const span = 2 ** (32 - this.#segments.depth(segment));
      const end = (Math.floor(from / span) + 1) * span;
      let until = end;
      if (left < held) until = Math.min(end, from + Math.max(1, Math.floor((span / held) * left)));
      left -= this.#visitRange(segment, from, until, visit);
      if (until >= HASH_RANGE) return 0;
      from = until;
      if (left * 2 <= count || ranges <= 0) return from;
    }
  }

  /**
   * A cheaper scan step for sampling: writes the entries of the cursor's segment to `into`, in no order and followed by
   * a 0. It omits entries that do not fit, and may repeat some if the table shrinks. Returns the next cursor, or 0.
   */
  collect(root: number, cursor: number, into: Int32Array): number {
    const segment = this.#segments.find(root, cursor | 0);
    into[0] = 0;
    if (segment === 0) return 0;
    const words = this.#words[segment >>> CHUNK_SHIFT];
    const at = (segment & UNIT_MASK) << WORD_SHIFT;
    const end = at + (Math.min(this.#segments.slots(segment), into.length) << 1);
    let count = 0;
    for (let i = at + 3; i < end; i += 2) {
      const entry = words[i];
      into[count] = entry;
      // The CPU could not predict a branch on the empty slots.
      count += (entry | -entry) >>> 31;
    }
    into[count] = 0;
    const span = 2 ** (32 - this.#segments.depth(segment));
    return ((Math.floor(cursor / span) + 1) * span) % HASH_RANGE;
  }

  /** Starts an unordered iteration with {@link next}. The table must not change during the iteration. */
  begin(root: number): void {
    this.#iteratorRoot = root;
    this.#iteratorPosition = 0;
    this.#iteratorSegment = this.#segments.at(root, 0);
    this.#iteratorSlot =
      this.#iteratorSegment === 0 ? 0 : this.#segments.slots(this.#iteratorSegment);
  }

  /** The next entry; 0 when there are no more. */
  next(): number {
    for (;;) {
      const segment = this.#iteratorSegment;
      if (segment === 0) return 0;
      const words = this.#words[segment >>> CHUNK_SHIFT];
      const at = ((segment & UNIT_MASK) << WORD_SHIFT) + 1;
      for (let slot = this.#iteratorSlot - 1; slot > 0; slot--) {
        if ((slot & (PREFETCHED_SLOTS - 1)) === PREFETCHED_SLOTS - 1)
          this.#prefetchDown(words, at, slot);
        const entry = words[at + (slot << 1)];
        if (entry === 0) continue;
        this.#iteratorSlot = slot;
        return entry;
      }
      this.#iteratorPosition += this.#segments.span(this.#iteratorRoot, segment);
      if (this.#iteratorPosition >= this.#segments.directorySize(this.#iteratorRoot)) {
        this.#iteratorSegment = 0;
        return 0;
      }
      this.#iteratorSegment = this.#segments.at(this.#iteratorRoot, this.#iteratorPosition);
      this.#iteratorSlot = this.#segments.slots(this.#iteratorSegment);
    }
  }

  /** Prefetches the entries that an iteration reaches next, so that their cache misses overlap. */
  #prefetchDown(words: Int32Array, at: number, from: number): void {
    const found = this.#found;
    let count = 0;
    for (let slot = from; slot > Math.max(0, from - PREFETCHED_SLOTS); slot--) {
      const entry = words[at + (slot << 1)];
      found[count] = entry;
      count += (entry | -entry) >>> 31;
    }
    found[0] = this.#arena.touch(found, count);
  }

  /** Returns a random entry, or 0 if the table is empty. The choice is uniform if the hashes are. */
  random(root: number, prng: Prng): number {
    if (this.size(root) === 0) return 0;
    const positions = this.#segments.directorySize(root);
    for (let attempt = 0; attempt < 256; attempt++) {
      const position = prng.below(positions);
      const segment = this.#segments.at(root, position);
      // A segment that fills several positions counts only once, and a smaller segment is rejected more often.
      if ((position & (this.#segments.span(root, segment) - 1)) !== 0) continue;
      const slots = this.#segments.slots(segment);
      const slot = prng.below(positions === 1 ? slots : Math.max(slots, 1024));
      if (slot === 0 || slot >= slots) continue;
      const at = ((segment & UNIT_MASK) << WORD_SHIFT) + (slot << 1);
      const entry = this.#words[segment >>> CHUNK_SHIFT][at + 1];
      if (entry !== 0) return entry;
    }
    return this.#firstFrom(root, prng.uint32());
  }

  /**
   * Returns the first entry at or after a hash, for a nearly empty table. It is a separate method because it allocates
   * a closure.
   */
  #firstFrom(root: number, hash: number): number {
    let found = 0;
    const keep = (entry: number): void => {
      if (found === 0) found = entry;
    };
    let cursor = this.scan(root, hash, 1, keep);
    for (;;) {
      if (found !== 0) return found;
      cursor = this.scan(root, cursor, 1, keep);
    }
  }

  /**
   * Frees up to `most` entries and returns the number freed. Freeing the last entry frees the segments and directory
   * too.
   */
  freeSlice(root: number, most: number): number {
    let freed = 0;
    for (let from = 0; freed < most && this.size(root) > 0;) {
      const segment = this.#segments.find(root, from | 0);
      const words = this.#words[segment >>> CHUNK_SHIFT];
      const at = (segment & UNIT_MASK) << WORD_SHIFT;
      const slots = this.#segments.slots(segment);
      const before = words[at];
      for (let slot = 1; slot < slots && freed < most;) {
        const entry = words[at + (slot << 1) + 1];
        if (entry === 0) {
          slot++;
          continue;
        }
        removeSlot(words, at, slot);
        this.#arena.free(entry);
        freed++;
      }
      this.#words[root >>> CHUNK_SHIFT][(root & UNIT_MASK) << WORD_SHIFT] -= before - words[at];
      const span = 2 ** (32 - this.#segments.depth(segment));
      if (words[at] < before) this.#segments.shrinkAfterRemoval(root, from | 0);
      from = (Math.floor(from / span) + 1) * span;
    }
    return freed;
  }

  /** Copies all entries to `to`, an initialized root. */
  copy(from: number, to: number): void {
    this.begin(from);
    for (let entry = this.next(); entry !== 0; entry = this.next()) {
      this.insertOrFree(to, this.entryHash(entry), this.copyEntry(entry));
    }
  }

  /**
   * Returns the table's size in bytes, excluding its root. Above SAMPLED_ENTRIES, entry sizes are estimated from a
   * sample.
   */
  memoryBytes(root: number): number {
    let sum = 0;
    let sampled = 0;
    this.begin(root);
    for (let entry = this.next(); entry !== 0 && sampled < SAMPLED_ENTRIES; entry = this.next()) {
      sum += this.#arena.capacity(entry);
      sampled++;
    }
    if (sampled > 0) sum = Math.round((sum / sampled) * this.size(root));
    return sum + this.#segments.memoryBytes(root);
  }

  /**
   * Moves blocks out of sparse slabs, checking about `most` entries from hash `cursor` on. Returns the next cursor, or
   * 0 at the end. Calls `moved` before it frees an entry's old block.
   */
  compactSlice(
    root: number,
    cursor: number,
    most: number,
    moved: ((old: number, next: number) => void) | null = null,
  ): number {
    if (this.size(root) === 0) return 0;
    if (cursor === 0) this.#segments.compactDirectory(root);
    let from = cursor;
    for (let left = most; left > 0;) {
      this.#segments.compactSegment(root, from | 0);
      const segment = this.#segments.find(root, from | 0);
      left -= this.#words[segment >>> CHUNK_SHIFT][(segment & UNIT_MASK) << WORD_SHIFT] + 1;
      if (!this.#compactEntries(segment, moved)) return 0;
      const span = 2 ** (32 - this.#segments.depth(segment));
      from = (Math.floor(from / span) + 1) * span;
      if (from >= HASH_RANGE) return 0;
    }
    return from;
  }

  /** Returns the length of the longest probe sequence, which is short unless the hashes were chosen to collide. */
  longestProbe(root: number): number {
    let longest = 0;
    for (let position = 0; position < this.#segments.directorySize(root);) {
      const segment = this.#segments.at(root, position);
      if (segment === 0) break;
      const words = this.#words[segment >>> CHUNK_SHIFT];
      const at = (segment & UNIT_MASK) << WORD_SHIFT;
      const slots = this.#segments.slots(segment);
      for (let slot = 1; slot < slots; slot++) {
        if (words[at + (slot << 1) + 1] === 0) continue;
        longest = Math.max(longest, ((slot - words[at + (slot << 1)]) & (slots - 1)) + 1);
      }
      position += this.#segments.span(root, segment);
    }
    return longest;
  }

  #copyBlock(entry: number, next: number): void {
    const { views } = this.#arena;
    const from = (entry & UNIT_MASK) << BYTE_SHIFT;
    const to = (next & UNIT_MASK) << BYTE_SHIFT;
    const length = this.entryBytes(entry);
    copyBytes(views[next >>> CHUNK_SHIFT], to, views[entry >>> CHUNK_SHIFT], from, length);
  }

  /** Moves a segment's entries out of sparse slabs. Returns false if the arena is full. */
  #compactEntries(segment: number, moved: ((old: number, next: number) => void) | null): boolean {
    const words = this.#words[segment >>> CHUNK_SHIFT];
    const at = (segment & UNIT_MASK) << WORD_SHIFT;
    const slots = this.#segments.slots(segment);
    for (let slot = 1; slot < slots; slot++) {
      const entry = words[at + (slot << 1) + 1];
      if (entry === 0 || !this.#arena.isSparse(entry)) continue;
      const next = this.#arena.allocOrNone(this.entryBytes(entry));
      if (next === 0) return false;
      this.#copyBlock(entry, next);
      words[at + (slot << 1) + 1] = next;
      if (moved !== null) moved(entry, next);
      this.#arena.free(entry);
    }
    return true;
  }

  /** Visits the entries of a segment whose hashes are in [from, until), in their order; returns how many. */
  #visitRange(
    segment: number,
    from: number,
    until: number,
    visit: (entry: number) => void,
  ): number {
    const words = this.#words[segment >>> CHUNK_SHIFT];
    const at = (segment & UNIT_MASK) << WORD_SHIFT;
    const slots = this.#segments.slots(segment);
    if (this.#order.length < slots) this.#order = new Float64Array(slots);
    const order = this.#order;
    const found = this.#found;
    // One comparison of the distance from `from` replaces two that the CPU could not predict. With the sign bit
    // flipped, signed integers compare like the unsigned ones, and much faster than doubles.
    const low = from ^ SIGN;
    const maxDistance = (until - 1 - from) ^ SIGN;
    const end = at + (slots << 1);
    let count = 0;
    for (let i = at + 2; i < end; i += 2) {
      if (((words[i] - low) | 0) > maxDistance || words[i + 1] === 0) continue;
      if (count < found.length) found[count] = words[i + 1];
      order[count++] = (words[i] >>> 0) * SLOT_RANGE + ((i - at) >> 1);
    }
    found[0] = this.#arena.touch(found, Math.min(count, found.length));
    sortStart(order, count);
    for (let i = 0; i < count; i++) {
      const slot = order[i] - Math.floor(order[i] / SLOT_RANGE) * SLOT_RANGE;
      visit(words[at + (slot << 1) + 1]);
    }
    return count;
  }
}
