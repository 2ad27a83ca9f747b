/** Applies the effects of streams, and the rows of the undo log that are about them (effects/applier.ts). */
import { ByteReader } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { unreachable } from '#base/invariant.ts';
import { StreamId } from '#node/data/stream/id.ts';
import { EFFECT } from '#node/keyspace/effects/effects.ts';
import type { Store } from '#node/keyspace/store.ts';
import type { StreamGroups } from './groups.ts';
import type { Streams } from './api.ts';
import { UNDO } from '#node/keyspace/effects/undo-log.ts';

type StreamEffect = (typeof EFFECT)[Extract<keyof typeof EFFECT, `stream${string}`>];
type StreamUndo = (typeof UNDO)[Extract<keyof typeof UNDO, `stream${string}`>];
export type StreamOp = StreamEffect | StreamUndo;

const OPS: ReadonlySet<number> = new Set(
  [...Object.entries(EFFECT), ...Object.entries(UNDO)]
    .filter(([name]) => name.startsWith('stream'))
    .map(([, op]) => op),
);

export function isStreamOp(op: number): op is StreamOp {
  return op >= EFFECT.streamAdd && OPS.has(op);
}

export interface StreamChangers {
  readonly streams: Streams;
  readonly groups: StreamGroups;
}

const NOTHING = new Uint8Array(0);

export class StreamApplier {
  readonly #store: Store;
  readonly #streams: Streams;
  readonly #groups: StreamGroups;
  #reader = new ByteReader(NOTHING);
  /** The byte string read last. */
  #start = 0;
  #end = 0;
  readonly #id = new StreamId();
  readonly #otherId = new StreamId();

  constructor(store: Store, { streams, groups }: StreamChangers) {
    this.#store = store;
    this.#streams = streams;
    this.#groups = groups;
  }

  /**
   * Applies an effect to the key bytes[keyStart, keyEnd), which the reader has just passed. Returns false, and changes
   * nothing, if the stream lacks the entry, group or consumer that the effect names.
   */
  apply(op: StreamOp, reader: ByteReader, keyStart: number, keyEnd: number): boolean {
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

  #applyToGroup(
    op: Exclude<
      StreamOp,
      | typeof EFFECT.streamAdd
      | typeof EFFECT.streamTrim
      | typeof EFFECT.streamDelete
      | typeof EFFECT.streamSetIds
      | typeof EFFECT.streamGroup
      | typeof UNDO.streamUnadd
      | typeof UNDO.streamPut
    >,
    keyStart: number,
    keyEnd: number,
  ): boolean {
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
        return true;
      }
      case EFFECT.streamGive: {
        if (!this.#readConsumer()) return false;
        this.#readId(id);
        const atMs = reader.float64();
        groups.give(bytes, keyStart, keyEnd, id, atMs, reader.leb128());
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
        return unreachable(op);
    }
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
