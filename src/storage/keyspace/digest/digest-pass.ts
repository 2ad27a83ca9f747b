/**
 * Refreshes the cached digests (digest.ts) of a range of slots in small steps between commands, so that a later request
 * for their digest only has to hash what has changed since. One such run over the range is a *pass*. If a slot or value
 * changes while it is being hashed, the pass does not retry it and leaves it to that later request, so a pass always
 * ends. Passes may overlap.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import type { Table } from '#storage/data/table.ts';
import { TYPE_STRING } from '#storage/keyspace/record.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import { ContentDigest } from './content-digest.ts';
import { VISIT_BYTES } from './progress.ts';
import type { ValueDigest } from './value-digest.ts';

/** Number of records that one table scan call visits. */
const FOUND_AT_ONCE = 64;
/** The cost that is charged for a packed collection. */
const PACKED_BYTES = 2048;
/** A value's digest is cached only if computing it cost at least this many bytes. */
const MIN_CACHED_BYTES = 256 * 1024;

/** Keeps the results of a pass; implemented by `Digest`. */
interface DigestCache {
  beginSlot(slot: number, content: ContentDigest): boolean;
  endSlot(slot: number, content: ContentDigest): void;
  ofValue(slot: number, hash: number, name: string): ValueDigest;
  forgetValue(slot: number, hash: number): void;
}

/** The part of the store that a digest pass uses. */
export interface DigestPassStore {
  readonly table: Table;
  readonly index: SlotIndex;
  readonly reader: RecordReader;
  readonly digest: DigestCache;
  /** Slot and hash of the key located last. */
  readonly slot: number;
  readonly hash: number;
  locateKeyUnchecked(bytes: Uint8Array, start: number, end: number): number;
}

/** Adds the whole record that the reader is at. A cold value is not read. */
export function addRecord(reader: RecordReader, content: ContentDigest): void {
  if (reader.isCold) {
    content.addSum(reader.coldDigest);
    return;
  }
  content.begin(reader.type, reader.expiresAtMs, reader.key);
  DECLARATIONS[reader.type].visitElements(reader, content);
}

export class DigestPass {
  readonly #store: DigestPassStore;
  readonly #last: number;
  #slot: number;
  #isBegun = false;
  /** The scan cursor: keys of the slot from this hash on are not visited yet. -1 when the scan is done. */
  #hash = 0;
  /** Large values that were found and are not digested yet. The last one is in progress. */
  readonly #large: string[] = [];
  #value: ValueDigest | null = null;
  readonly #content = new ContentDigest();
  #leftBytes = 0;

  constructor(store: DigestPassStore, first: number, last: number) {
    this.#store = store;
    this.#slot = first;
    this.#last = last;
  }

  /** Digests about `maxBytes`. Returns true when the pass is complete. */
  step(maxBytes: number): boolean {
    const { digest, table, index } = this.#store;
    this.#leftBytes = maxBytes;
    while (this.#slot <= this.#last && this.#leftBytes > 0) {
      if (!this.#isBegun) {
        this.#isBegun = digest.beginSlot(this.#slot, this.#content);
        if (!this.#isBegun) this.#slot++;
      } else if (this.#large.length > 0) {
        this.#digestLarge();
      } else if (this.#hash >= 0) {
        const next = table.scan(index.rootOf(this.#slot), this.#hash, FOUND_AT_ONCE, this.#found);
        this.#hash = next === 0 ? -1 : next;
      } else {
        digest.endSlot(this.#slot++, this.#content);
        this.#content.clear();
        this.#isBegun = false;
        this.#hash = 0;
      }
    }
    return this.#slot > this.#last;
  }

  readonly #found = (record: number): void => {
    const { reader, index } = this.#store;
    reader.read(record, index.heap);
    const { key, type } = reader;
    this.#leftBytes -= VISIT_BYTES + key.length;
    if (reader.isLarge) {
      this.#large.push(latin1(key.bytes, key.start, key.end));
      return;
    }
    addRecord(reader, this.#content);
    if (reader.isCold) return;
    this.#leftBytes -= type === TYPE_STRING ? reader.value.length : PACKED_BYTES;
  };

  #digestLarge(): void {
    const store = this.#store;
    const { reader, digest } = store;
    const name = this.#large[this.#large.length - 1];
    const record = store.locateKeyUnchecked(fromLatin1(name), 0, name.length);
    if (record !== 0) reader.read(record, store.index.heap);
    if (record !== 0 && reader.isLarge) {
      const value = digest.ofValue(store.slot, store.hash, name);
      // If the key changed since the last step, `value` is a different object.
      this.#value ??= value;
      if (value === this.#value && !this.#continueValue(value)) return;
      if (value.bytes < MIN_CACHED_BYTES) digest.forgetValue(store.slot, store.hash);
    } else if (record !== 0) {
      // A spill, or a load that packed the value, leaves the slot clean.
      addRecord(reader, this.#content);
    }
    this.#large.pop();
    this.#value = null;
  }

  /** Digests more of the value. Returns true when all of it is added. */
  #continueValue(value: ValueDigest): boolean {
    const { bytes } = value;
    if (!value.isDone) value.step(this.#store.reader, this.#leftBytes);
    this.#leftBytes -= value.bytes - bytes;
    if (value.isDone) this.#content.addSum(value.content.sum);
    return value.isDone;
  }
}
