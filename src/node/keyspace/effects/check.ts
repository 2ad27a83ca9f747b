/**
 * Decides whether a committed effect can be applied to its key without damaging a data structure. The result depends
 * only on the effect and on the key's content, so all members with the same data agree.
 *
 * Effects that merely find nothing to change, such as the removal of a missing field, are detected by the applier.
 */
import { type ByteReader, TruncatedError } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { StreamId } from '#node/data/stream/id.ts';
import { DATABASE_COUNT, PLACES_TABLE } from '#node/keyspace/databases.ts';
import { EFFECT, type EffectOp } from './effects.ts';
import {
  LONGEST_BYTES,
  STRING_RAW,
  TYPE_HASH,
  TYPE_LIST,
  TYPE_NAMES,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STREAM,
  TYPE_STRING,
  type ValueType,
} from '#node/keyspace/record.ts';
import type { Store } from '#node/keyspace/store.ts';

const ANY_TYPE = 0;
const ID_BYTES = 16;

/** What an effect needs of its key: the type, if the key exists, and whether the effect can create the key. */
interface Target {
  readonly type: ValueType | typeof ANY_TYPE;
  readonly creates: boolean;
}

const creates = (type: Target['type']): Target => ({ type, creates: true });
const changes = (type: Target['type']): Target => ({ type, creates: false });

/** Null for effects that have no key. */
const TARGETS_BY_NAME: Readonly<Record<keyof typeof EFFECT, Target | null>> = {
  set: creates(ANY_TYPE),
  delete: changes(ANY_TYPE),
  expired: changes(ANY_TYPE),
  setExpiry: changes(ANY_TYPE),
  overwrite: creates(TYPE_STRING),
  rename: changes(ANY_TYPE),
  copy: changes(ANY_TYPE),
  flushAll: null,
  dropSlot: null,
  hashSet: creates(TYPE_HASH),
  hashSetUntil: creates(TYPE_HASH),
  hashDelete: changes(TYPE_HASH),
  hashExpire: changes(TYPE_HASH),
  setAdd: creates(TYPE_SET),
  setRemove: changes(TYPE_SET),
  sortedSetAdd: creates(TYPE_SORTED_SET),
  sortedSetRemove: changes(TYPE_SORTED_SET),
  listPush: creates(TYPE_LIST),
  listPop: changes(TYPE_LIST),
  listInsert: changes(TYPE_LIST),
  listReplace: changes(TYPE_LIST),
  listRemoveRange: changes(TYPE_LIST),
  listRemoveEqual: changes(TYPE_LIST),
  streamAdd: creates(TYPE_STREAM),
  streamSetIds: creates(TYPE_STREAM),
  streamGroup: creates(TYPE_STREAM),
  streamTrim: changes(TYPE_STREAM),
  streamDelete: changes(TYPE_STREAM),
  streamGroupDelete: changes(TYPE_STREAM),
  streamConsumer: changes(TYPE_STREAM),
  streamConsumerDelete: changes(TYPE_STREAM),
  streamDeliver: changes(TYPE_STREAM),
  streamGive: changes(TYPE_STREAM),
  streamAcknowledge: changes(TYPE_STREAM),
  libraryPut: null,
  libraryDelete: null,
};

const TARGETS: (Target | null)[] = [];
for (const [name, op] of Object.entries(EFFECT)) {
  TARGETS[op] = TARGETS_BY_NAME[name as keyof typeof EFFECT];
}

export class EffectCheck {
  readonly #store: Store;
  readonly #id = new StreamId();

  constructor(store: Store) {
    this.#store = store;
  }

  /**
   * Returns why the effect on the key bytes[keyStart, keyEnd) cannot be applied, or null if it can. The reader must be
   * at the operands of a complete effect, and is there again afterwards.
   */
  conflictOf(op: EffectOp, reader: ByteReader, keyStart: number, keyEnd: number): string | null {
    const target = TARGETS[op];
    if (target === null) return null;
    const store = this.#store;
    const record = store.locate(reader.bytes, keyStart, keyEnd);
    if (record === 0 && !target.creates) return 'the key does not exist';
    if (record !== 0 && target.type !== ANY_TYPE) {
      const type = store.records.typeOf(record);
      if (type !== target.type) return `the key holds a ${TYPE_NAMES[type]}`;
    }
    const fits =
      store.slot === PLACES_TABLE
        ? op === EFFECT.set && isDatabaseOrder(reader)
        : this.#operandsFit(op, reader, record);
    reader.at = keyEnd;
    return fits ? null : 'an operand is out of range';
  }

  #operandsFit(op: EffectOp, reader: ByteReader, record: number): boolean {
    switch (op) {
      case EFFECT.set: {
        const flags = reader.uint8();
        return flags >> 1 <= STRING_RAW && ((flags & 1) === 0 || isNumber(reader));
      }
      case EFFECT.setExpiry:
        return isNumber(reader);
      case EFFECT.overwrite:
        return reader.leb128() + reader.leb128() <= LONGEST_BYTES;
      case EFFECT.rename:
      case EFFECT.copy:
        return this.#isOtherKey(reader, record);
      case EFFECT.hashSetUntil:
        reader.skipShortBlock();
        return isNumber(reader);
      case EFFECT.hashExpire: {
        const start = reader.skipShortBlock();
        const root = this.#store.records.rootOf(record);
        return (
          this.#store.values.hash.seek(root, reader.bytes, start, reader.at) && isNumber(reader)
        );
      }
      case EFFECT.sortedSetAdd:
        return !Number.isNaN(reader.float64());
      case EFFECT.listInsert:
        return reader.leb128() <= this.#listSize(record);
      case EFFECT.listReplace:
        return reader.leb128() < this.#listSize(record);
      case EFFECT.listRemoveRange:
        return reader.leb128() + reader.leb128() <= this.#listSize(record);
      default:
        return op < EFFECT.streamAdd || this.#streamOperandsFit(op, reader, record);
    }
  }

  #streamOperandsFit(op: EffectOp, reader: ByteReader, record: number): boolean {
    const { stream } = this.#store.values;
    if (record !== 0) stream.open(this.#store.records.rootOf(record));
    switch (op) {
      case EFFECT.streamAdd: {
        if (!this.#readId(reader) || !isEntryContent(reader)) return false;
        const isLast = record === 0 || this.#id.compare(stream.lastId) > 0;
        return isLast || !stream.entries.find(this.#id);
      }
      case EFFECT.streamTrim: {
        const count = reader.leb128();
        return count > 0 && count <= stream.length;
      }
      case EFFECT.streamDelete:
        return this.#readId(reader);
      case EFFECT.streamSetIds:
        return this.#readId(reader) && isCount(reader) && this.#readId(reader);
      case EFFECT.streamGroup:
        reader.skipShortBlock();
        return this.#readId(reader) && isNumber(reader);
      case EFFECT.streamDeliver:
        reader.skipShortBlock();
        reader.skipShortBlock();
        return isNumber(reader) && isNumber(reader);
      case EFFECT.streamGive:
        reader.skipShortBlock();
        reader.skipShortBlock();
        return this.#readId(reader) && isNumber(reader);
      case EFFECT.streamAcknowledge:
        reader.skipShortBlock();
        return this.#readId(reader);
      default:
        return true;
    }
  }

  /** The destination of a rename or copy is a client's key, and not the source. */
  #isOtherKey(reader: ByteReader, source: number): boolean {
    const start = reader.skipShortBlock();
    const store = this.#store;
    return store.locate(reader.bytes, start, reader.at) !== source && store.slot !== PLACES_TABLE;
  }

  #listSize(record: number): number {
    const { list } = this.#store.values;
    list.open(this.#store.records.rootOf(record));
    return list.size;
  }

  #readId(reader: ByteReader): boolean {
    const start = reader.skipShortBlock();
    if (reader.at - start !== ID_BYTES) return false;
    this.#id.readFrom(viewOf(reader.bytes), start);
    return true;
  }
}

function isNumber(reader: ByteReader): boolean {
  return Number.isFinite(reader.float64());
}

function isCount(reader: ByteReader): boolean {
  const count = reader.float64();
  return Number.isFinite(count) && count >= 0;
}

/** The next operand is a field count followed by exactly that many fields and values. */
function isEntryContent(reader: ByteReader): boolean {
  const length = reader.leb128();
  const end = reader.at + length;
  try {
    let left = 2 * reader.leb128();
    for (; left > 0 && reader.at < end; left--) reader.skipShortBlock();
    return left === 0 && reader.at === end;
  } catch (error) {
    if (error instanceof TruncatedError) return false;
    throw error;
  }
}

/** The operands of a `set` give each database one place (keyspace/database-map.ts), without an expiry. */
function isDatabaseOrder(reader: ByteReader): boolean {
  if (reader.uint8() !== STRING_RAW << 1) return false;
  const start = reader.skipShortBlock();
  const places = reader.bytes.subarray(start, reader.at);
  if (places.length !== DATABASE_COUNT) return false;
  return places.every((place, at) => place < DATABASE_COUNT && places.indexOf(place) === at);
}
