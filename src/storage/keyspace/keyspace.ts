/**
 * The keyspace of one shard, as commands use it. It tracks hazards and records effects itself, so no command can omit
 * either. This enforces rules W2 and W8 in docs/internals/write-path.md:
 *
 * - Looking up a key that has an uncommitted change raises `awaitedBatch`, the batch that must be committed before the
 *   reply is sent, to at least the batch of that change.
 * - Looking up an expired key on the primary deletes it and logs the deletion. A replica only hides the key.
 * - Changing a key appends the effect to `effects` and makes the key a hazard until `openBatch` is committed.
 *
 * Keys and values are byte ranges outside the JavaScript heap, never strings. The result of a lookup is read from the
 * fields of this class or from the API of the value's type (types/<name>/api.ts), and is valid until the next change. A
 * method that changes a key takes the key as an argument, even directly after a lookup. Bytes that are passed to a
 * change must not be in the arena, because the change may move them: copy them to `scratch` first.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, fromLatin1, latin1, scratchLatin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { Captures } from './capture/captures.ts';
import { DatabaseMap } from './database-map.ts';
import { DATABASE_COUNT, clientNameStart } from './databases.ts';
import { EFFECT } from './effects/effects.ts';
import { IndexSource } from './index-source.ts';
import { KeyScan } from './key-scan.ts';
import { KeyspaceCore, type KeyspaceOptions } from './keyspace-core.ts';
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
import type { ElementVisitor } from './types/element-visitor.ts';
import { jsonType } from './types/json/declaration.ts';
import type { WatchToken } from './watches.ts';

export type { EncodingLimits } from './encodings.ts';
export type { KeyType, StringEncoding } from './record.ts';
export type { ElementVisitor } from './types/element-visitor.ts';
export type { WatchToken } from './watches.ts';

/** Called for each key of a scan. Its client-visible name is bytes[start, end). */
export type KeyVisitor = (bytes: Uint8Array, start: number, end: number, type: KeyType) => void;

/** The statistics that INFO reports for a database. */
export interface DatabaseStats {
  readonly number: number;
  readonly keys: number;
  readonly withExpiry: number;
  /** Average over the keys that have an expiry. */
  readonly averageTtlMs: number;
}

/** Checking some fields of a hash for expiry costs about as much as deleting this many keys. */
const FIELD_SCAN_COST = 25;

export class Keyspace extends KeyspaceCore {
  /** For RANDOMKEY and the like; nothing that is logged depends on it. */
  readonly random: Prng;

  /** The record that {@link find} or {@link peek} found, for the `open` methods of the type APIs; 0 for none. */
  found = 0;
  /** The found key's value, if it is a string. */
  readonly value = new ByteRange();
  /** Milliseconds since the epoch; 0 when it does not expire. */
  expiresAtMs = 0;

  /** Whether lookups count as hits and misses. A write command that also reads sets this itself. */
  countsLookUps = true;

  /** Maps logical to physical databases. Methods of this class take the physical database. */
  readonly databaseMap: DatabaseMap;
  readonly indexSource: IndexSource;
  readonly captures: Captures;

  /** A buffer for bytes that were read from the arena and are passed to a change. */
  readonly scratch = new ByteWriter(1024);

  /** The first word of the found record, from before the access updated it. */
  #head = 0;
  readonly #keyScan: KeyScan;

  constructor(options: KeyspaceOptions) {
    const { hashSeed } = options;
    super(options);
    this.random = new Prng(hashSeed[0] ^ hashSeed[1]);
    this.#keyScan = new KeyScan(this.store);
    this.databaseMap = new DatabaseMap(this.store, this.strings);
    this.indexSource = new IndexSource(this.store, this.databaseMap, hashSeed);
    const { store, strings, lists, streams, streamGroups: groups, databaseMap } = this;
    const documents = this.apiOf(jsonType);
    this.captures = new Captures({
      store,
      strings,
      lists,
      streams,
      groups,
      documents,
      databaseMap,
    });
  }

  // Lookups

  /**
   * Starts prefetching keys in `bytes`, which must not change until {@link endPrefetch}. Next, call
   * {@link addPrefetchKey} for each key in the order of their offsets, and then {@link runPrefetch}.
   */
  beginPrefetch(bytes: Uint8Array): void {
    this.store.prefetcher.begin(bytes);
  }

  addPrefetchKey(start: number, end: number): void {
    this.store.prefetcher.add(this.store.index, start, end);
  }

  /** Loads the memory that the lookups of the added keys will read into the CPU cache. */
  runPrefetch(): void {
    this.store.prefetcher.read();
  }

  endPrefetch(): void {
    this.store.prefetcher.forget();
  }

  /** Returns the slot of a key, without recomputing it if the key was prefetched. */
  slotOf(bytes: Uint8Array, start: number, end: number): number {
    return this.store.prefetcher.slotOf(bytes, start, end);
  }

  /**
   * Sets how the lookups of the next command are accounted.
   * @param counted whether they count as hits and misses. Redis counts reads, but not lookups for a write.
   * @param touching whether they update the access time of the keys.
   */
  beginLookUps(counted: boolean, touching: boolean): void {
    this.countsLookUps = counted;
    this.store.accessTimes.noTouch = !touching;
  }

  /** Looks up the key and records an access. The fields above hold the result. */
  find(bytes: Uint8Array, start: number, end: number): KeyType {
    return this.#access(this.#lookUp(bytes, start, end), bytes, start, end);
  }

  /** As {@link find}, for a key that is not an argument. The caller has checked that the user may read every key. */
  findByPattern(bytes: Uint8Array, start: number, end: number): KeyType {
    const record = this.#checkHazardAndExpiry(this.store.locateKeyUnchecked(bytes, start, end));
    if (record !== 0 && this.store.stubs.isStub(record)) this.tier?.admitUndeclared(record);
    return this.#access(this.#loaded(record), bytes, start, end);
  }

  /**
   * Like {@link find} or, unless `touches`, like {@link inspect}. It sets only {@link expiresAtMs} and loads nothing.
   */
  findKey(bytes: Uint8Array, start: number, end: number, touches = true): KeyType {
    const { store } = this;
    const record = this.#lookUpKey(bytes, start, end);
    this.#count(record, bytes, start, end);
    if (record === 0) return 'none';
    this.expiresAtMs = store.expiryOf(record);
    if (touches) store.accessTimes.touch(record);
    return TYPE_NAMES[store.records.valueTypeOf(record)];
  }

  #count(record: number, bytes: Uint8Array, start: number, end: number): void {
    if (!this.countsLookUps) return;
    if (record === 0) this.#missed(bytes, start, end);
    else this.statistics.hits++;
  }

  #access(record: number, bytes: Uint8Array, start: number, end: number): KeyType {
    if (record === 0) {
      if (this.countsLookUps) this.#missed(bytes, start, end);
      return 'none';
    }
    if (this.countsLookUps) this.statistics.hits++;
    const type = this.#openRecord(record);
    this.store.accessTimes.touch(record);
    return type;
  }

  /** Like {@link find}, but does not update the access time (TTL, TYPE, OBJECT…). */
  inspect(bytes: Uint8Array, start: number, end: number): KeyType {
    const record = this.#lookUp(bytes, start, end);
    this.#count(record, bytes, start, end);
    return record === 0 ? 'none' : this.#openRecord(record);
  }

  /** Like {@link inspect}, but never counts a hit or miss. */
  peek(bytes: Uint8Array, start: number, end: number): KeyType {
    const record = this.#lookUp(bytes, start, end);
    return record === 0 ? 'none' : this.#openRecord(record);
  }

  /** Like {@link peek}, but loads nothing and sets only {@link accessedAtSeconds} and {@link accessCount}. */
  peekAccess(bytes: Uint8Array, start: number, end: number): boolean {
    const record = this.#lookUpKey(bytes, start, end);
    if (record === 0) return false;
    this.#head = this.store.arena.words[record >>> CHUNK_SHIFT][(record & UNIT_MASK) << WORD_SHIFT];
    return true;
  }

  /** Returns the number of elements of a collection, or 0 for a string or a missing key. It records no access. */
  elementCount(bytes: Uint8Array, start: number, end: number): number {
    const record = this.#lookUp(bytes, start, end);
    if (record === 0) return 0;
    const { records, values } = this.store;
    const type = records.typeOf(record);
    return type === TYPE_STRING ? 0 : values.size(type, records.rootOf(record));
  }

  /** The time of the found key's previous access, in seconds since the epoch. */
  get accessedAtSeconds(): number {
    return this.store.accessTimes.secondsOf(this.#head);
  }

  /** True if an LFU policy is active, so keys have access counts and not access times. */
  get isLfu(): boolean {
    return this.store.accessTimes.counting;
  }

  /** The access count of the found key. */
  get accessCount(): number {
    return this.store.accessTimes.countOf(this.#head);
  }

  /**
   * Sets the idle time of an existing key or, if {@link isLfu} is true, its access count. Pass -1 to leave either
   * unchanged. This is not logged, because each member tracks its own accesses.
   */
  setAccessInfo(
    bytes: Uint8Array,
    start: number,
    end: number,
    seconds: number,
    count: number,
  ): void {
    const { accessTimes } = this.store;
    const record = this.store.locateKey(bytes, start, end);
    if (seconds >= 0) accessTimes.setIdle(record, seconds);
    if (count >= 0) accessTimes.setCount(record, count);
  }

  /** Returns the name that OBJECT ENCODING reports for the found key. */
  encodingName(): string {
    const { records } = this.store;
    const encoding = records.encodingOf(this.found);
    return DECLARATIONS[records.typeOf(this.found)].encodingName(encoding, this.value);
  }

  /** The form in which DUMP writes the value that was found; null if its type has none. */
  rdbFormOfFound(): RdbForm | null {
    return DECLARATIONS[this.store.records.typeOf(this.found)].rdbForm;
  }

  /** Passes all elements of the found value to the visitor. */
  visitFound(visitor: ElementVisitor): void {
    const { records, values } = this.store;
    DECLARATIONS[records.typeOf(this.found)].visitElements({ value: this.value, values }, visitor);
  }

  /** Returns the bytes that the found key uses: its name, value and share of the index (MEMORY USAGE). */
  memoryOfFound(): number {
    return this.store.memory.ofKey(this.found);
  }

  /**
   * Runs one SCAN step over a database: calls `visit` for about `count` unexpired keys and returns the next cursor. A
   * scan starts and ends with cursor 0. `visit` must not change the keyspace.
   */
  scan(physicalDb: number, cursor: number, count: number, visit: KeyVisitor): number {
    const keyScan = this.#keyScan;
    const next = keyScan.scan(physicalDb, cursor, count);
    for (let i = 0; i < keyScan.count; i++) {
      const record = keyScan.records[i];
      if (this.#isExpired(record)) this.#expireAt(record, keyScan.slots[i]);
      else this.#visit(record, visit);
    }
    return next;
  }

  /** Like {@link scan} for database 0, but ends before `endSlot` and only skips expired keys. */
  scanSlots(cursor: number, endSlot: number, count: number, visit: KeyVisitor): number {
    const keyScan = this.#keyScan;
    const next = keyScan.scan(0, cursor, count, endSlot);
    for (let i = 0; i < keyScan.count; i++) {
      if (!this.#isExpired(keyScan.records[i])) this.#visit(keyScan.records[i], visit);
    }
    return next;
  }

  /** Identifies the order of a scan, which depends on the hash seed. It does not reveal the seed. */
  get scanOrder(): number {
    return this.store.table.hashOf(new Uint8Array(0), 0, 0) >>> 0;
  }

  /** Calls `visit` for every unexpired key of a database. `visit` must not change the keyspace. */
  forEachKey(physicalDb: number, visit: KeyVisitor): void {
    const keyScan = this.#keyScan;
    for (
      let cursor = keyScan.scan(physicalDb, 0, 1024);
      ;
      cursor = keyScan.scan(physicalDb, cursor, 1024)
    ) {
      for (let i = 0; i < keyScan.count; i++) {
        if (!this.#isExpired(keyScan.records[i])) this.#visit(keyScan.records[i], visit);
      }
      if (cursor === 0) return;
    }
  }

  /** Returns a copy of a random unexpired key of a database, or null if none is found. */
  randomKey(physicalDb: number): Uint8Array | null {
    // If expired keys are not deleted, give up after as many attempts as Redis does.
    for (let attempts = 100; attempts > 0;) {
      const record = this.#keyScan.random(physicalDb, this.random);
      if (record === 0) return null;
      if (!this.#isExpired(record)) return this.#keyScan.clientNameOf(record);
      if (!this.#expireAt(record, this.#keyScan.slots[0])) attempts--;
    }
    return null;
  }

  /** Like {@link size}, for one physical database. */
  sizeOf(physicalDb: number): number {
    return this.#keyScan.size(physicalDb);
  }

  /** Returns the statistics of the databases that have keys. */
  databases(): DatabaseStats[] {
    const databases: DatabaseStats[] = [];
    for (let number = 0; number < DATABASE_COUNT; number++) {
      const physicalDb = this.databaseMap.physicalDbOf(number);
      const keys = this.sizeOf(physicalDb);
      if (keys === 0) continue;
      const withExpiry = this.#keyScan.expiringCount(physicalDb);
      const averageTtlMs =
        withExpiry === this.expiringCount
          ? this.averageTtlMs
          : Math.max(0, Math.round(this.#keyScan.meanExpiry(physicalDb) - this.nowMs));
      databases.push({ number, keys, withExpiry, averageTtlMs });
    }
    return databases;
  }

  countKeysInSlot(slot: number): number {
    return this.store.index.counts[slot];
  }

  /** Copies of at most `limit` keys of the slot. */
  keysInSlot(slot: number, limit: number): Uint8Array[] {
    return this.#keyScan.keysInSlot(slot, limit);
  }

  // Changes

  /**
   * Sets the key to the string value[valueStart, valueEnd), replacing a value of any type.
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
    // If the old value has expired, the lookup raises `expired`, and the key then counts as new.
    if (this.store.events.classes !== 0) this.#lookUpKey(key, keyStart, keyEnd);
    const number = stringEncodingNumber(encoding);
    this.strings.set(key, keyStart, keyEnd, value, valueStart, valueEnd, number, expiresAtMs);
  }

  /**
   * Writes value[valueStart, valueEnd) at `offset` into the key, which must be a string or absent. A gap before
   * `offset` is filled with zeros, and the expiry is kept. Returns the string's new length.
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

  /** Deletes a key that the command immediately replaces with its result. Returns false if the key does not exist. */
  deleteForReplace(bytes: Uint8Array, start: number, end: number): boolean {
    const wasThere = this.delete(bytes, start, end);
    const { events } = this.store;
    events.replacing = wasThere && events.classes !== 0;
    return wasThere;
  }

  /** Deletes the key. Returns false if it does not exist. */
  delete(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.#lookUpKey(bytes, start, end) === 0) return false;
    const store = this.store;
    if (store.removeLocated()) store.recorder.begin(EFFECT.delete, bytes, start, end);
    return true;
  }

  /** Sets the expiry of a key (ms since the epoch; 0 for never). Returns false if the key does not exist. */
  setExpiry(bytes: Uint8Array, start: number, end: number, expiresAtMs: number): boolean {
    const record = this.#lookUp(bytes, start, end);
    if (record === 0) return false;
    this.store.changeExpiry(bytes, start, end, expiresAtMs);
    return true;
  }

  /** Renames an existing key, keeping its value and expiry. Overwrites the destination. */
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

  /** Copies an existing key with its value and expiry. Overwrites the destination. */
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

  /** Deletes all keys. Every key, present or absent, becomes a hazard. */
  flushAll(): void {
    const physicalDbs = this.databaseMap.isStored ? this.databaseMap.all() : null;
    flushAll(this.store);
    if (physicalDbs !== null) this.databaseMap.set(physicalDbs);
  }

  /** Deletes all keys of a database. */
  flush(physicalDb: number): void {
    if (physicalDb === 0 && this.sizeOf(0) === this.size) this.flushAll();
    else dropDatabase(this.store, physicalDb);
  }

  /** Deletes all keys of the slot, which becomes a hazard as a whole; returns how many there were. */
  dropSlot(slot: number): number {
    return dropSlot(this.store, slot);
  }

  /** Deletes up to `maxKeys` expired keys, earliest first, and returns their number. Only a primary may call this. */
  expireSlice(maxKeys: number): number {
    invariant(this.role === 'primary', 'only a primary expires keys');
    const store = this.store;
    let deleted = 0;
    while (deleted < maxKeys && store.goToDue(this.nowMs)) {
      if (store.record === 0) continue;
      if (!this.#mayExpire(store.record) || store.isKeptForWoken(store.record)) break;
      if (this.#isExpired(store.record)) {
        this.#expireLocated();
        deleted++;
      } else {
        deleted += FIELD_SCAN_COST + this.#expireFields();
      }
      store.captures?.flushOutsideUnit();
    }
    return deleted;
  }

  // Watching

  /** Starts watching the key. Release the token with {@link unwatch}. */
  watch(bytes: Uint8Array, start: number, end: number): WatchToken {
    const record = this.#lookUpKey(bytes, start, end);
    return this.watches.add(latin1(bytes, start, end), this.store.hash, record !== 0);
  }

  unwatch(token: WatchToken): void {
    this.watches.remove(token);
  }

  /** Makes {@link firstChanged} report changes of the Latin-1 key, until {@link stopAwaiting} is called. */
  awaitChanges(key: string): void {
    this.store.locateKeyUnchecked(scratchLatin1(key), 0, key.length);
    this.watches.await(key, this.store.hash);
  }

  stopAwaiting(key: string): void {
    this.watches.stopAwaiting(key);
  }

  /** Marks every awaited key as changed, so that {@link firstChanged} reports it. */
  awaitedMayHaveChanged(): void {
    this.watches.noteAwaited();
  }

  /** True if an awaited key has changed. */
  get awaitedHaveChanged(): boolean {
    return this.watches.anyChanged;
  }

  /** The same for one Latin-1 key. */
  hasAwaitedChanged(key: string): boolean {
    return this.watches.hasChanged(key);
  }

  /**
   * Returns the awaited key that changed first, if any. It remains first until {@link acknowledgeChanged} is called.
   */
  firstChanged(): string | undefined {
    return this.watches.firstChanged();
  }

  /** Marks all changes so far to the {@link firstChanged} key as handled. */
  acknowledgeChanged(): void {
    this.watches.acknowledgeChanged();
  }

  /** Keeps the changed keys that exist now from expiring or being evicted, until their changes are acknowledged. */
  deferChanged(): void {
    this.watches.defer(this.nowMs);
  }

  /** True if the key has changed since it was watched. Does not note the key's hazard. */
  changedSince(token: WatchToken): boolean {
    return this.watches.changedSince(token);
  }

  /**
   * True if the key has changed or expired since it was watched. Deleting a key that had already expired then is not a
   * change. Notes the key's hazard, because an EXEC that aborts has read the key.
   */
  modifiedSince(token: WatchToken): boolean {
    const key = fromLatin1(token.key);
    const record = this.store.locateKeyUnchecked(key, 0, key.length);
    const isThere = this.#checkHazardAndExpiry(record) !== 0;
    return (token.wasThere && !isThere) || this.watches.changedSince(token);
  }

  #lookUp(bytes: Uint8Array, start: number, end: number): number {
    const record = this.#lookUpKey(bytes, start, end);
    return this.tier === null ? record : this.#loaded(record);
  }

  /** The record may be a stub. */
  #lookUpKey(bytes: Uint8Array, start: number, end: number): number {
    return this.#checkHazardAndExpiry(this.store.locateKey(bytes, start, end));
  }

  #loaded(record: number): number {
    if (record !== 0) this.found = this.store.loadLocated();
    return this.found;
  }

  /** Notes the hazard of the key located last and checks its expiry. Returns the record, or 0 if it has expired. */
  #checkHazardAndExpiry(record: number): number {
    const store = this.store;
    const { hazards } = store;
    const batch = hazards.ofKey(store.hash);
    if (batch > store.awaitedBatch) store.awaitedBatch = batch;
    if (hazards.anySlot) {
      const slotBatch = hazards.ofSlot(store.slot);
      if (slotBatch > store.awaitedBatch) store.awaitedBatch = slotBatch;
    }
    this.found = record;
    if (record === 0 || !this.#isExpired(record)) return record;
    this.found = 0;
    if (this.#deletesExpired && this.#mayExpire(record)) this.#expireLocated();
    return 0;
  }

  get #deletesExpired(): boolean {
    return this.role === 'primary' && !this.keepsExpired;
  }

  #mayExpire(record: number): boolean {
    return this.store.captures?.mayExpire(record) ?? true;
  }

  #isExpired(record: number): boolean {
    const { store } = this;
    const expiresAtMs = store.expiryOf(record);
    return expiresAtMs !== 0 && expiresAtMs < this.expiryCutoffMs && !store.isKeptForWoken(record);
  }

  /** Deletes an expired record that a scan found. Returns false if it must stay, as on a replica. */
  #expireAt(record: number, slot: number): boolean {
    if (!this.#deletesExpired || !this.#mayExpire(record)) return false;
    this.store.goTo(record, slot);
    this.#expireLocated();
    return true;
  }

  #expireLocated(): void {
    this.statistics.expired++;
    this.store.removeFor(EFFECT.expired, 'expired');
  }

  /** Deletes some expired fields of the hash located last, and returns their number. */
  #expireFields(): number {
    const { store } = this;
    const { events } = store;
    const key = this.#keyScan.keyOf(store.record);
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
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const start = (at << 2) + HEADER_BYTES;
    const end = start + arena.words[chunk][at + 2];
    const bytes = arena.bytes[chunk];
    const type = TYPE_NAMES[this.store.records.valueTypeOf(record)];
    visit(bytes, clientNameStart(bytes, start, end), end, type);
  }

  #openRecord(record: number): KeyType {
    const { arena, index } = this.store;
    const chunk = record >>> CHUNK_SHIFT;
    const at = (record & UNIT_MASK) << WORD_SHIFT;
    const words = arena.words[chunk];
    const head = words[at];
    const heapPosition = words[at + 1];
    const valueAt = (at << 2) + HEADER_BYTES + words[at + 2];
    this.#head = head;
    this.expiresAtMs = heapPosition === 0 ? 0 : index.heap.timeAt(heapPosition - 1);
    const type = typeOfRecord(arena, record, head);
    if (type === TYPE_STRING) {
      this.value.set(arena.bytes[chunk], arena.views[chunk], valueAt, valueAt + words[at + 3]);
      return 'string';
    }
    const { values } = this.store;
    const root = arena.views[chunk].getInt32(valueAt, true);
    // Avoid the dispatch table in `values`: each call here has a single target, which V8 inlines.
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
