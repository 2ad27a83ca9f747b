/**
 * Defines all effects and their encoding. An effect is a deterministic change that the primary logs and every replica
 * applies. It carries the result that the primary computed (an absolute expiry time, the sum after an increment)
 * instead of the command's arguments, so applying it needs no clock, randomness or configuration.
 *
 * An effect is one byte with its operation number ("op"), followed by its operands. Counts and the length prefixes of
 * byte strings are LEB128 integers. Times are 64-bit floats of whole milliseconds. Op numbers are stored on disk
 * permanently: a new op gets a new number, and an existing one never changes its meaning.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import type { LebReader } from '#base/leb.ts';

export const EFFECT = {
  /** key, flags, [expiry ms], value: the key becomes this string. */
  set: 1,
  /** key */
  delete: 2,
  /** key: deleted because it expired. */
  expired: 3,
  /** key, expiry ms; 0 removes the expiry. */
  setExpiry: 4,
  /** key, offset, bytes: written into the key's string, which is padded with zeros up to the offset. */
  overwrite: 5,
  /** key, field, value: creates the key if it does not exist. */
  hashSet: 6,
  /** key, field: deletes the key with its last field. */
  hashDelete: 7,
  /** key, new key */
  rename: 8,
  /** key, new key: value and expiry are copied. */
  copy: 9,
  flushAll: 10,
  /**
   * slot: deletes all its keys. The operand may also be 16384 plus a physical database (databases.ts). That form occurs
   * only in standalone mode, where every member can read it.
   */
  dropSlot: 11,
  /** key, member: creates the key if it does not exist. */
  setAdd: 12,
  /** key, member: deletes the key with its last member. Other ops that remove elements do the same. */
  setRemove: 13,
  /** key, score (64-bit float), member: adds the member or updates its score. */
  sortedSetAdd: 14,
  /** key, member */
  sortedSetRemove: 15,
  /** key, 1 for the head or 0 for the tail, element */
  listPush: 16,
  /** key, 1 or 0 as above */
  listPop: 17,
  /** key, index, element: inserted before the element at this index. */
  listInsert: 18,
  /** key, index, element */
  listReplace: 19,
  /** key, index, count */
  listRemoveRange: 20,
  /** key, count, 1 to search from the tail, element: removes `count` elements that equal it. */
  listRemoveEqual: 21,
  /** key, ID, content (node/data/stream/entries.ts): creates the key if it does not exist. IDs have 16 bytes. */
  streamAdd: 22,
  /** key, count: deletes the `count` entries with the lowest IDs. */
  streamTrim: 23,
  /** key, id */
  streamDelete: 24,
  /** key, last ID, entries added, highest deleted ID: creates the key if it does not exist. */
  streamSetIds: 25,
  /** key, group, last delivered ID, entries read: creates or updates the group, and creates the key if needed. */
  streamGroup: 26,
  /** key, group */
  streamGroupDelete: 27,
  /** key, group, consumer */
  streamConsumer: 28,
  /** key, group, consumer: deleted with its pending entries. */
  streamConsumerDelete: 29,
  /**
   * key, group, consumer, delivered at (ms), entries read, count, 1 if they are acknowledged: delivers to the consumer
   * the `count` entries after the last delivered one.
   */
  streamDeliver: 30,
  /**
   * key, group, consumer, ID, delivered at (ms), deliveries: makes the entry pending for this consumer, replacing any
   * previous owner.
   */
  streamGive: 31,
  /** key, group, id */
  streamAcknowledge: 32,
  /** key, field, expiry ms (0 for never), value: like hashSet, but sets the field's expiry; hashSet removes it. */
  hashSetUntil: 40,
  /** key, field, expiry ms; 0 removes the expiry. */
  hashExpire: 41,
  /** function library name, source: creates or replaces the library. */
  libraryPut: 50,
  /** function library name */
  libraryDelete: 51,
  /** SHA-1, source: stores a script. Format level 6. */
  scriptPut: 52,
  /** SHA-1. Format level 6. */
  scriptDelete: 53,
  /** version, content: stores the catalog of search indexes. Format level 6. */
  catalogPut: 54,
  /** version. Format level 6. */
  catalogDelete: 55,
  /** name, content: stores a record of the following state (node/following/records.ts). Format level 6. */
  followingPut: 56,
  /** name. Format level 6. */
  followingDelete: 57,
  /**
   * key, page name, offset, count, bytes: replaces `count` bytes of a JSON document's page. Creates the page and the
   * key if necessary, and deletes them when they become empty. Format level 6.
   */
  jsonPatch: 64,
} as const;

/** Operations that occur only in undo rows. Their numbers do not overlap with those of effects. */
export const UNDO = {
  /** record (u32), expiry ms: restores a deleted key. */
  restore: 0xe0,
  /** key, offset, old length, bytes: restores the part of a string that was overwritten. */
  unwrite: 0xe1,
  /** Restores the key index from before a FLUSHALL. */
  flushAll: 0xe2,
  /** Puts dropped tables back into the key index. */
  drop: 0xe3,
  /** key, previous last ID: removes the entry that was last added to a stream. */
  streamUnadd: 0xe4,
  /** key, ID, content: restores a deleted stream entry. */
  streamPut: 0xe5,
  /** key, group, previous last delivered ID and entries read, count: reverts the delivery of `count` entries. */
  streamUndeliver: 0xe6,
} as const;

export type EffectOp = (typeof EFFECT)[keyof typeof EFFECT];

/** `flags`: a byte, and a 64-bit float if its last bit is set. */
type Operand = 'bytes' | 'integer' | 'uint8' | 'float64' | 'flags';

/** The operands after the key, by op. */
const OPERANDS_OF: Readonly<Record<keyof typeof EFFECT, readonly Operand[]>> = {
  set: ['flags', 'bytes'],
  delete: [],
  expired: [],
  setExpiry: ['float64'],
  overwrite: ['integer', 'bytes'],
  hashSet: ['bytes', 'bytes'],
  hashDelete: ['bytes'],
  rename: ['bytes'],
  hashSetUntil: ['bytes', 'float64', 'bytes'],
  hashExpire: ['bytes', 'float64'],
  copy: ['bytes'],
  flushAll: [],
  dropSlot: [],
  setAdd: ['bytes'],
  setRemove: ['bytes'],
  sortedSetAdd: ['float64', 'bytes'],
  sortedSetRemove: ['bytes'],
  listPush: ['uint8', 'bytes'],
  listPop: ['uint8'],
  listInsert: ['integer', 'bytes'],
  listReplace: ['integer', 'bytes'],
  listRemoveRange: ['integer', 'integer'],
  listRemoveEqual: ['integer', 'uint8', 'bytes'],
  streamAdd: ['bytes', 'bytes'],
  streamTrim: ['integer'],
  streamDelete: ['bytes'],
  streamSetIds: ['bytes', 'float64', 'bytes'],
  streamGroup: ['bytes', 'bytes', 'float64'],
  streamGroupDelete: ['bytes'],
  streamConsumer: ['bytes', 'bytes'],
  streamConsumerDelete: ['bytes', 'bytes'],
  streamDeliver: ['bytes', 'bytes', 'float64', 'float64', 'integer', 'uint8'],
  streamGive: ['bytes', 'bytes', 'bytes', 'float64', 'integer'],
  streamAcknowledge: ['bytes', 'bytes'],
  jsonPatch: ['bytes', 'integer', 'integer', 'bytes'],
  libraryPut: ['bytes'],
  libraryDelete: [],
  scriptPut: ['bytes'],
  scriptDelete: [],
  catalogPut: ['bytes'],
  catalogDelete: [],
  followingPut: ['bytes'],
  followingDelete: [],
};

/** The operands after the key, by op number. */
export const OPERANDS: (readonly Operand[] | undefined)[] = [[]];
for (const [name, op] of Object.entries(EFFECT)) {
  OPERANDS[op] = OPERANDS_OF[name as keyof typeof EFFECT];
}

/** True if this release knows the op. */
export function isEffect(op: number): op is EffectOp {
  return op > 0 && OPERANDS[op] !== undefined;
}

/** Advances the reader from the end of an effect's key to the end of the effect. */
export function skipOperands(reader: LebReader, op: number): void {
  const operands = OPERANDS[op];
  // The applier reports unknown ops.
  if (operands === undefined) return;
  for (let i = 0; i < operands.length; i++) {
    const operand = operands[i];
    if (operand === 'bytes') reader.skip();
    else if (operand === 'integer') reader.read();
    else if (operand === 'flags') reader.at += (reader.bytes[reader.at] & 1) === 1 ? 9 : 1;
    else reader.at += operand === 'uint8' ? 1 : 8;
  }
}

/** Writes effects; one method for each op. Byte strings are given as ranges. */
export class EffectWriter {
  readonly writer: ByteWriter;

  constructor(writer: ByteWriter) {
    this.writer = writer;
  }

  /** Writes an op and its key. The methods below write the remaining operands. */
  begin(op: number, key: Uint8Array, start: number, end: number): void {
    this.writer.taggedBlock(op, viewOf(key), start, end);
  }

  /** Like {@link begin}, for a key given as a `ByteRange`. */
  beginRange(op: number, { view, start, end }: ByteRange): void {
    this.writer.taggedBlock(op, view, start, end);
  }

  /** Writes a byte string. */
  bytes(source: Uint8Array, start: number, end: number): void {
    this.writer.shortBlock(viewOf(source), start, end);
  }

  /** Writes source[start, end) as a byte string. */
  view(source: DataView, start: number, end: number): void {
    this.writer.shortBlock(source, start, end);
  }

  uint8(value: number): void {
    this.writer.uint8(value);
  }

  float64(value: number): void {
    this.writer.float64(value);
  }

  /** Writes an integer from 0 to 2^53 - 1. */
  integer(value: number): void {
    this.writer.leb128(value);
  }

  set(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    encoding: number,
    expiresAtMs: number,
  ): void {
    this.begin(EFFECT.set, key, keyStart, keyEnd);
    if (expiresAtMs === 0) {
      this.writer.uint8(encoding << 1);
    } else {
      this.writer.uint8((encoding << 1) | 1);
      this.writer.float64(expiresAtMs);
    }
    this.bytes(value, valueStart, valueEnd);
  }

  setExpiry(key: Uint8Array, start: number, end: number, expiresAtMs: number): void {
    this.begin(EFFECT.setExpiry, key, start, end);
    this.writer.float64(expiresAtMs);
  }

  flushAll(): void {
    this.writer.uint8(EFFECT.flushAll);
  }

  dropSlot(slot: number): void {
    this.writer.uint8(EFFECT.dropSlot);
    this.integer(slot);
  }
}
