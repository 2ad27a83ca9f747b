/** Checks and applies effects on streams, and applies the undo log's inverse changes, which revert uncommitted ones. */
import { ByteReader, TruncatedError } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import {
  type EffectHandler,
  type EffectKinds,
  readsFinite,
  unknownOp,
} from '#storage/keyspace/types/effect-handler.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { Streams } from './api.ts';
import type { StreamGroups } from './groups.ts';

export const STREAM_EFFECTS: EffectKinds = {
  [EFFECT.streamAdd]: 'creates',
  [EFFECT.streamSetIds]: 'creates',
  [EFFECT.streamGroup]: 'creates',
  [EFFECT.streamTrim]: 'changes',
  [EFFECT.streamDelete]: 'changes',
  [EFFECT.streamGroupDelete]: 'changes',
  [EFFECT.streamConsumer]: 'changes',
  [EFFECT.streamConsumerDelete]: 'changes',
  [EFFECT.streamDeliver]: 'changes',
  [EFFECT.streamGive]: 'changes',
  [EFFECT.streamAcknowledge]: 'changes',
  [UNDO.streamUnadd]: 'undo',
  [UNDO.streamPut]: 'undo',
  [UNDO.streamUndeliver]: 'undo',
};

export interface StreamApis {
  readonly streams: Streams;
  readonly groups: StreamGroups;
}

const ID_BYTES = 16;
const NOTHING = new Uint8Array(0);

export class StreamEffects implements EffectHandler {
  readonly #store: TypeStore;
  readonly #streams: Streams;
  readonly #groups: StreamGroups;
  #reader = new ByteReader(NOTHING);
  /** The byte string read last. */
  #start = 0;
  #end = 0;
  readonly #id = new StreamId();
  readonly #otherId = new StreamId();

  constructor(store: TypeStore, { streams, groups }: StreamApis) {
    this.#store = store;
    this.#streams = streams;
    this.#groups = groups;
  }

  fits(op: number, reader: ByteReader, record: number): boolean {
    const { stream } = this.#store.values;
    if (record !== 0) stream.open(this.#store.records.rootOf(record));
    switch (op) {
      case EFFECT.streamAdd: {
        if (!this.#readsValidId(reader) || !isEntryContent(reader)) return false;
        const isLast = record === 0 || this.#id.compare(stream.lastId) > 0;
        return isLast || !stream.entries.find(this.#id);
      }
      case EFFECT.streamTrim: {
        const count = reader.leb128();
        return count > 0 && count <= stream.length;
      }
      case EFFECT.streamDelete:
        return this.#readsValidId(reader);
      case EFFECT.streamSetIds:
        return this.#readsValidId(reader) && isCount(reader) && this.#readsValidId(reader);
      case EFFECT.streamGroup:
        reader.skipShortBlock();
        return this.#readsValidId(reader) && readsFinite(reader);
      case EFFECT.streamDeliver:
        reader.skipShortBlock();
        reader.skipShortBlock();
        return readsFinite(reader) && readsFinite(reader);
      case EFFECT.streamGive:
        reader.skipShortBlock();
        reader.skipShortBlock();
        return this.#readsValidId(reader) && readsFinite(reader);
      case EFFECT.streamAcknowledge:
        reader.skipShortBlock();
        return this.#readsValidId(reader);
      default:
        return true;
    }
  }

  /**
   * Applies an effect to the key bytes[keyStart, keyEnd), which the reader has just passed. Returns false, and changes
   * nothing, if the stream lacks the entry, group or consumer that the effect names.
   */
  apply(op: number, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
    this.#reader = reader;
    const { bytes } = reader;
    const streams = this.#streams;
    const id = this.#id;
    switch (op) {
      case EFFECT.streamAdd:
        this.#readId(id);
        this.#readBytes();
        streams.add(bytes, keyStart, keyEnd, id, bytes, this.#start, this.#end);
        return true;
      case EFFECT.streamTrim:
        streams.removeFirst(bytes, keyStart, keyEnd, reader.leb128());
        return true;
      case EFFECT.streamDelete:
        this.#readId(id);
        return streams.delete(bytes, keyStart, keyEnd, id);
      case EFFECT.streamSetIds: {
        this.#readId(id);
        const entriesAdded = reader.float64();
        this.#readId(this.#otherId);
        streams.setIds(bytes, keyStart, keyEnd, id, entriesAdded, this.#otherId);
        return true;
      }
      case UNDO.streamUnadd:
        this.#readId(id);
        streams.unadd(bytes, keyStart, keyEnd, id);
        return true;
      case UNDO.streamPut:
        this.#readId(id);
        this.#readBytes();
        streams.putBack(bytes, keyStart, keyEnd, id, bytes, this.#start, this.#end);
        return true;
      case EFFECT.streamGroup:
        this.#setGroup(keyStart, keyEnd);
        return true;
      default:
        return this.#applyToGroup(op, keyStart, keyEnd);
    }
  }

  #setGroup(keyStart: number, keyEnd: number): void {
    const { bytes } = this.#reader;
    const groups = this.#groups;
    this.#readBytes();
    const start = this.#start;
    const end = this.#end;
    this.#readId(this.#id);
    const entriesRead = this.#reader.float64();
    if (groups.create(bytes, keyStart, keyEnd, bytes, start, end, this.#id, entriesRead)) return;
    groups.setId(bytes, keyStart, keyEnd, this.#id, entriesRead);
  }

  #applyToGroup(op: number, keyStart: number, keyEnd: number): boolean {
    const reader = this.#reader;
    const { bytes } = reader;
    const groups = this.#groups;
    const id = this.#id;
    const record = this.#store.locate(bytes, keyStart, keyEnd);
    if (record === 0) return false;
    this.#streams.open(record);
    this.#readBytes();
    if (!groups.find(bytes, this.#start, this.#end)) return false;
    switch (op) {
      case EFFECT.streamGroupDelete:
        groups.destroy(bytes, keyStart, keyEnd);
        return true;
      case EFFECT.streamConsumer: {
        this.#readBytes();
        const { nowMs } = this.#store;
        groups.createConsumer(bytes, keyStart, keyEnd, bytes, this.#start, this.#end, nowMs);
        return true;
      }
      case EFFECT.streamConsumerDelete:
        if (!this.#readConsumer()) return false;
        groups.deleteConsumer(bytes, keyStart, keyEnd);
        return true;
      case EFFECT.streamDeliver: {
        if (!this.#readConsumer()) return false;
        const atMs = reader.float64();
        const entriesRead = reader.float64();
        const count = reader.leb128();
        const acknowledged = reader.uint8() === 1;
        groups.deliverNext(bytes, keyStart, keyEnd, count, acknowledged, atMs, entriesRead);
        groups.sawConsumer(atMs);
        if (count === 0) groups.servedConsumer(entriesRead);
        return true;
      }
      case EFFECT.streamGive: {
        if (!this.#readConsumer()) return false;
        this.#readId(id);
        const atMs = reader.float64();
        groups.assignPending(bytes, keyStart, keyEnd, id, atMs, reader.leb128());
        groups.sawConsumer(Math.max(groups.seenAtMs, atMs));
        return true;
      }
      case EFFECT.streamAcknowledge:
        this.#readId(id);
        return groups.acknowledge(bytes, keyStart, keyEnd, id);
      case UNDO.streamUndeliver: {
        this.#readId(id);
        const entriesRead = reader.float64();
        groups.undeliver(bytes, keyStart, keyEnd, id, entriesRead, reader.leb128());
        return true;
      }
      default:
        return unknownOp(op);
    }
  }

  #readsValidId(reader: ByteReader): boolean {
    const start = reader.skipShortBlock();
    if (reader.at - start !== ID_BYTES) return false;
    this.#id.readFrom(viewOf(reader.bytes), start);
    return true;
  }

  #readConsumer(): boolean {
    this.#readBytes();
    return this.#groups.findConsumer(this.#reader.bytes, this.#start, this.#end);
  }

  #readId(id: StreamId): void {
    this.#readBytes();
    id.readFrom(viewOf(this.#reader.bytes), this.#start);
  }

  #readBytes(): void {
    this.#start = this.#reader.skipShortBlock();
    this.#end = this.#reader.at;
  }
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
