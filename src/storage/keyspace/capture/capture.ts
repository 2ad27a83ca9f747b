/**
 * Runs one capture on a primary: selects its changes, and sends each event to its stream or to its slot's outbox.
 *
 * Invariant: an event goes directly to its stream only if no earlier event of its slot is waiting.
 */
import { ByteWriter, equalBytes, utf8 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import {
  type CaptureDefinition,
  filterOf,
  streamCapacityOf,
} from '#protocol/capture/definition.ts';
import { appendBatch } from './arrivals.ts';
import type { Change, Changes } from './changes.ts';
import { writeChange } from './event.ts';
import { type CaptureName, outboxKeyOf, PartitionKeys } from './keys.ts';
import { KIND_EVENT, KIND_LARGE_WRITE, KIND_OUTBOX_FULL, Outboxes } from './outboxes.ts';
import type { CaptureShard, KeyspaceParts } from './parts.ts';
import { CaptureStream } from './stream.ts';

export class Capture {
  readonly name: CaptureName;
  readonly definition: CaptureDefinition;
  readonly filter: number;
  readonly refusesWhenFull: boolean;
  /** The limits on new and old values; -1 if events have none. */
  readonly maxNewBytes: number;
  readonly maxOldBytes: number;
  /** By partition, whether or not this shard owns them. */
  readonly streams: readonly CaptureStream[];
  readonly outboxes: Outboxes;
  /** By partition: the stream's shard has reported that it is crowded. */
  readonly crowded: boolean[];
  /** By partition: a backfill waits for the next such report. */
  readonly polled: boolean[];
  outboxCapacityBytes = 0;
  /** The name of a client's key that prevents the capture; '' if there is none. */
  collidingKey = '';
  readonly #parts: KeyspaceParts;
  readonly #shard: CaptureShard;
  readonly #prefixes: readonly Uint8Array[];
  readonly #event = new ByteWriter();
  /** By slot and then by partition: the outbox or stream gets a later event of the unit. */
  readonly #hasLater: Uint8Array;

  constructor(
    parts: KeyspaceParts,
    shard: CaptureShard,
    name: CaptureName,
    definition: CaptureDefinition,
  ) {
    const { values, maxValueBytes, partitions, groups } = definition;
    const db = parts.databaseMap.physicalDbOf(0);
    this.#parts = parts;
    this.#shard = shard;
    this.name = name;
    this.definition = definition;
    this.filter = filterOf(definition);
    this.refusesWhenFull = definition.whenFull === 'Refuse';
    this.maxNewBytes = values === 'New' || values === 'Both' ? maxValueBytes : -1;
    this.maxOldBytes = values === 'Old' || values === 'Both' ? maxValueBytes : -1;
    this.#prefixes = definition.prefixes.map(utf8);
    this.#hasLater = new Uint8Array(SLOT_COUNT + partitions);
    const { refusesWhenFull } = this;
    const rules = { capacityBytes: streamCapacityOf(definition), refusesWhenFull, groups };
    this.streams = Array.from(
      { length: partitions },
      (_, at) => new CaptureStream(parts, new PartitionKeys(db, name.text, at), at, rules),
    );
    this.crowded = this.streams.map(() => false);
    this.polled = [...this.crowded];
    this.outboxes = new Outboxes(parts, shard, outboxKeyOf(db, name.text), this.filter, partitions);
    this.loadSlots();
  }

  /** Reads the streams and outboxes of the slots that have arrived, and forgets those that have left. */
  loadSlots(): void {
    this.outboxCapacityBytes = this.definition.maxBytes;
    for (const stream of this.streams) {
      const isOwned = this.#shard.owns(stream.keys.slot);
      if (isOwned) this.outboxCapacityBytes -= streamCapacityOf(this.definition);
      const collision = isOwned === stream.isOwned ? null : stream.load(isOwned);
      this.collidingKey = collision?.text ?? this.collidingKey;
    }
    this.collidingKey = this.outboxes.load()?.text ?? this.collidingKey;
  }

  /** The part of `maxBytes` that the capture does not use yet. */
  get unusedBytes(): number {
    let bytes = this.definition.maxBytes - this.outboxes.bytes;
    for (let at = 0; at < this.streams.length; at++) bytes -= this.streams[at].bytes;
    return Math.max(0, bytes);
  }

  /** Returns true if the client's key has one of the prefixes. */
  matches(bytes: Uint8Array, start: number, end: number): boolean {
    const prefixes = this.#prefixes;
    for (let at = 0; at < prefixes.length; at++) {
      const { length } = prefixes[at];
      if (
        length <= end - start &&
        equalBytes(bytes, start, start + length, prefixes[at], 0, length)
      )
        return true;
    }
    return prefixes.length === 0;
  }

  hasRoom(slot: number): boolean {
    const stream = this.#directStream(slot);
    return stream === null ? this.outboxes.bytes < this.outboxCapacityBytes : !stream.isFull;
  }

  /** Returns true if a backfill should wait, so that it leaves room for the events of clients. */
  isCrowded(slot: number): boolean {
    const stream = this.streams[slot % this.streams.length];
    // All waiting events may go to one stream.
    const maxBytes = Math.min(this.outboxCapacityBytes, streamCapacityOf(this.definition)) / 4;
    if (this.#directStream(slot) === null && this.outboxes.bytes > maxBytes) return true;
    if (stream.isOwned)
      return !stream.isCurrent || stream.isCrowded || stream.state?.phase !== 'open';
    this.polled[stream.partition] = this.crowded[stream.partition];
    return this.crowded[stream.partition];
  }

  /**
   * Creates the events of the changes that have `bit`.
   * @param isUnit false if each change stands alone.
   */
  emit({ all, count, texts }: Changes, bit: number, isUnit: boolean): void {
    const outboxIsFull = !this.refusesWhenFull && this.outboxes.bytes >= this.outboxCapacityBytes;
    const { nowMs } = this.#parts.store;
    for (let at = count - 1; at >= 0; at--) {
      const change = all[at];
      if (!this.#selects(change, bit)) continue;
      const destination = this.#destinationOf(change.slot);
      change.isLast = !isUnit || this.#hasLater[destination] === 0;
      this.#hasLater[destination] = 1;
    }
    for (let at = 0; at < count; at++) {
      const change = all[at];
      if (!this.#selects(change, bit)) continue;
      const { slot } = change;
      const stream = this.#directStream(slot);
      const maxBytes = change.isRemoval ? this.maxOldBytes : this.maxNewBytes;
      this.#hasLater[stream === null ? slot : SLOT_COUNT + stream.partition] = 0;
      this.name.events++;
      if (stream !== null) {
        const event = this.#event;
        event.clear();
        writeChange(event, change, texts.bytes, maxBytes, nowMs);
        stream.deliver(event.bytes, 0, event.length);
      } else if (outboxIsFull) {
        this.outboxes.markGap(slot, KIND_OUTBOX_FULL);
      } else {
        writeChange(this.outboxes.begin(slot, KIND_EVENT), change, texts.bytes, maxBytes, nowMs);
        this.outboxes.push(slot);
      }
    }
  }

  /** Records a gap for a slot whose keys were changed by a unit with too many events. */
  skip(slot: number): void {
    const stream = this.#directStream(slot);
    if (stream === null) this.outboxes.markGap(slot, KIND_LARGE_WRITE);
    else stream.interrupt('large-write');
  }

  /** Appends a relayed batch. Returns true if it reported a gap. */
  append(stream: CaptureStream, batch: Uint8Array): boolean {
    return appendBatch(this.#parts, stream, this.streams.length, batch);
  }

  #selects({ captures, op }: Change, bit: number): boolean {
    const { ops } = this.definition;
    return (captures & bit) !== 0 && (ops.length === 0 || op === 'read' || ops.includes(op));
  }

  #destinationOf(slot: number): number {
    const stream = this.#directStream(slot);
    return stream === null ? slot : SLOT_COUNT + stream.partition;
  }

  #directStream(slot: number): CaptureStream | null {
    const stream = this.streams[slot % this.streams.length];
    const isDirect =
      stream.isCurrent && this.outboxes.isEmpty(slot) && !this.#shard.holdsWrites(stream.keys.slot);
    return isDirect ? stream : null;
  }
}
