/**
 * Estimates the memory that records need in a member, for each slot, without storing them. The size of a file is no
 * substitute: short set members take four times as much in memory, and stream entries less than half. The constants
 * follow the layouts in storage/data; job/restore-memory.slow.test.ts compares the result with a real keyspace.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteReader } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { blockBytes } from '#storage/data/arena.ts';
import { SINGLE_HEADER_BYTES } from '#storage/data/json/page-map.ts';
import { ID_BYTES, PART } from '#storage/data/stream/parts.ts';
import { estimateTableBytes } from '#storage/data/table-segments.ts';
import { TABLE_COUNT, tableOf } from '#storage/keyspace/databases.ts';
import { EXTENDED_TAG, HEADER_BYTES, ROOT_BYTES, TYPE_JSON } from '#storage/keyspace/record.ts';
import type { RecordHead, RecordVisitor } from '#storage/keyspace/transfer/record-visitor.ts';

const EXPIRY_BYTES = 12;
const TREE_NODE_BYTES = 1024;
const LIST_HEADER_BYTES = 16;
/** The share of a list's blocks that its elements fill. */
const LIST_FILL = 0.93;
/** A hash, set or sorted set within these limits is packed into one block. */
const PACKED = { elements: 64, length: 255, bytes: 4096, headerBytes: 8 };
/** The bytes that each element needs besides its content. */
const OVERHEAD = {
  packedPair: 2,
  tablePair: 8,
  packedScore: 9,
  tableScore: 16,
  scoreTree: 16,
  listElement: 2,
  streamEntry: 5,
};
const STREAM_BYTES = {
  [PART.ids]: 160,
  [PART.group]: 160,
  [PART.consumer]: 80,
  [PART.pending]: 33,
};

function lengthOf({ start, end }: ByteRange): number {
  return end - start;
}

export class MemoryEstimate {
  /** Indexed by the table of the keyspace. */
  readonly #bytes = new Float64Array(TABLE_COUNT);
  readonly #keys = new Float64Array(TABLE_COUNT);
  #table = 0;
  /** The size of the open collection in both forms. A list or stream has no table entries. */
  #packedBytes = 0;
  #entryBytes = 0;
  #entries = 0;
  #longest = 0;
  /** A JSON document with one page is one block. With more pages, it is a hash. */
  #isSinglePage = false;
  /** The total length of the field names in the previous stream entry. */
  #nameBytes = 0;

  /** Returns a visitor that counts each record and passes it to `next`. */
  observe(next: RecordVisitor): RecordVisitor {
    return {
      addString: (head, key, value) => {
        this.#addKey(head, key, lengthOf(value));
        return next.addString(head, key, value);
      },
      begin: (head, key, size) => {
        // The record of an extended type ends with its type number.
        this.#addKey(head, key, ROOT_BYTES + Number(head.type > EXTENDED_TAG));
        this.#isSinglePage = head.type === TYPE_JSON && size === 1;
        this.#packedBytes = this.#entryBytes = this.#entries = this.#longest = this.#nameBytes = 0;
        return next.begin(head, key, size);
      },
      end: () => {
        this.#bytes[this.#table] += this.#collectionBytes();
        next.end();
      },
      addField: (field, value) => {
        this.#addEntry(lengthOf(field), lengthOf(value), OVERHEAD.packedPair, OVERHEAD.tablePair);
        return next.addField(field, value);
      },
      addMember: (member) => {
        this.#addEntry(lengthOf(member), 0, OVERHEAD.packedPair, OVERHEAD.tablePair);
        return next.addMember(member);
      },
      addScored: (score, member) => {
        this.#addEntry(lengthOf(member), 0, OVERHEAD.packedScore, OVERHEAD.tableScore);
        this.#entryBytes += this.#entries === 1 ? TREE_NODE_BYTES : OVERHEAD.scoreTree;
        return next.addScored(score, member);
      },
      addPart: (part) => {
        this.#packedBytes += this.#streamPartBytes(part);
        return next.addPart(part);
      },
      addElement: (element) => {
        this.#packedBytes ||= LIST_HEADER_BYTES;
        this.#packedBytes += (lengthOf(element) + OVERHEAD.listElement) / LIST_FILL;
        next.addElement(element);
      },
    };
  }

  /** Returns the bytes of each slot. Databases 1 to 15 count as slot 0, because their shard owns all slots. */
  bySlot(): Float64Array {
    const slots = new Float64Array(SLOT_COUNT);
    for (const [table, bytes] of this.#bytes.entries()) {
      slots[table < SLOT_COUNT ? table : 0] += bytes + estimateTableBytes(this.#keys[table]);
    }
    return slots;
  }

  #addKey({ expiresAtMs }: RecordHead, key: ByteRange, valueBytes: number): void {
    this.#table = tableOf(key.bytes, key.start, key.end);
    this.#keys[this.#table]++;
    this.#bytes[this.#table] +=
      blockBytes(HEADER_BYTES + lengthOf(key) + valueBytes) +
      (expiresAtMs === 0 ? 0 : EXPIRY_BYTES);
  }

  #addEntry(name: number, value: number, packedOverhead: number, tableOverhead: number): void {
    this.#entries++;
    this.#longest = Math.max(this.#longest, name, value);
    this.#packedBytes += name + value + packedOverhead;
    this.#entryBytes += blockBytes(name + value + tableOverhead);
  }

  #collectionBytes(): number {
    if (this.#isSinglePage) return blockBytes(SINGLE_HEADER_BYTES + this.#longest);
    const bytes = PACKED.headerBytes + Math.ceil(this.#packedBytes);
    if (bytes <= PACKED.bytes && this.#entries <= PACKED.elements && this.#longest <= PACKED.length)
      return blockBytes(bytes);
    return this.#entries === 0 ? bytes : this.#entryBytes + estimateTableBytes(this.#entries);
  }

  /** Consecutive entries share their field names. Names of the same total length are assumed to be the same. */
  #streamPartBytes({ bytes, start, end }: ByteRange): number {
    const reader = new ByteReader(bytes, start, end);
    const kind = reader.uint8() as (typeof PART)[keyof typeof PART];
    if (kind !== PART.entry) return STREAM_BYTES[kind];
    reader.skip(ID_BYTES);
    const fields = reader.leb128();
    const contentBytes = reader.left;
    let nameBytes = 0;
    for (let field = 0; field < fields; field++) {
      const before = reader.left;
      reader.skipShortBlock();
      nameBytes += before - reader.left;
      reader.skipShortBlock();
    }
    const sharedBytes = nameBytes === this.#nameBytes ? nameBytes : 0;
    this.#nameBytes = nameBytes;
    return OVERHEAD.streamEntry + contentBytes - sharedBytes;
  }
}
