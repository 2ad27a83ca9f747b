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
  /** key, ID, content (storage/data/stream/entries.ts): creates the key if it does not exist. IDs have 16 bytes. */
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
   * the `count` entries after the last delivered one. With a count of 0, the two numbers are the consumer's seen time and
   * active time, which a member below format level 9 ignores.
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
  /** SHA-1, source: stores a script. */
  scriptPut: 52,
  /** SHA-1 */
  scriptDelete: 53,
  /** version, content: stores the catalog of search indexes. */
  catalogPut: 54,
  /** version */
  catalogDelete: 55,
  /** name, content: stores a record of the following state (storage/following/records.ts). */
  followingPut: 56,
  /** name */
  followingDelete: 57,
  /**
   * key, page name, offset, count, bytes: replaces `count` bytes of a JSON document's page. Creates the page and the
   * key if necessary, and deletes them when they become empty.
   */
  jsonPatch: 64,
  /**
   * key, count (u16), and that many effects on elements of the key's collection, each as its op and its operands
   * without the key.
   */
  series: 70,
  /**
   * key, score and member, score and member: removes the members from the first pair to the second, inclusive. Neither
   * they nor the key need exist, so the effect also fits a partial copy of the sorted set.
   */
  sortedSetRemoveRange: 71,
  /**
   * key, page number, bytes: replaces a page of a Bloom filter, or deletes it if there are no bytes. Page 0 is the
   * header, and creates the key if it does not exist.
   */
  bloomPage: 80,
  /** key, hash of an item (16 bytes): sets its bits in the filter's last layer, and counts it. */
  bloomAdd: 81,
} as const;

export const MAX_SERIES_COUNT = 0xffff;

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
  /** key, hash of an item, a byte for each of its bits that is 1 if the bit was clear: reverts `bloomAdd`. */
  bloomUnadd: 0xf0,
} as const;

export type EffectOp = (typeof EFFECT)[keyof typeof EFFECT];

/** `flags`: a byte, and a 64-bit float if its last bit is set. */
type Operand = 'bytes' | 'integer' | 'uint8' | 'float64' | 'flags' | 'series';

interface EffectProperties {
  /** The effect changes elements of the key's collection, the key as a whole, or no single key. */
  readonly scope: 'element' | 'key' | 'shard';
  /** The effect may add far more memory than its own size. */
  readonly mayExpand: boolean;
  /** The operands after the key. */
  readonly operands: readonly Operand[];
}

const PROPERTIES: Readonly<Record<keyof typeof EFFECT, EffectProperties>> = {
  set: { scope: 'key', mayExpand: false, operands: ['flags', 'bytes'] },
  delete: { scope: 'key', mayExpand: false, operands: [] },
  expired: { scope: 'key', mayExpand: false, operands: [] },
  setExpiry: { scope: 'key', mayExpand: false, operands: ['float64'] },
  overwrite: { scope: 'key', mayExpand: true, operands: ['integer', 'bytes'] },
  hashSet: { scope: 'element', mayExpand: false, operands: ['bytes', 'bytes'] },
  hashDelete: { scope: 'element', mayExpand: false, operands: ['bytes'] },
  rename: { scope: 'key', mayExpand: false, operands: ['bytes'] },
  hashSetUntil: {
    scope: 'element',
    mayExpand: false,
    operands: ['bytes', 'float64', 'bytes'],
  },
  hashExpire: { scope: 'element', mayExpand: false, operands: ['bytes', 'float64'] },
  copy: { scope: 'key', mayExpand: true, operands: ['bytes'] },
  flushAll: { scope: 'shard', mayExpand: false, operands: [] },
  dropSlot: { scope: 'shard', mayExpand: false, operands: [] },
  setAdd: { scope: 'element', mayExpand: false, operands: ['bytes'] },
  setRemove: { scope: 'element', mayExpand: false, operands: ['bytes'] },
  sortedSetAdd: { scope: 'element', mayExpand: false, operands: ['float64', 'bytes'] },
  sortedSetRemove: { scope: 'element', mayExpand: false, operands: ['bytes'] },
  listPush: { scope: 'element', mayExpand: false, operands: ['uint8', 'bytes'] },
  listPop: { scope: 'element', mayExpand: false, operands: ['uint8'] },
  listInsert: { scope: 'element', mayExpand: false, operands: ['integer', 'bytes'] },
  listReplace: { scope: 'element', mayExpand: false, operands: ['integer', 'bytes'] },
  listRemoveRange: {
    scope: 'element',
    mayExpand: false,
    operands: ['integer', 'integer'],
  },
  listRemoveEqual: {
    scope: 'element',
    mayExpand: false,
    operands: ['integer', 'uint8', 'bytes'],
  },
  streamAdd: { scope: 'element', mayExpand: false, operands: ['bytes', 'bytes'] },
  streamTrim: { scope: 'element', mayExpand: false, operands: ['integer'] },
  streamDelete: { scope: 'element', mayExpand: false, operands: ['bytes'] },
  streamSetIds: {
    scope: 'element',
    mayExpand: false,
    operands: ['bytes', 'float64', 'bytes'],
  },
  streamGroup: {
    scope: 'element',
    mayExpand: false,
    operands: ['bytes', 'bytes', 'float64'],
  },
  streamGroupDelete: { scope: 'element', mayExpand: false, operands: ['bytes'] },
  streamConsumer: { scope: 'element', mayExpand: false, operands: ['bytes', 'bytes'] },
  streamConsumerDelete: {
    scope: 'element',
    mayExpand: false,
    operands: ['bytes', 'bytes'],
  },
  streamDeliver: {
    scope: 'element',
    mayExpand: false,
    operands: ['bytes', 'bytes', 'float64', 'float64', 'integer', 'uint8'],
  },
  streamGive: {
    scope: 'element',
    mayExpand: false,
    operands: ['bytes', 'bytes', 'bytes', 'float64', 'integer'],
  },
  streamAcknowledge: { scope: 'element', mayExpand: false, operands: ['bytes', 'bytes'] },
  jsonPatch: {
    scope: 'element',
    mayExpand: false,
    operands: ['bytes', 'integer', 'integer', 'bytes'],
  },
  bloomPage: { scope: 'element', mayExpand: false, operands: ['integer', 'bytes'] },
  bloomAdd: { scope: 'element', mayExpand: true, operands: ['bytes'] },
  series: { scope: 'key', mayExpand: true, operands: ['series'] },
  sortedSetRemoveRange: {
    scope: 'element',
    mayExpand: false,
    operands: ['float64', 'bytes', 'float64', 'bytes'],
  },
  libraryPut: { scope: 'shard', mayExpand: false, operands: ['bytes'] },
  libraryDelete: { scope: 'shard', mayExpand: false, operands: [] },
  scriptPut: { scope: 'shard', mayExpand: false, operands: ['bytes'] },
  scriptDelete: { scope: 'shard', mayExpand: false, operands: [] },
  catalogPut: { scope: 'shard', mayExpand: false, operands: ['bytes'] },
  catalogDelete: { scope: 'shard', mayExpand: false, operands: [] },
  followingPut: { scope: 'shard', mayExpand: false, operands: ['bytes'] },
  followingDelete: { scope: 'shard', mayExpand: false, operands: [] },
};

/** The operands after the key, by op number. */
export const OPERANDS: (readonly Operand[] | undefined)[] = [[]];
/** By op number: 1 for the effects on the elements of a collection, which may be part of a series. */
const IS_ELEMENT_OP = new Uint8Array(256);
const IS_SHARD_OP = new Uint8Array(256);
const MAY_EXPAND = new Uint8Array(256);
for (const [name, op] of Object.entries(EFFECT)) {
  const properties = PROPERTIES[name as keyof typeof EFFECT];
  OPERANDS[op] = properties.operands;
  IS_ELEMENT_OP[op] = Number(properties.scope === 'element');
  IS_SHARD_OP[op] = Number(properties.scope === 'shard');
  MAY_EXPAND[op] = Number(properties.mayExpand);
}

/** True if the effect may add far more memory than its own size. Any series may contain such an effect. */
export function mayExpand(op: number): boolean {
  return MAY_EXPAND[op] === 1;
}

/** True if this release knows the op. */
export function isEffect(op: number): op is EffectOp {
  return op > 0 && OPERANDS[op] !== undefined;
}

/** True if the effect changes the key that it names, or with `rename` and `copy` also its destination. */
export function isKeyEffect(op: number): boolean {
  return IS_SHARD_OP[op] !== 1;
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
    else if (operand === 'series') skipSeries(reader);
    else reader.at += operand === 'uint8' ? 1 : 8;
  }
}

/** A malformed series leaves the reader beyond the end of its bytes, as a truncated effect does. */
function skipSeries(reader: LebReader): void {
  const { bytes } = reader;
  let left = bytes[reader.at] | (bytes[reader.at + 1] << 8);
  for (reader.at += 2; left > 0; left--) {
    const op = bytes[reader.at++];
    if (IS_ELEMENT_OP[op] !== 1) {
      reader.at = bytes.length + 1;
      return;
    }
    skipOperands(reader, op);
  }
}

/** Writes effects; one method for each op. Byte strings are given as ranges. */
export class EffectWriter {
  readonly writer: ByteWriter;
  /** The effects `series` and `sortedSetRemoveRange` may be written. */
  isCompact = false;
  /** The position of the last effect's key if another effect may join it in a series. Otherwise the length is -1. */
  #keyAt = 0;
  #keyLength = -1;
  /** The number of effects in the open series; 0 if the last effect is not in one. */
  #count = 0;

  constructor(writer: ByteWriter) {
    this.writer = writer;
  }

  /**
   * Ends the open series, and allows or forbids compact effects. A series changes bytes that are already written, so
   * call this with false before anyone may read, cut or clear them.
   */
  setCompact(isCompact: boolean): void {
    this.isCompact = isCompact;
    this.#keyLength = -1;
  }

  /** Writes an op and its key. The methods below write the remaining operands. */
  begin(op: number, key: Uint8Array, start: number, end: number): void {
    this.#begin(op, viewOf(key), start, end);
  }

  /** Like {@link begin}, for a key given as a `ByteRange`. */
  beginRange(op: number, { view, start, end }: ByteRange): void {
    this.#begin(op, view, start, end);
  }

  #begin(op: number, key: DataView, start: number, end: number): void {
    if (this.isCompact && IS_ELEMENT_OP[op] === 1) {
      this.#beginElement(op, key, start, end);
    } else {
      this.#keyLength = -1;
      this.writer.taggedBlock(op, key, start, end);
    }
  }

  /** The first effect on a key is an ordinary one. Those that follow it directly form a series. */
  #beginElement(op: number, key: DataView, start: number, end: number): void {
    const { writer } = this;
    const length = end - start;
    const isSameKey = length === this.#keyLength && writer.hasAt(this.#keyAt, key, start, end);
    if (!isSameKey || this.#count === 0 || this.#count === MAX_SERIES_COUNT) {
      writer.taggedBlock(isSameKey ? EFFECT.series : op, key, start, end);
      this.#keyAt = writer.length - length;
      this.#keyLength = length;
      this.#count = 0;
      if (!isSameKey) return;
      writer.uint16(0);
    }
    writer.setUint16(this.#keyAt + length, ++this.#count);
    writer.uint8(op);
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
    this.#keyLength = -1;
    this.writer.uint8(EFFECT.flushAll);
  }

  dropSlot(slot: number): void {
    this.#keyLength = -1;
    this.writer.uint8(EFFECT.dropSlot);
    this.integer(slot);
  }
}
