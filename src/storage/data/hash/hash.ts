/**
 * Implements the Redis hash type in the arena. A small hash is packed into one block (packed.ts) and keeps insertion
 * order. A larger hash is an unordered hash table (../table.ts) and never becomes packed again.
 *
 * A hash is identified by its root address; word 1 of the root indicates which of the two forms it has. One instance of
 * this class serves many hashes, and reads apply to the one that was opened last. `find`, `first`, `next`, `scan` and
 * `random` set `field` and `value`, which are valid until anything in the arena changes.
 *
 * A change takes two calls: `seek` looks up the field, and `put` or `removeSought` changes it. Only `goToSought`, which
 * reads that field, may be called in between. A change can move the hash, so it stores the new address in `root`, and
 * it leaves the hash open. Bytes passed to a change must not be in the arena.
 */
import { ByteRange } from '#base/byte-range.ts';
import { copyBytes, viewOf } from '#base/copy.ts';
import type { Prng } from '#base/prng.ts';
import { BYTE_SHIFT, CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';
import { OrderedEntries } from '#storage/data/ordered-entries.ts';
import { ROOT_BYTES, TABLE, Table } from '#storage/data/table.ts';
import { Packed } from './packed.ts';

export class Hash {
  readonly field = new ByteRange();
  readonly value = new ByteRange();
  /** The current root of the most recently changed hash. */
  root = 0;

  readonly #arena: Arena;
  readonly #packed: Packed;
  readonly #table: Table;
  /** Iterates over a hash that is not packed. */
  #entries: Pick<Table, 'begin' | 'next'>;
  #open = 0;
  #openIsPacked = true;
  /** In a packed hash, the block offset of the pair that `first` or `next` selected. */
  #at = 0;
  /** The result of {@link seek}: a pair or -1 if packed; otherwise an entry or 0, and the hash of the field name. */
  #sought = 0;
  #soughtHash = 0;
  #visit: () => void = () => undefined;
  readonly #visitEntry = (entry: number): void => {
    this.#selectEntry(entry);
    this.#visit();
  };
  readonly #passEntry = (entry: number): void => {
    if (this.#table.pass(this.#open, entry)) this.#visitEntry(entry);
  };

  constructor(arena: Arena, hashSeed: readonly [number, number]) {
    this.#arena = arena;
    this.#packed = new Packed(arena);
    this.#table = new Table(arena, 0, hashSeed);
    this.#entries = this.#table;
  }

  /** Makes {@link first} and {@link next} follow an order that depends only on the fields, which is slower. */
  orderTables(): void {
    this.#entries = new OrderedEntries(this.#arena, this.#table);
  }

  /** The root of a new, empty hash. */
  create(): number {
    return this.#packed.create();
  }

  /** Selects the hash for subsequent reads. */
  open(root: number): void {
    this.#open = root;
    this.#openIsPacked = this.isPacked(root);
  }

  /** The number of fields in the open hash. */
  get size(): number {
    return this.#table.size(this.#open);
  }

  /** Whether it is one block, so that copying it is cheap. */
  isPacked(root: number): boolean {
    return this.#arena.words[root >>> CHUNK_SHIFT][((root & UNIT_MASK) << WORD_SHIFT) + 1] < TABLE;
  }

  /** Moves to the field bytes[start, end). Returns false if it does not exist. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#openIsPacked) {
      const pair = this.#packed.find(this.#open, bytes, start, end);
      if (pair === -1) return false;
      this.#selectPair(pair);
      return true;
    }
    return this.#selectEntryIfAny(this.#entry(this.#open, bytes, start, end));
  }

  /** Whether the hash has the field bytes[start, end). Does not open the hash or move the position. */
  contains(root: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (this.isPacked(root)) return this.#packed.find(root, bytes, start, end) !== -1;
    return this.#entry(root, bytes, start, end) !== 0;
  }

  /** Moves to the first field. Returns false if the hash is empty. */
  first(): boolean {
    if (!this.#openIsPacked) {
      this.#entries.begin(this.#open);
      return this.#selectEntryIfAny(this.#entries.next());
    }
    return this.#selectAt(this.#packed.first(this.#open));
  }

  /** Moves to the field after the one that `first` or `next` selected. */
  next(): boolean {
    if (!this.#openIsPacked) return this.#selectEntryIfAny(this.#entries.next());
    const at = ((this.#open & UNIT_MASK) << BYTE_SHIFT) + this.#at;
    return this.#selectAt(this.#packed.after(this.#open, at));
  }

  /** Moves to a uniformly random field. Returns false if the hash is empty. */
  random(prng: Prng): boolean {
    if (!this.#openIsPacked) return this.#selectEntryIfAny(this.#table.random(this.#open, prng));
    if (this.size === 0) return false;
    let pair = this.#packed.first(this.#open);
    for (let left = prng.below(this.size); left > 0; left--) {
      pair = this.#packed.after(this.#open, pair);
    }
    this.#selectPair(pair);
    return true;
  }

  /**
   * Runs one scan step: calls `visit` at about `count` fields, or at all fields of a packed hash. Start with cursor 0.
   * Returns the next cursor, or 0 at the end. A field that exists throughout the scan is visited at least once, and
   * exactly once unless the hash converts to a table meanwhile.
   */
  scan(cursor: number, count: number, visit: () => void): number {
    if (!this.#openIsPacked) {
      this.#visit = visit;
      return this.#table.scan(this.#open, cursor, count, this.#visitEntry);
    }
    const end = this.#packed.end(this.#open);
    for (let pair = this.#packed.first(this.#open); pair < end;) {
      this.#selectPair(pair);
      visit();
      pair = this.#packed.after(this.#open, pair);
    }
    return 0;
  }

  // A pass visits each field that existed at its start once, while the hash changes (table.ts). Packed hashes have no
  // passes.

  /** Starts a pass over the current fields of the hash. */
  beginPass(root: number): void {
    this.#table.beginPass(root);
  }

  /** Like {@link scan}, but visits only fields that the pass has not visited. */
  passSlice(cursor: number, count: number, visit: () => void): number {
    this.#visit = visit;
    return this.#table.scan(this.#open, cursor, count, this.#passEntry);
  }

  /**
   * Marks the field bytes[start, end) of the open hash as visited and moves to it. Returns false if it is absent or
   * already marked.
   */
  passField(bytes: Uint8Array, start: number, end: number): boolean {
    const entry = this.#entry(this.#open, bytes, start, end);
    if (entry === 0 || !this.#table.pass(this.#open, entry)) return false;
    return this.#selectEntryIfAny(entry);
  }

  // Changes: `seek` looks up a field once, and the following call modifies it.

  /** Opens the hash and looks up the field bytes[start, end) for a change. Returns false if it does not exist. */
  seek(root: number, bytes: Uint8Array, start: number, end: number): boolean {
    this.root = root;
    this.open(root);
    if (this.#openIsPacked) {
      this.#sought = this.#packed.find(root, bytes, start, end);
      return this.#sought !== -1;
    }
    this.#soughtHash = this.#table.hashOf(bytes, start, end);
    this.#sought = this.#table.find(root, bytes, start, end, this.#soughtHash);
    return this.#sought !== 0;
  }

  /** Moves to the field of the last `seek`, which must exist. */
  goToSought(): void {
    if (this.#openIsPacked) this.#selectPair(this.#sought);
    else this.#selectEntry(this.#sought);
  }

  /**
   * Sets or adds the field of the last `seek`, whose name must be passed again, and reopens the hash. If it throws
   * ArenaFullError, nothing has changed.
   */
  put(
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void {
    if (!this.#openIsPacked) {
      this.#putInTable(field, fieldStart, fieldEnd, value, valueStart, valueEnd);
      return;
    }
    const packed = this.#packed;
    const root = this.#open;
    const pair = this.#sought;
    if (!packed.canHold(root, pair, fieldEnd - fieldStart, valueEnd - valueStart)) {
      this.#putConverted(field, fieldStart, fieldEnd, value, valueStart, valueEnd);
      return;
    }
    this.root =
      pair === -1
        ? packed.append(root, field, fieldStart, fieldEnd, value, valueStart, valueEnd)
        : packed.setValue(root, pair, value, valueStart, valueEnd);
    this.#open = this.root;
  }

  /** Removes the field of the last `seek`, which must exist, and reopens the hash. */
  removeSought(): void {
    if (this.#openIsPacked) {
      this.root = this.#packed.remove(this.#open, this.#sought);
      this.#open = this.root;
      return;
    }
    this.#table.remove(this.#open, this.#soughtHash, this.#sought);
    this.#arena.free(this.#sought);
  }

  /** Returns the root of a deep copy. */
  copy(root: number): number {
    if (this.isPacked(root)) return this.#packed.copy(root);
    const copy = this.#createTable();
    try {
      this.#table.copy(root, copy);
    } catch (error) {
      this.#discard(copy);
      throw error;
    }
    return copy;
  }

  /** Frees up to `maxElements` fields. Returns the root of the remainder, or 0 if everything is freed. */
  freeSlice(root: number, maxElements: number): number {
    if (!this.isPacked(root)) {
      this.#table.freeSlice(root, maxElements);
      if (this.#table.size(root) > 0) return root;
    }
    this.#arena.free(root);
    return 0;
  }

  /** Returns the arena bytes that the hash uses. For a large hash, field sizes are estimated from a sample. */
  memoryBytes(root: number): number {
    const own = this.#arena.capacity(root);
    return this.isPacked(root) ? own : own + this.#table.memoryBytes(root);
  }

  /**
   * Moves blocks out of sparse slabs, checking about `maxElements` fields. Returns the next cursor, or 0 at the end.
   * Stores the new root in `root`.
   */
  compactSlice(root: number, cursor: number, maxElements: number): number {
    this.root = root;
    const packed = this.isPacked(root);
    if (cursor === 0 && this.#arena.isSparse(root)) {
      this.root = packed ? this.#packed.move(root) : this.#moveRoot(root);
    }
    return packed ? 0 : this.#table.compactSlice(this.root, cursor, maxElements);
  }

  #entry(root: number, bytes: Uint8Array, start: number, end: number): number {
    return this.#table.find(root, bytes, start, end, this.#table.hashOf(bytes, start, end));
  }

  #selectEntryIfAny(entry: number): boolean {
    if (entry === 0) return false;
    this.#selectEntry(entry);
    return true;
  }

  #selectEntry(entry: number): void {
    const chunk = entry >>> CHUNK_SHIFT;
    const bytes = this.#arena.bytes[chunk];
    const view = this.#arena.views[chunk];
    const start = ((entry & UNIT_MASK) << BYTE_SHIFT) + this.#table.keyOffset;
    const middle = start + this.#table.keyLength(entry);
    this.field.set(bytes, view, start, middle);
    this.value.set(bytes, view, middle, middle + this.#table.valueLength(entry));
  }

  #selectPair(pair: number): void {
    const chunk = this.#open >>> CHUNK_SHIFT;
    const bytes = this.#arena.bytes[chunk];
    const view = this.#arena.views[chunk];
    const start = this.#packed.fieldStart(pair);
    const middle = start + bytes[pair];
    this.field.set(bytes, view, start, middle);
    this.value.set(bytes, view, middle, middle + bytes[pair + 1]);
  }

  /** Moves to the pair at `pair`. Returns false at the end of the block. */
  #selectAt(pair: number): boolean {
    if (pair >= this.#packed.end(this.#open)) return false;
    this.#at = pair - ((this.#open & UNIT_MASK) << BYTE_SHIFT);
    this.#selectPair(pair);
    return true;
  }

  #putInTable(
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void {
    const { root } = this;
    const table = this.#table;
    const old = this.#sought;
    const length = valueEnd - valueStart;
    if (old !== 0) {
      if (this.#arena.fits(old, table.keyOffset + fieldEnd - fieldStart + length)) {
        table.setValueLength(old, length);
        this.#writeValue(old, value, valueStart, length);
        return;
      }
    }
    const entry = table.createEntry(field, fieldStart, fieldEnd, length);
    this.#writeValue(entry, value, valueStart, length);
    if (old !== 0) {
      table.replace(root, this.#soughtHash, old, entry);
      this.#arena.free(old);
      return;
    }
    table.insertOrFree(root, this.#soughtHash, entry);
  }

  /** Like {@link put}, for a packed hash that must first convert to a table. */
  #putConverted(
    field: Uint8Array,
    fieldStart: number,
    fieldEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void {
    const packed = this.#open;
    const root = this.#tableOf(packed);
    try {
      this.seek(root, field, fieldStart, fieldEnd);
      this.#putInTable(field, fieldStart, fieldEnd, value, valueStart, valueEnd);
    } catch (error) {
      this.#discard(root);
      this.root = packed;
      this.open(packed);
      throw error;
    }
    this.#arena.free(packed);
  }

  #writeValue(entry: number, value: Uint8Array, start: number, length: number): void {
    if (length === 0) return;
    const at =
      ((entry & UNIT_MASK) << BYTE_SHIFT) + this.#table.keyOffset + this.#table.keyLength(entry);
    copyBytes(this.#arena.views[entry >>> CHUNK_SHIFT], at, viewOf(value), start, length);
  }

  #createTable(): number {
    const root = this.#arena.alloc(ROOT_BYTES);
    this.#table.initialize(root);
    return root;
  }

  #moveRoot(root: number): number {
    const next = this.#arena.allocOrNone(ROOT_BYTES);
    if (next === 0) return root;
    const { views } = this.#arena;
    const from = (root & UNIT_MASK) << BYTE_SHIFT;
    const to = (next & UNIT_MASK) << BYTE_SHIFT;
    copyBytes(views[next >>> CHUNK_SHIFT], to, views[root >>> CHUNK_SHIFT], from, ROOT_BYTES);
    this.#arena.free(root);
    return next;
  }

  #discard(root: number): void {
    this.#table.freeSlice(root, this.#table.size(root));
    this.#arena.free(root);
  }

  /** Copies a packed hash into a new table and returns its root. */
  #tableOf(root: number): number {
    const packed = this.#packed;
    const table = this.#table;
    const next = this.#createTable();
    const bytes = this.#arena.bytes[root >>> CHUNK_SHIFT];
    try {
      for (let pair = packed.first(root); pair < packed.end(root);) {
        const start = packed.fieldStart(pair);
        const middle = start + bytes[pair];
        const entry = table.createEntry(bytes, start, middle, bytes[pair + 1]);
        this.#writeValue(entry, bytes, middle, bytes[pair + 1]);
        table.insertOrFree(next, table.hashOf(bytes, start, middle), entry);
        pair = packed.after(root, pair);
      }
    } catch (error) {
      this.#discard(next);
      throw error;
    }
    return next;
  }
}
