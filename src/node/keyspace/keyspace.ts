/**
 * The keyspace of one shard as commands see it. It notes every hazard and records every effect by itself, so
 * no command can forget either (rules W2, W8):
 *
 * - Looking a key up raises `awaitedBatch` to the key's hazard. On a primary a key past its time is deleted, and
 *   that is logged; on a replica it is only hidden.
 * - Changing a key appends the effect to `effects` and makes it a hazard at `openBatch`.
 *
 * Keys and values are byte ranges, never strings, and lie outside of the JS heap. What a look-up found is read
 * from the fields below it, or from the facet of its type, and is valid until the next change. A change takes the
 * key again; bytes given to it must not lie in the keyspace, which may move them: copy them to `scratch` first.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, fromLatin1, latin1, scratchLatin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { CHUNK_SHIFT, UNIT_MASK } from '#node/data/arena.ts';
import { Places } from './database-map.ts';
import { DATABASE_COUNT, ownNameStart } from './databases.ts';
import { EFFECT } from './effects/effects.ts';
import { KeyWalks } from './key-scan.ts';
import { KeyspaceCore } from './keyspace-core.ts';
import { dropDatabase, dropSlot, flushAll } from './memory/flush.ts';
import {
  HEADER_BYTES,
  type KeyType,
  type StringEncoding,
  stringEncodingNumber,
  TIMED_HASH,
  TIMED_HASH_MASK,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_NAMES,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STRING,
} from './record.ts';
import { typeOfRecord } from './records.ts';
import { copy, rename } from './renaming.ts';
import type { RdbForm } from './types/declaration.ts';
import { DECLARATIONS } from './types/declarations.ts';
import type { ElementTaker } from './types/element-visitor.ts';
import type { WatchToken } from './watches.ts';

export type { EncodingLimits } from './encodings.ts';
export type { KeyType, StringEncoding } from './record.ts';
export type { ElementTaker } from './types/element-visitor.ts';
export type { WatchToken } from './watches.ts';

/** Called with each key of a walk: its name, as clients know it, is bytes[start, end). */
export type KeyVisitor = (bytes: Uint8Array, start: number, end: number, type: KeyType) => void;

/** What INFO says of a database. */
export interface DatabaseFacts {
  readonly number: number;
  readonly keys: number;
  readonly withExpiry: number;
  /** Of the keys that have an expiry. */
  readonly averageTtlMs: number;
}

/** Looking through some fields of a hash costs about as much as deleting so many keys. */
const LOOK_COST = 25;

export class Keyspace extends KeyspaceCore {
  /** For RANDOMKEY and the like; nothing that is logged depends on it. */
  readonly random: Prng;

  /** What {@link find} or {@link peek} found, for the facets' `open`; 0 for nothing. */
  found = 0;
  /** Its value if it is a string. */
  readonly value = new ByteRange();
  /** Milliseconds since the epoch; 0 when it does not expire. */
  expiresAtMs = 0;

  /** What is looked up counts as a hit or a miss; a write that also reads says so itself. */
  countsLookUps = true;

  /** Where databases are: methods that are about one take its place. */
  readonly places: Places;

  /** For bytes that were read here and go into a change. */
  readonly scratch = new ByteWriter(1024);

  /** The first word of what was found, before it was accessed. */
  #head = 0;
  readonly #walks: KeyWalks;

  /** @param options.hashSeed two 32-bit integers that clients cannot know; the same on all members. */
  constructor(options: { readonly hashSeed: readonly [number, number] }) {
    const { hashSeed } = options;
    super(hashSeed);
    this.random = new Prng(hashSeed[0] ^ hashSeed[1]);
    this.#walks = new KeyWalks(this.store);
    this.places = new Places(this.store, this.strings);
  }

  // Looking up

  /**
   * The keys that will be looked up soon stand in `bytes`, which stay as they are until {@link forgetExpected}: say
   * so, then which, in the order in which they stand there, and then {@link readExpected}.
   */
  expectKeysIn(bytes: Uint8Array): void {
    this.store.ahead.begin(bytes);
  }

  expectKey(start: number, end: number): void {
    this.store.ahead.add(this.store.index, start, end);
  }

  /** Brings what looking up the expected keys will read into the processor's cache. */
  readExpected(): void {
    this.store.ahead.read();
  }

  forgetExpected(): void {
    this.store.ahead.forget();
  }

  /** The slot of a key; known already when it was expected. */
  slotOf(bytes: Uint8Array, start: number, end: number): number {
    return this.store.ahead.slotOf(bytes, start, end);
  }

  /**
   * A command starts to look up keys.
   * @param counted as hits and misses. Redis counts what is read, not what is looked up to be changed.
   * @param touching as accesses to what is found.
   */
  beginLookUps(counted: boolean, touching: boolean): void {
    this.countsLookUps = counted;
    this.store.accessTimes.kept = !touching;
  }

  /** Looks the key up, which is an access to it. The result's parts are in the fields above. */
  find(bytes: Uint8Array, start: number, end: number): KeyType {
    return this.#access(this.#lookUp(bytes, start, end), bytes, start, end);
  }

  /** As {@link find}, for a key that is not an argument. The caller has checked that the user may read every key. */
  findByPattern(bytes: Uint8Array, start: number, end: number): KeyType {
    const record = this.#judge(this.store.locateUnchecked(bytes, start, end));
    return this.#access(record, bytes, start, end);
  }

  #access(record: number, bytes: Uint8Array, start: number, end: number): KeyType {
    if (record === 0) {
      if (this.countsLookUps) this.#missed(bytes, start, end);
      return 'none';
    }
    if (this.countsLookUps) this.statistics.hits++;
    const type = this.#show(record);
    this.store.accessTimes.touch(record);
    return type;
  }

  /** As {@link find}, but its last access stays (TTL, TYPE, OBJECT…). */
  inspect(bytes: Uint8Array, start: number, end: number): KeyType {
    const record = this.#lookUp(bytes, start, end);
    if (this.countsLookUps) {
      if (record === 0) this.#missed(bytes, start, end);
      else this.statistics.hits++;
    }
    return record === 0 ? 'none' : this.#show(record);
  }

  /** As {@link inspect}, but never counted. */
  peek(bytes: Uint8Array, start: number, end: number): KeyType {
    const record = this.#lookUp(bytes, start, end);
    return record === 0 ? 'none' : this.#show(record);
  }

  /** Seconds since the epoch of the last access before this to what was found. */
  get accessedAtSeconds(): number {
    return this.store.accessTimes.secondsOf(this.#head);
  }

  /** Uses are counted, and not when they were: a policy with LFU is in force. */
  get countsUses(): boolean {
    return this.store.accessTimes.counting;
  }

  /** The count of uses of what was found. */
  get useCount(): number {
    return this.store.accessTimes.countOf(this.#head);
  }

  /**
   * Says of a key, which is there, how many seconds ago it was used, or, while {@link countsUses}, its count; -1 for
   * what is not known. Not logged: other members go by uses of their own.
   */
  setUse(bytes: Uint8Array, start: number, end: number, seconds: number, count: number): void {
    const { accessTimes } = this.store;
    const record = this.store.locate(bytes, start, end);
    if (seconds >= 0) accessTimes.setIdle(record, seconds);
    if (count >= 0) accessTimes.setCount(record, count);
  }

  /** What OBJECT ENCODING says of what was found. */
  encodingName(): string {
    const { records } = this.store;
    const encoding = records.encodingOf(this.found);
    return DECLARATIONS[records.typeOf(this.found)].encodingName(encoding, this.value);
  }

  /** The form in which DUMP writes the value that was found; null if its type has none. */
  rdbFormOfFound(): RdbForm | null {
    return DECLARATIONS[this.store.records.typeOf(this.found)].rdbForm;
  }

  /** Gives all that is in what was found. */
  giveFound(taker: ElementTaker): void {
    const { records, values } = this.store;
    DECLARATIONS[records.typeOf(this.found)].give({ value: this.value, values }, taker);
  }

  /** Bytes that what was found takes: key, value and their share of the index (MEMORY USAGE). */
  memoryOfFound(): number {
    return this.store.memory.ofKey(this.found);
  }

  /**
   * A step of a walk over all keys of a database (SCAN): calls `visit` for about `count` keys that are not past their
   * time and returns the cursor to go on with; it starts and ends with 0. `visit` must not change the keyspace.
   */
  scan(place: number, cursor: number, count: number, visit: KeyVisitor): number {
    const walks = this.#walks;
    const next = walks.scan(place, cursor, count);
    for (let i = 0; i < walks.count; i++) {
      const record = walks.records[i];
      if (this.#isPast(record)) this.#expireAt(record, walks.slots[i]);
      else this.#visit(record, visit);
    }
    return next;
  }

  /** Calls `visit` for every key of a database that is not past its time. `visit` must not change the keyspace. */
  forEachKey(place: number, visit: KeyVisitor): void {
    const walks = this.#walks;
    for (let cursor = walks.scan(place, 0, 1024); ; cursor = walks.scan(place, cursor, 1024)) {
      for (let i = 0; i < walks.count; i++) {
        if (!this.#isPast(walks.records[i])) this.#visit(walks.records[i], visit);
      }
      if (cursor === 0) return;
    }
  }

  /** A copy of some key of a database that is not past its time; null when none is found. */
  randomKey(place: number): Uint8Array | null {
    // on a replica nothing that is past goes away: give up after as many tries as Redis does
    for (let attempt = 0; attempt < 100 || this.role === 'primary'; attempt++) {
      const record = this.#walks.random(place, this.random);
      if (record === 0) return null;
      if (!this.#isPast(record)) return this.#walks.ownNameOf(record);
      this.#expireAt(record, this.#walks.slots[0]);
    }
    return null;
  }

  /** As {@link size}, of one database. */
  sizeOf(place: number): number {
    return this.#walks.size(place);
  }

  /** Databases that have keys. */
  databases(): DatabaseFacts[] {
    const databases: DatabaseFacts[] = [];
    for (let number = 0; number < DATABASE_COUNT; number++) {
      const place = this.places.of(number);
      const keys = this.sizeOf(place);
      if (keys === 0) continue;
      const withExpiry = this.#walks.expiringCount(place);
      const averageTtlMs =
        withExpiry === this.expiringCount
          ? this.averageTtlMs
          : Math.max(0, Math.round(this.#walks.meanExpiry(place) - this.nowMs));
      databases.push({ number, keys, withExpiry, averageTtlMs });
    }
    return databases;
  }

  countKeysInSlot(slot: number): number {
    return this.store.index.counts[slot];
  }

  /** Copies of at most `limit` keys of the slot. */
  keysInSlot(slot: number, limit: number): Uint8Array[] {
    return this.#walks.keysInSlot(slot, limit);
  }

  // Changing

  /**
   * The key becomes the string value[valueStart, valueEnd), whatever it was.
   * @param expiresAtMs milliseconds since the epoch; 0 for never.
   */
  setString(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    expiresAtMs: number,
    encoding: StringEncoding = 'auto',
  ): void {
    const number = stringEncodingNumber(encoding);
    this.strings.set(key, keyStart, keyEnd, value, valueStart, valueEnd, number, expiresAtMs);
  }

  /**
   * Writes value[valueStart, valueEnd) at `offset` into the key, which is a string or not there; what is
   * missing up to `offset` becomes zeros. Its expiry stays. Returns the string's new length.
   */
  overwrite(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    offset: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): number {
    return this.strings.overwrite(key, keyStart, keyEnd, offset, value, valueStart, valueEnd);
  }

  /** Deletes the key, whose place the result of a command takes at once; false when it is not there. */
  makeRoom(bytes: Uint8Array, start: number, end: number): boolean {
    const wasThere = this.delete(bytes, start, end);
    const { events } = this.store;
    events.replacing = wasThere && events.classes !== 0;
    return wasThere;
  }

  /** Deletes the key; false when it is not there. */
  delete(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#lookUp(bytes, start, end) === 0) return false;
    const store = this.store;
    if (store.removeLocated()) store.recorder.begin(EFFECT.delete, bytes, start, end);
    return true;
  }

  /** Sets the expiry (ms since the epoch; 0 for never) of a key; false when it is not there. */
  setExpiry(bytes: Uint8Array, start: number, end: number, expiresAtMs: number): boolean {
    const record = this.#lookUp(bytes, start, end);
    if (record === 0) return false;
    const store = this.store;
    store.beforeChange();
    if (store.keeping) {
      store.undo.begin(EFFECT.setExpiry, bytes, start, end);
      store.undo.float64(store.expiryOf(record));
      store.undo.end();
    }
    store.setExpiry(expiresAtMs);
    if (store.changedKey()) store.recorder.setExpiry(bytes, start, end, expiresAtMs);
    return true;
  }

  /** Gives a key, which is there, the other name, with value and expiry; what has that name goes. */
  rename(
    from: Uint8Array,
    fromStart: number,
    fromEnd: number,
    to: Uint8Array,
    toStart: number,
    toEnd: number,
  ): void {
    rename(this.store, from, fromStart, fromEnd, to, toStart, toEnd);
  }

  /** Copies a key, which is there, to the other name, with value and expiry; what has that name goes. */
  copy(
    from: Uint8Array,
    fromStart: number,
    fromEnd: number,
    to: Uint8Array,
    toStart: number,
    toEnd: number,
  ): void {
    copy(this.store, from, fromStart, fromEnd, to, toStart, toEnd);
  }

  /** Deletes all keys; every key, there or not, becomes a hazard. */
  flushAll(): void {
    const places = this.places.known ? this.places.all() : null;
    flushAll(this.store);
    if (places !== null) this.places.set(places);
  }

  /** Deletes all keys of a database. */
  flush(place: number): void {
    if (place === 0 && this.sizeOf(0) === this.size) this.flushAll();
    else dropDatabase(this.store, place);
  }

  /** Deletes all keys of the slot, which becomes a hazard as a whole; returns how many there were. */
  dropSlot(slot: number): number {
    return dropSlot(this.store, slot);
  }

  /** Deletes up to `maxKeys` keys that are past their time, the oldest first; returns how many. On a primary only. */
  expireSlice(maxKeys: number): number {
    invariant(this.role === 'primary', 'only a primary expires keys');
    const store = this.store;
    let deleted = 0;
    while (deleted < maxKeys && store.goToDue(this.nowMs)) {
      if (store.record === 0) continue;
      if (this.#isPast(store.record)) {
        this.#expireLocated();
        deleted++;
      } else {
        deleted += LOOK_COST + this.#expireFields();
      }
    }
    return deleted;
  }

  // Watching

  /** Remembers the state of the key; give the token back by {@link unwatch}. */
  watch(bytes: Uint8Array, start: number, end: number): WatchToken {
    const record = this.#lookUp(bytes, start, end);
    return this.watches.add(latin1(bytes, start, end), this.store.hash, record !== 0);
  }

  unwatch(token: WatchToken): void {
    this.watches.remove(token);
  }

  /** Changes of the key, one character a byte, are told by {@link firstChanged} until {@link awaitNoMore}. */
  awaitChanges(key: string): void {
    this.store.locateUnchecked(scratchLatin1(key), 0, key.length);
    this.watches.await(key, this.store.hash);
  }

  awaitNoMore(key: string): void {
    this.watches.awaitNoMore(key);
  }

  /** Every key that somebody awaits is told by {@link firstChanged}. */
  awaitedMayHaveChanged(): void {
    this.watches.noteAwaited();
  }

  /** A key that somebody awaits has changed. */
  get awaitedHaveChanged(): boolean {
    return this.watches.anyChanged;
  }

  /** Of the awaited keys that have changed the first; undefined when none has. It stays until {@link passChanged}. */
  firstChanged(): string | undefined {
    return this.watches.firstChanged();
  }

  /** All that was done to the {@link firstChanged} up to now is dealt with. */
  passChanged(): void {
    this.watches.passChanged();
  }

  /** Has the key been changed since it was watched? Nothing is noted of that. */
  changedSince(token: WatchToken): boolean {
    return this.watches.changedSince(token);
  }

  /**
   * Has the key been changed since it was watched, or has its time passed? A key that was dead then and is
   * deleted for that has not changed. Notes the key's hazard: an EXEC that aborts has read it.
   */
  modifiedSince(token: WatchToken): boolean {
    const key = fromLatin1(token.key);
    const record = this.store.locateUnchecked(key, 0, key.length);
    const isThere = this.#judge(record) !== 0;
    return (token.wasThere && !isThere) || this.watches.changedSince(token);
  }

  #lookUp(bytes: Uint8Array, start: number, end: number): number {
    return this.#judge(this.store.locate(bytes, start, end));
  }

  /** Waits for the hazard of the key located last, and does away with it if its time is over. */
  #judge(record: number): number {
    const store = this.store;
    const { hazards } = store;
    const index = hazards.ofKey(store.hash);
    if (index > store.awaitedBatch) store.awaitedBatch = index;
    if (hazards.anySlot) {
      const slotIndex = hazards.ofSlot(store.slot);
      if (slotIndex > store.awaitedBatch) store.awaitedBatch = slotIndex;
    }
    this.found = record;
    if (record === 0 || !this.#isPast(record)) return record;
    this.found = 0;
    if (this.role !== 'replica') this.#expireLocated();
    return 0;
  }

  #isPast(record: number): boolean {
    const expiresAtMs = this.store.expiryOf(record);
    return expiresAtMs !== 0 && expiresAtMs < this.nowMs;
  }

  /** The time of a record that a walk found is over: deletes it on a primary, leaves it on a replica. */
  #expireAt(record: number, slot: number): void {
    if (this.role === 'replica') return;
    this.store.goTo(record, slot);
    this.#expireLocated();
  }

  #expireLocated(): void {
    this.statistics.expired++;
    this.store.removeFor(EFFECT.expired, 'expired');
  }

  /** Deletes some fields of the hash located last that are past their time; returns how many. */
  #expireFields(): number {
    const { store } = this;
    const { events } = store;
    const key = this.#walks.keyOf(store.record);
    const deleted = this.hashes.expireFields(key);
    if (deleted === 0 || events.classes === 0) return deleted;
    events.raise('hexpired', key, 0, key.length);
    if (store.locate(key, 0, key.length) === 0) events.raise('del', key, 0, key.length);
    return deleted;
  }

  #missed(bytes: Uint8Array, start: number, end: number): void {
    this.statistics.misses++;
    const { events } = this.store;
    if (events.classes !== 0) events.raise('keymiss', bytes, start, end);
  }

  #visit(record: number, visit: KeyVisitor): void {
    const { arena } = this.store;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << 1;
    const start = (at << 2) + HEADER_BYTES;
    const end = start + arena.words[chunk][at + 2];
    const bytes = arena.bytes[chunk];
    const type = TYPE_NAMES[this.store.records.typeOf(record)];
    visit(bytes, ownNameStart(bytes, start, end), end, type);
  }

  #show(record: number): KeyType {
    const { arena, index } = this.store;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << 1;
    const words = arena.words[chunk];
    const head = words[at];
    const place = words[at + 1];
    const valueAt = (at << 2) + HEADER_BYTES + words[at + 2];
    this.#head = head;
    this.expiresAtMs = place === 0 ? 0 : index.heap.timeAt(place - 1);
    const type = typeOfRecord(arena, record, head);
    if (type === TYPE_STRING) {
      this.value.set(arena.bytes[chunk], arena.views[chunk], valueAt, valueAt + words[at + 3]);
      return 'string';
    }
    const { values } = this.store;
    const root = arena.views[chunk].getInt32(valueAt, true);
    // not by the table in `values`: here each call has one callee, which V8 inlines
    if (type === TYPE_HASH) {
      values.hash.open(root);
      const isTimed = (head & TIMED_HASH_MASK) === TIMED_HASH;
      this.hashes.opened(isTimed ? record : 0);
      if (isTimed) this.expiresAtMs = this.store.expiryOf(record);
    } else if (type === TYPE_LIST) values.list.open(root);
    else if (type === TYPE_SET) values.set.open(root);
    else if (type === TYPE_SORTED_SET) values.sortedSet.open(root);
    else values.open(type, root);
    return TYPE_NAMES[type];
  }
}
