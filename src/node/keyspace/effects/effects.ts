/**
 * Effects: the deterministic changes that a primary logs and every replica applies. This is the
 * closed table of them. They carry results (absolute expiry, the sum of an increment), never what the result
 * was computed from, so applying them needs no time, no randomness and no option.
 *
 * An effect is an op byte and its operands; byte strings and counts are preceded by or written as LEB128
 * integers, times are 64-bit floats of whole milliseconds. The numbers are on disks for good: a new op gets
 * a new number, and an old one keeps its meaning.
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
  /** key: deleted because its time was over. */
  expired: 3,
  /** key, expiry ms; 0 takes the expiry away. */
  setExpiry: 4,
  /** key, offset, bytes: written into the key's string; zeros up to the offset. */
  overwrite: 5,
  /** key, field, value: the key is made when it is not there. */
  hashSet: 6,
  /** key, field: the key goes with its last field. */
  hashDelete: 7,
  /** key, new key */
  rename: 8,
  /** key, new key: value and expiry are copied. */
  copy: 9,
  flushAll: 10,
  /**
   * slot: all its keys are deleted. Or 16384 and the place of a database (databases.ts): these are in plain clusters
   * alone, which no member can belong to that does not read them.
   */
  dropSlot: 11,
  /** key, member: the key is made when it is not there. */
  setAdd: 12,
  /** key, member: the key goes with its last member. So it is with all that take elements away. */
  setRemove: 13,
  /** key, score (64-bit float), member: added, or given this score. */
  sortedSetAdd: 14,
  /** key, member */
  sortedSetRemove: 15,
  /** key, 1 for the head or 0 for the tail, element */
  listPush: 16,
  /** key, 1 or 0 as above */
  listPop: 17,
  /** key, index, element: put before the element that has this index. */
  listInsert: 18,
  /** key, index, element */
  listReplace: 19,
  /** key, index, count */
  listRemoveRange: 20,
  /** key, count, 1 when counted from the tail, element: so many that are equal to it are removed. */
  listRemoveEqual: 21,
  /** key, id, content (node/data/stream/entries.ts): the key is made when it is not there. Ids have 16 bytes. */
  streamAdd: 22,
  /** key, count: so many of the lowest entries are deleted. */
  streamTrim: 23,
  /** key, id */
  streamDelete: 24,
  /** key, last id, entries added, highest deleted id: the key is made when it is not there. */
  streamSetIds: 25,
  /** key, group, last delivered id, entries read: made, with the key if need be, or set. */
  streamGroup: 26,
  /** key, group */
  streamGroupDelete: 27,
  /** key, group, consumer */
  streamConsumer: 28,
  /** key, group, consumer: deleted with its pending entries. */
  streamConsumerDelete: 29,
  /**
   * key, group, consumer, delivered at (ms), entries read, count, 1 if they are acknowledged: the consumer gets so many
   * entries after the last that was delivered.
   */
  streamDeliver: 30,
  /** key, group, consumer, id, delivered at (ms), deliveries: the entry is pending there, whoever had it. */
  streamGive: 31,
  /** key, group, id */
  streamAcknowledge: 32,
  /** key, field, expiry ms (0 for never), value: as hashSet; that takes away an expiry that the field had. */
  hashSetUntil: 40,
  /** key, field, expiry ms; 0 takes it away. */
  hashExpire: 41,
  /** name of a library of functions, source: made, or in the place of the one that was there. */
  libraryPut: 50,
  /** name of a library */
  libraryDelete: 51,
} as const;

/** Operations that only stand in rows; their numbers are not those of effects. */
export const UNDO = {
  /** record (u32), expiry ms: a deleted key is there again. */
  restore: 0xe0,
  /** key, offset, old length, bytes: what a string was there, before it was written into. */
  unwrite: 0xe1,
  /** The index before a FLUSHALL is the index again. */
  flushAll: 0xe2,
  /** Tables that were put aside are in the index again. */
  drop: 0xe3,
  /** key, last id before: the last entry of a stream was not added. */
  streamUnadd: 0xe4,
  /** key, id, content: an entry that was deleted is there again. */
  streamPut: 0xe5,
  /** key, group, last delivered id and entries read before, count: so many entries are pending no more. */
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
  libraryPut: ['bytes'],
  libraryDelete: [],
};

/** The same by the number of the op. */
export const OPERANDS: (readonly Operand[] | undefined)[] = [[]];
for (const [name, op] of Object.entries(EFFECT)) {
  OPERANDS[op] = OPERANDS_OF[name as keyof typeof EFFECT];
}

/** Is this an op that this version knows? */
export function isEffect(op: number): op is EffectOp {
  return op > 0 && OPERANDS[op] !== undefined;
}

/** Goes from behind the key of an effect to its end. */
export function skipOperands(reader: LebReader, op: number): void {
  const operands = OPERANDS[op];
  // what no primary writes is for the applier to find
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

  /** An op whose first operand is a key; the operands after it are written by the calls below. */
  begin(op: number, key: Uint8Array, start: number, end: number): void {
    this.writer.taggedBlock(op, viewOf(key), start, end);
  }

  /** As {@link begin}, for a key that lies in some place. */
  beginRange(op: number, { view, start, end }: ByteRange): void {
    this.writer.taggedBlock(op, view, start, end);
  }

  /** A byte string. */
  bytes(source: Uint8Array, start: number, end: number): void {
    this.writer.shortBlock(viewOf(source), start, end);
  }

  /** The byte string from `start` to `end` of a view. */
  view(source: DataView, start: number, end: number): void {
    this.writer.shortBlock(source, start, end);
  }

  uint8(value: number): void {
    this.writer.uint8(value);
  }

  float64(value: number): void {
    this.writer.float64(value);
  }

  /** An integer from 0 to 2^53 - 1. */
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
