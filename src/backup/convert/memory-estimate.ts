/**
 * Estimates the memory that records need in a member, for each slot, without storing them. The size of a file is no
 * substitute: short set members take four times as much in memory, and stream entries less than half. The constants
 * follow the layouts in storage/data; job/restore-memory.slow.test.ts compares the result with a real keyspace.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { equalBytes, utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { keyPrefixOf } from '#protocol/capture/names.ts';
import { blockBytes } from '#storage/data/arena.ts';
import { SINGLE_HEADER_BYTES } from '#storage/data/json/page-map.ts';
import { MAX_IN_LEAF, NODE_BYTES } from '#storage/data/sorted-set/score-nodes.ts';
import { estimateTableBytes } from '#storage/data/table-segments.ts';
import { TABLE_COUNT, tableOf } from '#storage/keyspace/databases.ts';
import {
  ENCODING_TIMED,
  EXTENDED_TAG,
  HEADER_BYTES,
  ROOT_BYTES,
  TIMED_BYTES,
  TYPE_HASH,
  TYPE_JSON,
  TYPE_STREAM,
  TYPE_STRING,
  type ValueType,
} from '#storage/keyspace/record.ts';
import { MAX_VALUE_BYTES, MIN_VALUE_BYTES } from '#storage/keyspace/tier/cold-records.ts';
import { STUB_VALUE_BYTES } from '#storage/keyspace/tier/stub.ts';
import type {
  RecordHead,
  RecordPartVisitor,
  RecordVisitor,
} from '#storage/keyspace/transfer/record-visitor.ts';
import { ChainSize } from './chain-size.ts';
import { NULL_VISITOR } from './null-visitor.ts';

/** Loaded data takes at most this many times its estimate. */
export const ESTIMATE_MARGIN = 1.1;

/** Any root other than 0. */
const STAGED_LIST = 1;
const EXPIRY_BYTES = 12;
/** The arena rounds a block up by at most this part. */
const SIZE_CLASS_STEP = 1 / 8;
/** A hash, set or sorted set within these limits is packed into one block. */
const PACKED = { elements: 64, length: 255, bytes: 4096, headerBytes: 8 };
/** The bytes that each element needs besides its content. */
const OVERHEAD = {
  packedPair: 2,
  tablePair: 8,
  packedScore: 9,
  tableScore: 16,
  scoreTree: 16,
};

/** Databases 1 to 15 count as slot 0, because their shard owns all slots. */
function slotOf(table: number): number {
  return table < SLOT_COUNT ? table : 0;
}

function lengthOf({ start, end }: ByteRange): number {
  return end - start;
}

function startsWith(key: ByteRange, prefix: Uint8Array): boolean {
  const end = Math.min(key.end, key.start + prefix.length);
  return equalBytes(key.bytes, key.start, end, prefix, 0, prefix.length);
}

/** The estimated bytes of each slot. */
export interface SlotMemory {
  readonly loaded: Float64Array;
  /** The part that stays in memory with data tiering: keys, stubs and the values that cannot spill. */
  readonly resident: Float64Array;
}

export function sumOfSlots(bytes: Float64Array, slots: readonly SlotRange[]): number {
  let sum = 0;
  for (const [first, last] of slots)
    for (let slot = first; slot <= last; slot++) sum += bytes[slot];
  return sum;
}

export class MemoryEstimate {
  /** Indexed by the table of the keyspace. */
  readonly #loadedBytes = new Float64Array(TABLE_COUNT);
  readonly #residentBytes = new Float64Array(TABLE_COUNT);
  readonly #keys = new Float64Array(TABLE_COUNT);
  /** The value that is being read, and the object that all whole values reuse. */
  #value = new ValueSize();
  #whole = this.#value;
  /** The values that arrive in parts, by the result of `keepOpen`. */
  readonly #open = new Map<number, ValueSize>();
  #keptOpen = 0;
  readonly #capturePrefixes: readonly Uint8Array[];
  /** The bytes that the keys of each change capture take in each slot. */
  readonly captureBytes: readonly Float64Array[];
  /** The most by which the loaded data of each slot can exceed its size in the source member. */
  readonly growthBytes = new Float64Array(SLOT_COUNT);

  /** @param captures the names of the captures for {@link captureBytes} */
  constructor(captures: readonly string[] = []) {
    this.#capturePrefixes = captures.map((name) => utf8(keyPrefixOf(name)));
    this.captureBytes = captures.map(() => new Float64Array(SLOT_COUNT));
  }

  /** Returns a visitor that counts each record and passes it to `next`. */
  observe(next: RecordVisitor): RecordVisitor {
    return {
      addString: (head, key, value) => {
        this.#begin(head, key, lengthOf(value));
        this.#count(this.#value);
        return next.addString(head, key, value);
      },
      begin: (head, key, size) => {
        this.#begin(head, key, size);
        return next.begin(head, key, size);
      },
      end: () => {
        if (this.#value === this.#whole) this.#count(this.#value);
        next.end();
      },
      addField: (field, value) => {
        this.#value.addPair(lengthOf(field), lengthOf(value));
        return next.addField(field, value);
      },
      addMember: (member) => {
        this.#value.addPair(lengthOf(member), 0);
        return next.addMember(member);
      },
      addScored: (score, member) => {
        this.#value.addScored(lengthOf(member));
        return next.addScored(score, member);
      },
      addPart: (part) => this.#value.chain.addStreamPart(part) && next.addPart(part),
      addElement: (element) => {
        this.#value.chain.addListElement(lengthOf(element));
        next.addElement(element);
      },
    };
  }

  /** Returns a visitor that counts the records of snapshot files. A large value counts after its last part. */
  snapshotVisitor(): RecordPartVisitor {
    const openValue = (number: number): ValueSize => {
      const value = this.#open.get(number);
      invariant(value !== undefined, 'a part belongs to an open value');
      return value;
    };
    const visitor = this.observe(NULL_VISITOR);
    return {
      ...visitor,
      beginString: (head, key, length) => visitor.begin(head, key, length),
      writeString() {},
      keepOpen: () => {
        this.#open.set(++this.#keptOpen, this.#value);
        this.#whole = new ValueSize();
        return this.#keptOpen;
      },
      resume: (number) => {
        this.#value = openValue(number);
      },
      complete: (number) => {
        this.#count(openValue(number));
        this.#open.delete(number);
      },
      beginStagedList: () => STAGED_LIST,
      addToStagedList: (root, element) => {
        visitor.addElement(element);
        return root;
      },
      appendStagedList() {},
    };
  }

  bySlot(): SlotMemory {
    const loaded = new Float64Array(SLOT_COUNT);
    const resident = new Float64Array(SLOT_COUNT);
    for (let table = 0; table < TABLE_COUNT; table++) {
      const slot = slotOf(table);
      const indexBytes = estimateTableBytes(this.#keys[table]);
      loaded[slot] += this.#loadedBytes[table] + indexBytes;
      resident[slot] += this.#residentBytes[table] + indexBytes;
    }
    return { loaded, resident };
  }

  #begin(head: RecordHead, key: ByteRange, size: number): void {
    this.#value = this.#whole;
    this.#value.begin(head, key, size);
    // The events are in streams. The other keys of a capture are outside its reservation.
    this.#value.capture =
      head.type === TYPE_STREAM
        ? this.#capturePrefixes.findIndex((prefix) => startsWith(key, prefix))
        : -1;
  }

  #count(value: ValueSize): void {
    const { table, expiryBytes, loadedBytes } = value;
    this.#keys[table]++;
    if (value.capture >= 0) this.captureBytes[value.capture][table] += loadedBytes;
    else if (value.chain.hasGaps) this.growthBytes[slotOf(table)] += loadedBytes * SIZE_CLASS_STEP;
    this.#loadedBytes[table] += loadedBytes + expiryBytes;
    this.#residentBytes[table] += (value.maySpill ? value.stubBytes : loadedBytes) + expiryBytes;
  }
}

/** Adds up the size of one key and its value. */
class ValueSize {
  table = 0;
  /** The index of the change capture that owns the key, or -1. */
  capture = -1;
  expiryBytes = 0;
  #type: ValueType = TYPE_STRING;
  #hasFieldExpiry = false;
  #keyBytes = 0;
  /** The length of a string, or the number of elements. */
  #size = 0;
  /** The size of a hash, set or sorted set in both forms. */
  #packedBytes = 0;
  #entryBytes = 0;
  #entries = 0;
  #longest = 0;
  readonly chain = new ChainSize();

  begin({ type, encoding, expiresAtMs }: RecordHead, key: ByteRange, size: number): void {
    this.table = tableOf(key.bytes, key.start, key.end);
    this.#type = type;
    this.#hasFieldExpiry = type === TYPE_HASH && (encoding & ENCODING_TIMED) !== 0;
    this.expiryBytes = expiresAtMs !== 0 || this.#hasFieldExpiry ? EXPIRY_BYTES : 0;
    this.#keyBytes = HEADER_BYTES + lengthOf(key);
    this.#size = size;
    this.#packedBytes = this.#entryBytes = this.#entries = this.#longest = 0;
    this.chain.reset();
  }

  addPair(name: number, value: number): void {
    this.#addEntry(name, value, OVERHEAD.packedPair, OVERHEAD.tablePair);
  }

  addScored(member: number): void {
    this.#addEntry(member, 0, OVERHEAD.packedScore, OVERHEAD.tableScore);
    // The first split adds a leaf and a root. Later nodes are averaged over their entries.
    if (this.#entries === 1) this.#entryBytes += NODE_BYTES;
    else if (this.#entries === MAX_IN_LEAF + 1) this.#entryBytes += 2 * NODE_BYTES;
    else if (this.#entries > 1.5 * MAX_IN_LEAF) this.#entryBytes += OVERHEAD.scoreTree;
  }

  get loadedBytes(): number {
    if (this.#type === TYPE_STRING) return blockBytes(this.#keyBytes + this.#size);
    const rootBytes = this.#hasFieldExpiry ? TIMED_BYTES : ROOT_BYTES;
    // The record of an extended type ends with its type number.
    const recordBytes = this.#keyBytes + rootBytes + Number(this.#type > EXTENDED_TAG);
    return blockBytes(recordBytes) + this.#collectionBytes();
  }

  get stubBytes(): number {
    return blockBytes(this.#keyBytes + STUB_VALUE_BYTES);
  }

  /** Follows `ColdRecords.isEligible`. */
  get maySpill(): boolean {
    if (this.#type === TYPE_STREAM || this.#hasFieldExpiry) return false;
    const bytes = this.#type === TYPE_STRING ? this.#size : this.#collectionBytes();
    return bytes >= MIN_VALUE_BYTES && bytes <= MAX_VALUE_BYTES;
  }

  #addEntry(name: number, value: number, packedOverhead: number, tableOverhead: number): void {
    this.#entries++;
    this.#longest = Math.max(this.#longest, name, value);
    this.#packedBytes += name + value + packedOverhead;
    this.#entryBytes += blockBytes(name + value + tableOverhead);
  }

  #collectionBytes(): number {
    if (this.#entries === 0) return this.chain.bytes;
    // A JSON document with one page is one block. With more pages, it is a hash.
    if (this.#type === TYPE_JSON && this.#size === 1)
      return blockBytes(SINGLE_HEADER_BYTES + this.#longest);
    const bytes = PACKED.headerBytes + this.#packedBytes;
    if (bytes <= PACKED.bytes && this.#entries <= PACKED.elements && this.#longest <= PACKED.length)
      return blockBytes(bytes);
    return this.#entryBytes + estimateTableBytes(this.#entries);
  }
}
