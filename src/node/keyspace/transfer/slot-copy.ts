/**
 * Copies the keys of some slots as effects, in steps, while commands go on: who applies all that comes out, from the
 * beginning and in this order, has the same keys.
 *
 * It goes through the slots, and in each in the order of hashes. What changes a key that was copied is passed on; what
 * changes one that was not is left out, since the copy will have it. A large value is copied in parts, and the same is
 * true of its elements (part-copy.ts).
 *
 * Left out, because no effect says it: when and how often keys were used, and encodings that a collection owes to what
 * it once was (OBJECT ENCODING).
 *
 * Invariants: whoever applies it has nothing of a key that is missing, but for the parts of the one under way; a value
 * that is begun is one of a missing key.
 */
import { type ByteWriter, equalBytes, fromLatin1, latin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { tableOf } from '#node/keyspace/databases.ts';
import { EFFECT, EffectWriter } from '#node/keyspace/effects/effects.ts';
import type { ElementRecorder } from '#node/keyspace/effects/element-recorder.ts';
import { EffectReader } from '#node/keyspace/effects/reader.ts';
import type { ValueType } from '#node/keyspace/record.ts';
import type { Store } from '#node/keyspace/store.ts';
import { DECLARATIONS } from '#node/keyspace/types/declarations.ts';
import type { PartCopy } from './part-copy.ts';
import type { RecordReader } from './record-reader.ts';

/** Records that are looked for at a time. */
const FOUND_AT_ONCE = 64;
/** A value that had to be begun anew so often does not get through while it changes. */
const MOST_BEGINNINGS = 3;
const NOTHING = new Uint8Array(0);

/** A large value that is under way. */
interface Begun {
  readonly key: Uint8Array;
  readonly name: string;
  readonly type: ValueType;
  readonly parts: PartCopy;
}

type SlotCopyStore = Pick<Store, 'index' | 'locateUnchecked' | 'reader' | 'table'>;

export class SlotCopy {
  /** How many keys were copied. */
  keys = 0;
  readonly #store: SlotCopyStore;
  readonly #first: number;
  readonly #last: number;
  readonly #out: ByteWriter;
  readonly #recorder: EffectWriter;
  /** Indexed by type number; created on first use. */
  readonly #elements: (ElementRecorder | undefined)[] = [];
  readonly #effects = new EffectReader();
  /** All keys were copied of the slots before this one, and of this one those below the hash. */
  #slot: number;
  #hash = 0;
  /** But these, one character a byte, were not: they are copied next. */
  readonly #missing = new Set<string>();
  #begun: Begun | null = null;
  /** How often a value was begun anew, since one was through. */
  #beginnings = 0;
  #isDone = false;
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

  /** The slot that is copied now. */
  get slot(): number {
    const begun = this.#begun;
    return begun === null ? this.#slot : tableOf(begun.key, 0, begun.key.length);
  }

  /** The {@link slot} that is copied now must not change for a while, or the copy may never get through. */
  get needsWritePause(): boolean {
    return this.#beginnings >= MOST_BEGINNINGS;
  }

  /**
   * Appends what concerns what was copied of the recorded effects bytes[start, end): of all that were made since the
   * last call. When {@link step} has said that all is copied, nothing else is to be done.
   */
  pass(bytes: Uint8Array, start: number, end: number): void {
    const effects = this.#effects;
    effects.open(bytes, start, end);
    while (effects.next()) {
      const { op, keyStart, keyEnd } = effects;
      if (op === EFFECT.flushAll) this.#dropAll();
      else if (op === EFFECT.dropSlot) this.#drop(effects.slot);
      else if (op === EFFECT.rename || op === EFFECT.copy) this.#passToNewKey();
      else if (op === EFFECT.libraryPut || op === EFFECT.libraryDelete) continue;
      else if (!this.#hasPassed(bytes, keyStart, keyEnd)) continue;
      else if (!this.#isMissing(bytes, keyStart, keyEnd)) this.#passWhole();
      else this.#passToMissing();
    }
    // a key that a script has renamed may have come from slots that are not copied
    while (this.#isDone && this.#missing.size > 0) this.#copyMissing(Infinity);
  }

  /**
   * Copies further keys, about so many bytes; true when all are copied. All effects made until now have been passed,
   * and none of them can be taken back by a savepoint.
   */
  step(maxBytes: number): boolean {
    const out = this.#out;
    const most = out.length + maxBytes;
    while (!this.#isDone && out.length < most) {
      if (this.#begun !== null || this.#missing.size > 0) this.#copyMissing(most);
      else if (this.#slot > this.#last) this.#isDone = true;
      else if (this.#store.index.counts[this.#slot] === 0) this.#goTo(this.#slot + 1, 0);
      else this.#copySome(most);
    }
    return this.#isDone;
  }

  /** Copies some keys of the slot: all that have the same hash, or none. Large ones are missing after that. */
  #copySome(most: number): void {
    const { table, index, reader } = this.#store;
    const found = this.#found;
    found.length = 0;
    const next = table.scan(index.rootOf(this.#slot), this.#hash, FOUND_AT_ONCE, this.#collect);
    let last = -1;
    for (const record of found) {
      const hash = table.entryHash(record) >>> 0;
      if (this.#out.length >= most && hash !== last) {
        this.#goTo(this.#slot, hash);
        return;
      }
      reader.read(record, index.heap);
      const { bytes, start, end } = reader.key;
      if (isLarge(reader)) this.#missing.add(latin1(bytes, start, end));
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
    DECLARATIONS[reader.type].give(reader, elements);
    elements.end();
    this.keys++;
  }

  /** Returns the recorder of the value's type, set to the value's key. */
  #beginElements({ type, key, encoding, expiresAtMs }: RecordReader): ElementRecorder {
    const elements = (this.#elements[type] ??= DECLARATIONS[type].createRecorder(this.#recorder));
    elements.begin(key, encoding, expiresAtMs);
    return elements;
  }

  /** Copies the missing key that is under way, or the first: as a whole, or more of it. */
  #copyMissing(most: number): void {
    const { reader, index } = this.#store;
    const name = this.#begun?.name ?? this.#missing.values().next().value ?? '';
    const key = this.#begun?.key ?? fromLatin1(name);
    const record = this.#store.locateUnchecked(key, 0, key.length);
    if (record !== 0) {
      reader.read(record, index.heap);
      // one that became small, or of another type, was made anew meanwhile
      const isOther = !isLarge(reader) || this.#begun?.type !== reader.type;
      if (isOther) this.#beginAnew();
      if (!isLarge(reader)) this.#copyWhole(reader);
      else if (!this.#copyParts(key, name, most)) return;
    }
    this.#through(name);
  }

  /** Copies more of the value that the reader is at; true when that was all. */
  #copyParts(key: Uint8Array, name: string, most: number): boolean {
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

    if (!this.#begun.parts.step(most)) return false;
    this.keys++;
    elements.end();
    return true;
  }

  /** The key of this name is not missing any more. */
  #through(name: string): void {
    this.#missing.delete(name);
    if (this.#begun !== null && this.#begun.name !== name) return;
    this.#begun = null;
    this.#beginnings = 0;
  }

  /** What there is of the copy of the value under way is no good. */
  #beginAnew(): void {
    const begun = this.#begun;
    if (begun === null) return;
    this.#erase(begun.key, 0, begun.key.length);
    this.#begun = null;
    this.#beginnings++;
  }

  /** Has the copy passed the place of this key? */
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

  #passWhole(): void {
    const { bytes, start, end } = this.#effects;
    this.#out.raw(bytes, start, end);
  }

  /** An effect on a missing key. */
  #passToMissing(): void {
    const effects = this.#effects;
    const { op, bytes, keyStart, keyEnd } = effects;
    if (op === EFFECT.set) {
      // it brings the whole value
      this.#passWhole();
      this.#through(latin1(bytes, keyStart, keyEnd));
      return;
    }
    if (op === EFFECT.setExpiry || !this.#isBegun(bytes, keyStart, keyEnd)) return;
    if (
      op === EFFECT.delete ||
      op === EFFECT.expired ||
      this.#begun?.parts.pass(effects) === false
    ) {
      this.#beginAnew();
    }
  }

  /** RENAME and COPY, whose keys may be in different slots if a script has done it. */
  #passToNewKey(): void {
    const effects = this.#effects;
    const { op, bytes, keyStart, keyEnd } = effects;
    effects.openOperands();
    effects.readBytes();
    const { valueStart: start, valueEnd: end } = effects;
    const isCopied =
      this.#hasPassed(bytes, keyStart, keyEnd) && !this.#isMissing(bytes, keyStart, keyEnd);
    if (op === EFFECT.rename && this.#isBegun(bytes, keyStart, keyEnd)) this.#beginAnew();
    if (!this.#hasPassed(bytes, start, end)) {
      if (isCopied && op === EFFECT.rename) {
        this.#recorder.begin(EFFECT.delete, bytes, keyStart, keyEnd);
      }
      return;
    }
    const name = latin1(bytes, start, end);
    if (isCopied) {
      this.#passWhole();
      this.#through(name);
      return;
    }
    if (this.#isBegun(bytes, start, end)) this.#beginAnew();
    else if (!this.#missing.has(name)) this.#erase(bytes, start, end);
    this.#missing.add(name);
  }

  /** Deletes a key, which may be there or not. */
  #erase(bytes: Uint8Array, start: number, end: number): void {
    this.#recorder.set(bytes, start, end, NOTHING, 0, 0, 0, 0);
    this.#recorder.begin(EFFECT.delete, bytes, start, end);
  }

  #dropAll(): void {
    for (let slot = this.#first; slot <= Math.min(this.#slot, this.#last); slot++) this.#drop(slot);
  }

  #drop(slot: number): void {
    // all keys of the database that has slots
    if (slot === SLOT_COUNT) this.#dropAll();
    if (slot < this.#first || slot > Math.min(this.#slot, this.#last)) return;
    this.#recorder.dropSlot(slot);
    if (this.#begun !== null && this.slot === slot) this.#begun = null;
  }
}

function isLarge(reader: RecordReader): boolean {
  return DECLARATIONS[reader.type].isCopiedInParts(reader);
}
