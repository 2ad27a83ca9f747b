/**
 * Copies the keys of a range of slots for a slot migration. It produces effects, in steps, while commands continue. A
 * receiving shard that applies the whole output in order ends up with the same keys.
 *
 * A cursor advances slot by slot, and within a slot in the order of key hashes. If a command changes a key that is
 * already copied, its effect is forwarded to the receiver. An effect on any other key is not forwarded, because the
 * later copy of that key will include the change. A large value is copied in parts, and the same rule applies to its
 * elements (part-copy.ts).
 *
 * Not copied, because no effect expresses them: access times and counts, and encodings that result from a collection's
 * history (OBJECT ENCODING).
 *
 * A key is *missing* if the cursor has passed it but it is not completely copied yet, as happens with large values.
 * Only one of them is copied at a time. Invariants: the receiver has no data of a missing key, except for the parts of
 * the value that is being copied; that value belongs to a missing key.
 */
import { isLibraryOp } from '#storage/keyspace/libraries.ts';
import { type ByteWriter, equalBytes, fromLatin1, latin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { tableOf } from '#storage/keyspace/databases.ts';
import { EFFECT, EffectWriter } from '#storage/keyspace/effects/effects.ts';
import type { ElementRecorder } from '#storage/keyspace/effects/element-recorder.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import { SLOT_SPAN } from '#storage/keyspace/slot-index.ts';
import { type ValueType } from '#storage/keyspace/record.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { LoadWaiter } from '#storage/keyspace/tier/read-ahead.ts';
import type { Tier } from '#storage/keyspace/tier/tier.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { PartCopy } from './part-copy.ts';
import type { RecordReader } from './record-reader.ts';

/** Number of records that one table scan call visits. */
const FOUND_AT_ONCE = 64;
/** After this many restarts, a value is assumed to change too fast to be copied. */
const MAX_RESTARTS = 3;
const NOTHING = new Uint8Array(0);

/** A large value whose copy is in progress. */
interface Begun {
  readonly key: Uint8Array;
  readonly name: string;
  readonly type: ValueType;
  readonly parts: PartCopy;
}

type SlotCopyStore = Pick<Store, 'index' | 'locateUnchecked' | 'reader' | 'table' | 'tier'>;

export class SlotCopy {
  /** Number of keys that were copied. */
  keys = 0;
  readonly #store: SlotCopyStore;
  readonly #first: number;
  readonly #last: number;
  readonly #out: ByteWriter;
  readonly #recorder: EffectWriter;
  /** Indexed by type number; created on first use. */
  readonly #elements: (ElementRecorder | undefined)[] = [];
  readonly #effects = new EffectReader();
  /** The cursor. It has passed all earlier slots, and the keys of this slot below the hash. */
  #slot: number;
  #hash = 0;
  /** Latin-1 names of keys that the cursor has passed but that are not copied yet. They are copied next. */
  readonly #missing = new Set<string>();
  #begun: Begun | null = null;
  /** Number of restarts since a value was last completed. */
  #restarts = 0;
  #isDone = false;
  /** The cold values before this cursor (../slot-index.ts) have been requested. */
  #requestedTo = 0;
  readonly #loads = new LoadWaiter();
  readonly #found: number[] = [];
  readonly #collect = (record: number): void => {
    this.#found.push(record);
  };

  constructor(store: SlotCopyStore, first: number, last: number, out: ByteWriter) {
    this.#store = store;
    this.#first = first;
    this.#last = last;
    this.#out = out;
    this.#recorder = new EffectWriter(out);

    this.#slot = first;
  }

  /** The slot that is being copied. */
  get slot(): number {
    const begun = this.#begun;
    return begun === null ? this.#slot : tableOf(begun.key, 0, begun.key.length);
  }

  /** The copy cannot continue until the tier has loaded values or freed memory. */
  get isWaiting(): boolean {
    const { tier } = this.#store;
    return tier !== null && (this.#loads.pending > 0 || tier.mustWait || tier.refusesLoads);
  }

  /** True if writes to the current {@link slot} must pause for a while, or the copy may never finish. */
  get needsWritePause(): boolean {
    return this.#restarts >= MAX_RESTARTS;
  }

  /**
   * Forwards those effects in bytes[start, end) that concern data that is already copied. The range must contain all
   * effects since the last call. Once {@link step} has returned true, this call alone keeps the copy current.
   */
  forward(bytes: Uint8Array, start: number, end: number): void {
    const effects = this.#effects;
    effects.open(bytes, start, end);
    while (effects.next()) {
      const { op, keyStart, keyEnd } = effects;
      if (op === EFFECT.flushAll) this.#dropAll();
      else if (op === EFFECT.dropSlot) this.#drop(effects.slot);
      else if (op === EFFECT.rename || op === EFFECT.copy) this.#forwardToNewKey();
      else if (isLibraryOp(op)) continue;
      else if (!this.#hasPassed(bytes, keyStart, keyEnd)) continue;
      else if (!this.#isMissing(bytes, keyStart, keyEnd)) this.#forwardWhole();
      else this.#forwardToMissing();
    }
    this.#recorder.setCompact(false);
    // A script may have renamed a key into the range from a slot that is not copied.
    while (this.#isDone && this.#missing.size > 0) this.#copyMissing(Infinity);
  }

  /**
   * Copies about `maxBytes` of further keys. Returns true when all keys are copied. All effects so far must have been
   * forwarded, and no savepoint may still be able to roll them back.
   * @param mayBlock if false, cold values are loaded asynchronously; see {@link isWaiting}.
   */
  step(maxBytes: number, mayBlock = true): boolean {
    const { tier } = this.#store;
    const waits = tier !== null && !mayBlock;
    const out = this.#out;
    const maxLength = out.length + maxBytes;
    while (!this.#isDone && out.length < maxLength) {
      if (waits && !this.#isLoaded(tier)) break;
      if (this.#begun !== null || this.#missing.size > 0) this.#copyMissing(maxLength);
      else if (this.#slot > this.#last) this.#isDone = true;
      else if (this.#store.index.counts[this.#slot] === 0) this.#goTo(this.#slot + 1, 0);
      else this.#copySome(maxLength, waits ? this.#requestedTo - this.#slot * SLOT_SPAN : Infinity);
      tier?.relieve();
    }
    return this.#isDone;
  }

  /** Returns true if the next values are in memory. Otherwise it requests them. */
  #isLoaded(tier: Tier): boolean {
    const cursor = this.#slot * SLOT_SPAN + this.#hash;
    if (cursor >= this.#requestedTo && this.#missing.size === 0 && !this.isWaiting) {
      this.#requestedTo = tier.requestRange(cursor, this.#last, this.#loads);
    }
    return !this.isWaiting;
  }

  /**
   * Copies some keys of the slot below `endHash`, never stopping between keys with the same hash. Large and cold values
   * are only marked as missing.
   */
  #copySome(maxLength: number, endHash: number): void {
    const { table, index, reader } = this.#store;
    const found = this.#found;
    found.length = 0;
    const next = table.scan(index.rootOf(this.#slot), this.#hash, FOUND_AT_ONCE, this.#collect);
    let last = -1;
    for (const record of found) {
      const hash = table.entryHash(record) >>> 0;
      if ((this.#out.length >= maxLength || hash >= endHash) && hash !== last) {
        this.#goTo(this.#slot, hash);
        return;
      }
      reader.read(record, index.heap);
      const { bytes, start, end } = reader.key;
      if (reader.isCold || isLarge(reader)) this.#missing.add(latin1(bytes, start, end));
      else this.#copyWhole(reader);
      last = hash;
    }
    this.#goTo(next === 0 ? this.#slot + 1 : this.#slot, next);
  }

  #goTo(slot: number, hash: number): void {
    this.#slot = slot;
    this.#hash = hash;
  }

  #copyWhole(reader: RecordReader): void {
    const elements = this.#beginElements(reader);
    DECLARATIONS[reader.type].visitElements(reader, elements);
    elements.end();
    this.keys++;
  }

  /** Returns the recorder of the value's type, set to the value's key. */
  #beginElements({ type, key, encoding, expiresAtMs }: RecordReader): ElementRecorder {
    const elements = (this.#elements[type] ??= DECLARATIONS[type].createRecorder(this.#recorder));
    elements.keepsConsumerTimes = true;
    elements.begin(key, encoding, expiresAtMs);
    return elements;
  }

  /** Continues the value in progress, or else starts on the first missing key. */
  #copyMissing(maxLength: number): void {
    const { reader, index } = this.#store;
    const name = this.#begun?.name ?? this.#missing.values().next().value ?? '';
    const key = this.#begun?.key ?? fromLatin1(name);
    const record = this.#store.locateUnchecked(key, 0, key.length);
    if (record !== 0) {
      reader.read(record, index.heap);
      // If the value is now small or has another type, it was recreated in the meantime.
      const isOther = !isLarge(reader) || this.#begun?.type !== reader.type;
      if (isOther) this.#restartValue();
      if (!isLarge(reader)) this.#copyWhole(reader);
      else if (!this.#copyParts(key, name, maxLength)) return;
    }
    this.#markCopied(name);
  }

  /** Copies more of the value that the reader is at. Returns true when it is complete. */
  #copyParts(key: Uint8Array, name: string, maxLength: number): boolean {
    const { reader } = this.#store;
    const { type } = reader;
    const elements = this.#beginElements(reader);
    if (this.#begun === null) {
      const copying = {
        store: this.#store,
        key,
        out: this.#out,
        recorder: this.#recorder,
        elements,
      };
      this.#begun = { key, name, type, parts: DECLARATIONS[type].copyParts(copying) };
    }

    if (!this.#begun.parts.step(maxLength)) return false;
    this.keys++;
    elements.end();
    return true;
  }

  /** Marks the key as completely copied. */
  #markCopied(name: string): void {
    this.#missing.delete(name);
    if (this.#begun !== null && this.#begun.name !== name) return;
    this.#begun = null;
    this.#restarts = 0;
  }

  /** Deletes the partial copy of the value in progress, so that its copy restarts. */
  #restartValue(): void {
    const begun = this.#begun;
    if (begun === null) return;
    this.#erase(begun.key, 0, begun.key.length);
    this.#begun = null;
    this.#restarts++;
  }

  /** True if the cursor has passed this key. */
  #hasPassed(bytes: Uint8Array, start: number, end: number): boolean {
    const slot = tableOf(bytes, start, end);
    if (slot !== this.#slot) return slot >= this.#first && slot < this.#slot;
    return this.#hash > 0 && this.#store.table.hashOf(bytes, start, end) >>> 0 < this.#hash;
  }

  #isMissing(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#missing.size > 0 && this.#missing.has(latin1(bytes, start, end));
  }

  #isBegun(bytes: Uint8Array, start: number, end: number): boolean {
    const begun = this.#begun;
    return begun !== null && equalBytes(begun.key, 0, begun.key.length, bytes, start, end);
  }

  #forwardWhole(): void {
    const { bytes, start, end } = this.#effects;
    this.#recorder.setCompact(false);
    this.#out.raw(bytes, start, end);
  }

  /** Handles an effect on a missing key. */
  #forwardToMissing(): void {
    const effects = this.#effects;
    const { op, bytes, keyStart, keyEnd } = effects;
    if (op === EFFECT.set) {
      // The effect contains the whole value.
      this.#forwardWhole();
      this.#markCopied(latin1(bytes, keyStart, keyEnd));
      return;
    }
    if (op === EFFECT.setExpiry || !this.#isBegun(bytes, keyStart, keyEnd)) return;
    if (op === EFFECT.series) {
      // The forwarded part of the series is a series too.
      this.#recorder.setCompact(true);
      effects.enterSeries();
    } else if (
      op === EFFECT.delete ||
      op === EFFECT.expired ||
      this.#begun?.parts.forward(effects) === false
    ) {
      this.#restartValue();
    }
  }

  /** Handles RENAME and COPY. In a script, their two keys may be in different slots. */
  #forwardToNewKey(): void {
    const effects = this.#effects;
    const { op, bytes, keyStart, keyEnd } = effects;
    effects.openOperands();
    effects.readBytes();
    const { valueStart: start, valueEnd: end } = effects;
    const isCopied =
      this.#hasPassed(bytes, keyStart, keyEnd) && !this.#isMissing(bytes, keyStart, keyEnd);
    if (op === EFFECT.rename && this.#isBegun(bytes, keyStart, keyEnd)) this.#restartValue();
    if (!this.#hasPassed(bytes, start, end)) {
      if (isCopied && op === EFFECT.rename) {
        this.#recorder.begin(EFFECT.delete, bytes, keyStart, keyEnd);
      }
      return;
    }
    const name = latin1(bytes, start, end);
    if (isCopied) {
      this.#forwardWhole();
      this.#markCopied(name);
      return;
    }
    if (this.#isBegun(bytes, start, end)) this.#restartValue();
    else if (!this.#missing.has(name)) this.#erase(bytes, start, end);
    this.#missing.add(name);
  }

  /** Deletes a key that may not exist at the receiver. */
  #erase(bytes: Uint8Array, start: number, end: number): void {
    this.#recorder.set(bytes, start, end, NOTHING, 0, 0, 0, 0);
    this.#recorder.begin(EFFECT.delete, bytes, start, end);
  }

  #dropAll(): void {
    for (let slot = this.#first; slot <= Math.min(this.#slot, this.#last); slot++) this.#drop(slot);
  }

  #drop(slot: number): void {
    // This operand drops all of database 0, which is stored in the slot tables.
    if (slot === SLOT_COUNT) this.#dropAll();
    if (slot < this.#first || slot > Math.min(this.#slot, this.#last)) return;
    this.#recorder.dropSlot(slot);
    if (this.#begun !== null && this.slot === slot) this.#begun = null;
  }
}

function isLarge(reader: RecordReader): boolean {
  return DECLARATIONS[reader.type].isCopiedInParts(reader);
}
