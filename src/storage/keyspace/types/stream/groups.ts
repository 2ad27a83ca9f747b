/**
 * The API through which commands read and change the consumer groups of streams, their consumers, and their pending
 * entries (delivered but not acknowledged).
 *
 * Reads apply to the stream that was opened last (api.ts), to its selected group, and to that group's selected
 * consumer. Opening another stream deselects the group, and moving to another group deselects the consumer. Names point
 * into the arena and are valid until the next change to any value. After a change, the stream, group and consumer are
 * still selected, but no pending entry is.
 *
 * A method that changes something takes the key of the open stream and applies to the selected group or consumer.
 *
 * A consumer's seen time and active time (XINFO CONSUMERS) are not part of digests. As in Redis, a read that finds no
 * entries updates only this member's seen time, and other members derive the times from the logged deliveries. Snapshots
 * and slot migrations carry both. If a consumer was loaded without them, the seen time is when it is first requested.
 */
import { ByteRange } from '#base/byte-range.ts';
import {
  isReleasedOwner,
  RELEASED_OWNER_BYTES as RELEASED,
} from '#storage/data/stream/delivery.ts';
import type { ConsumerGroups } from '#storage/data/stream/consumer-groups.ts';
import { LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { ANY_CONSUMER, type PendingEntries } from '#storage/data/stream/pending-entries.ts';
import type { Stream } from '#storage/data/stream/stream.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import { TYPE_STREAM } from '#storage/keyspace/record.ts';
import type { TypeStore } from '#storage/keyspace/types/type-store.ts';
import { entriesReadAfter, lagOf } from './lag.ts';
import { streamScanAt } from './scan.ts';

const ID_BYTES = 16;
/** The removal of more pending entries than this is recorded for undo only if a savepoint is set. */
const MAX_KEPT_PENDING = 1000;

export class StreamGroups {
  // The current group.
  readonly name: ByteRange;
  readonly lastDeliveredId: StreamId;
  // The current consumer.
  readonly consumerName: ByteRange;
  // The current pending entry.
  readonly pendingId: StreamId;

  readonly #store: TypeStore;
  readonly #stream: Stream;
  readonly #groups: ConsumerGroups;
  readonly #pending: PendingEntries;
  readonly #owner = new ByteRange();
  #ofConsumer = ANY_CONSUMER;
  readonly #id = new StreamId();

  constructor(store: TypeStore) {
    const { stream } = store.values;
    this.#store = store;
    this.#stream = stream;
    this.#groups = stream.groups;
    this.#pending = stream.groups.pending;
    this.name = stream.groups.name;
    this.lastDeliveredId = stream.groups.lastDeliveredId;
    this.consumerName = stream.groups.consumerName;
    this.pendingId = stream.groups.pending.id;
  }

  // Groups of the open stream, in the order of their names.

  get count(): number {
    return this.#groups.count;
  }

  /** Moves to the group with this name. Returns false if there is none. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#groups.find(bytes, start, end);
  }

  first(): boolean {
    return this.#groups.goTo(0);
  }

  next(): boolean {
    return this.#groups.next();
  }

  /** How many of all entries ever added the group has read; -1 if unknown. */
  get entriesRead(): number {
    return this.#groups.entriesRead;
  }

  /** Number of entries that the group has not read yet; NaN if unknown. This moves the entry cursor. */
  lag(countsTrimmed: boolean, mayBeNegative = false): number {
    return lagOf(this.#stream, countsTrimmed, mayBeNegative);
  }

  /** Pending entries of all consumers. */
  get pendingCount(): number {
    return this.#groups.pendingCount;
  }

  /** Reading this deselects the current consumer. */
  get consumerCount(): number {
    const groups = this.#groups;
    return groups.consumerCount - (groups.findConsumer(RELEASED, 0, RELEASED.length) ? 1 : 0);
  }

  // Consumers of the current group, in the order of their names. Iteration skips the owner of released entries.

  findConsumer(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#groups.findConsumer(bytes, start, end);
  }

  firstConsumer(): boolean {
    return this.#groups.goToConsumer(0) && this.#skipReleasedOwner();
  }

  nextConsumer(): boolean {
    return this.#groups.nextConsumer() && this.#skipReleasedOwner();
  }

  #skipReleasedOwner(): boolean {
    return !isReleasedOwner(this.consumerName) || this.#groups.nextConsumer();
  }

  get consumerPendingCount(): number {
    return this.#groups.consumerPendingCount;
  }

  /** Milliseconds since the epoch. */
  get seenAtMs(): number {
    // The consumer was loaded without its times.
    if (this.#groups.seenAtMs === 0) this.#groups.setSeen(this.#store.nowMs);
    return this.#groups.seenAtMs;
  }

  /** The time at which the consumer last received an entry; -1 for never. */
  get activeAtMs(): number {
    return this.#groups.activeAtMs;
  }

  /** Updates the consumer's seen time. Nothing is logged. */
  sawConsumer(nowMs: number): void {
    this.#groups.setSeen(nowMs);
  }

  /**
   * Updates the consumer's active time. Nothing is logged. {@link deliver} and {@link assignPending} update it
   * themselves.
   */
  servedConsumer(nowMs: number): void {
    this.#groups.setActive(nowMs);
  }

  // Pending entries, in ID order.

  /**
   * Moves to the first pending entry with this ID or a higher one. Returns false if there is none.
   * @param ofConsumer if true, this call and {@link nextPending} visit only the current consumer's entries, and not the
   *   whole group's.
   */
  seekPending(id: StreamId, ofConsumer: boolean): boolean {
    const groups = this.#groups;
    this.#ofConsumer = ofConsumer ? groups.consumerNumber : ANY_CONSUMER;
    return groups.seekPending(id, ofConsumer);
  }

  nextPending(): boolean {
    return this.#pending.next(this.#ofConsumer);
  }

  /** Moves to the group's last pending entry, which must exist. */
  seekLastPending(): void {
    this.#pending.seekLast();
  }

  /** The name of the consumer that owns the current pending entry. This does not change the current consumer. */
  get ownerName(): ByteRange {
    this.#groups.readOwnerName(this.#owner);
    return this.#owner;
  }

  /** True if XNACK released the current pending entry, so that any consumer may claim it at once. */
  get isReleased(): boolean {
    return isReleasedOwner(this.ownerName);
  }

  get deliveredAtMs(): number {
    return this.#pending.deliveredAtMs;
  }

  get deliveryCount(): number {
    return this.#pending.deliveryCount;
  }

  // Changes.

  /**
   * Creates a group and moves to it. Returns false if the name is taken. Creates an empty stream if the key does not
   * exist (MKSTREAM).
   */
  create(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    name: Uint8Array,
    nameStart: number,
    nameEnd: number,
    lastDeliveredId: StreamId,
    entriesRead: number,
  ): boolean {
    const store = this.#store;
    const groups = this.#groups;
    // The argument may be one of the open stream's own ID objects.
    this.#id.copyFrom(lastDeliveredId);
    const old = store.locateRoot(key, keyStart, keyEnd);
    if (old !== 0) {
      this.#stream.open(old);
      if (groups.find(name, nameStart, nameEnd)) return false;
    }
    const root = store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
    if (old === 0) this.#stream.open(root);
    groups.create(name, nameStart, nameEnd, this.#id, entriesRead);
    if (store.keeping) {
      this.#keep(EFFECT.streamGroupDelete, key, keyStart, keyEnd);
      store.undo.end();
    }
    const isRecorded = old === 0 ? store.changed(root) : store.changedSilently(root);
    this.#recordGroup(key, keyStart, keyEnd, isRecorded);
    return true;
  }

  /** Deletes the current group with its consumers and pending entries. */
  destroy(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const store = this.#store;
    const groups = this.#groups;
    const root = this.#begin(key, keyStart, keyEnd);
    if (store.large.any) streamScanAt(store.large, root)?.beforeGroup(groups.name);
    if (store.keeping) this.#keepWhole(key, keyStart, keyEnd);
    // `changed` wakes the clients that are blocked on this group.
    if (store.changed(root)) this.#record(EFFECT.streamGroupDelete, key, keyStart, keyEnd);
    groups.destroy();
  }

  /** Sets the group's last delivered ID and its count of read entries. */
  setId(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    lastDeliveredId: StreamId,
    entriesRead: number,
  ): void {
    const store = this.#store;
    const root = this.#begin(key, keyStart, keyEnd);
    if (store.keeping) this.#keepGroup(key, keyStart, keyEnd);
    this.#groups.setId(lastDeliveredId, entriesRead);
    this.#recordGroup(key, keyStart, keyEnd, store.changedSilently(root));
  }

  /** Moves to the consumer with this name, creating it if needed. Returns false if it already existed. */
  createConsumer(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    name: Uint8Array,
    nameStart: number,
    nameEnd: number,
    nowMs: number,
  ): boolean {
    const store = this.#store;
    const groups = this.#groups;
    if (groups.findConsumer(name, nameStart, nameEnd)) return false;
    const root = this.#begin(key, keyStart, keyEnd);
    groups.createConsumer(name, nameStart, nameEnd, nowMs);
    if (store.keeping) {
      this.#keep(EFFECT.streamConsumerDelete, key, keyStart, keyEnd);
      store.undo.range(groups.consumerName);
      store.undo.end();
    }
    if (store.changedSilently(root)) {
      this.#recordConsumer(EFFECT.streamConsumer, key, keyStart, keyEnd);
    }
    return true;
  }

  /** Deletes the current consumer and its pending entries. Returns the number of those entries. */
  deleteConsumer(key: Uint8Array, keyStart: number, keyEnd: number): number {
    const store = this.#store;
    const groups = this.#groups;
    const pending = this.#pending;
    const count = groups.consumerPendingCount;
    const number = groups.consumerNumber;
    const root = this.#begin(key, keyStart, keyEnd);
    const stream = streamScanAt(store.large, root);
    if (stream !== null && count > 0) {
      let more = pending.seek(LOWEST, number);
      for (; more; more = pending.next(number)) stream.beforePending(groups.name, pending.id);
    }
    if (store.keeping) {
      this.#keepPending(key, keyStart, keyEnd, number, count);
      this.#keepConsumer(key, keyStart, keyEnd);
    }
    if (store.changedSilently(root)) {
      this.#recordConsumer(EFFECT.streamConsumerDelete, key, keyStart, keyEnd);
    }
    groups.deleteConsumer();
    return count;
  }

  /**
   * Delivers to the current consumer the next `count` entries after {@link lastDeliveredId}, which must exist. They
   * become its pending entries, even if they are already pending, and the group advances past them. Read the entries
   * before this call.
   * @param acknowledged if true, they do not become pending (NOACK).
   * @param countsTrimmed if true, entries that were trimmed before the group read them count as read.
   */
  deliver(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    count: number,
    acknowledged: boolean,
    nowMs: number,
    countsTrimmed = false,
  ): void {
    const entriesRead = entriesReadAfter(this.#stream, count, countsTrimmed);
    this.deliverNext(key, keyStart, keyEnd, count, acknowledged, nowMs, entriesRead);
  }

  /** Like {@link deliver}, with the group's resulting count of read entries given by the caller. */
  deliverNext(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    count: number,
    acknowledged: boolean,
    nowMs: number,
    entriesRead: number,
  ): void {
    if (count === 0) return;
    const store = this.#store;
    const groups = this.#groups;
    const { entries } = this.#stream;
    const root = this.#begin(key, keyStart, keyEnd);
    const stream = streamScanAt(store.large, root);
    const id = this.#id;
    const { lastDeliveredId } = groups;
    id.copyFrom(lastDeliveredId);
    id.increment();
    let more = entries.seek(id);
    for (let i = 0; i < count && more; i++) {
      id.copyFrom(entries.id);
      if (!acknowledged) {
        stream?.beforePending(groups.name, id);
        this.#assignPending(key, keyStart, keyEnd, id, nowMs, 1);
      }
      more = i + 1 < count && entries.next();
    }
    if (store.keeping) {
      this.#keep(UNDO.streamUndeliver, key, keyStart, keyEnd);
      store.undo.view(lastDeliveredId.view, 0, ID_BYTES);
      store.undo.float64(groups.entriesRead);
      store.undo.integer(acknowledged ? 0 : count);
      store.undo.end();
    }
    groups.setId(id, entriesRead);
    if (!acknowledged) groups.setActive(nowMs);
    if (!store.changedSilently(root)) return;
    const { recorder } = store;
    this.#recordConsumer(EFFECT.streamDeliver, key, keyStart, keyEnd);
    recorder.float64(nowMs);
    recorder.float64(entriesRead);
    recorder.integer(count);
    recorder.uint8(acknowledged ? 1 : 0);
  }

  /**
   * Makes the entry `id` pending for the current consumer, with this delivery time and count, replacing any previous
   * owner. Used by XCLAIM, and by XREADGROUP when a consumer rereads its own pending entries.
   */
  assignPending(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    id: StreamId,
    deliveredAtMs: number,
    deliveryCount: number,
  ): void {
    const store = this.#store;
    const groups = this.#groups;
    // The argument may be the ID object of the current pending entry.
    this.#id.copyFrom(id);
    const given = this.#id;
    const root = this.#begin(key, keyStart, keyEnd);
    streamScanAt(store.large, root)?.beforePending(groups.name, given);
    const isNew = this.#assignPending(key, keyStart, keyEnd, given, deliveredAtMs, deliveryCount);
    if (isNew && store.keeping) {
      this.#keep(EFFECT.streamAcknowledge, key, keyStart, keyEnd);
      store.undo.view(given.view, 0, ID_BYTES);
      store.undo.end();
    }
    if (deliveredAtMs > groups.activeAtMs) groups.setActive(deliveredAtMs);
    if (!store.changedSilently(root)) return;
    const { recorder } = store;
    this.#recordConsumer(EFFECT.streamGive, key, keyStart, keyEnd);
    recorder.view(given.view, 0, ID_BYTES);
    recorder.float64(deliveredAtMs);
    recorder.integer(deliveryCount);
  }

  /** Makes the entry `id` pending without a consumer (XNACK). This changes the current consumer. */
  release(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    id: StreamId,
    deliveryCount: number,
  ): void {
    this.createConsumer(key, keyStart, keyEnd, RELEASED, 0, RELEASED.length, this.#store.nowMs);
    this.assignPending(key, keyStart, keyEnd, id, 0, deliveryCount);
  }

  /** Removes the entry from the group's pending entries. Returns false if it was not pending. */
  acknowledge(key: Uint8Array, keyStart: number, keyEnd: number, id: StreamId): boolean {
    const store = this.#store;
    const groups = this.#groups;
    this.#id.copyFrom(id);
    if (!this.#pending.find(this.#id)) return false;
    const root = this.#begin(key, keyStart, keyEnd);
    streamScanAt(store.large, root)?.beforePending(groups.name, this.#id);
    if (store.keeping) this.#keepGiven(key, keyStart, keyEnd);
    groups.removePending();
    if (!store.changedSilently(root)) return true;
    this.#record(EFFECT.streamAcknowledge, key, keyStart, keyEnd);
    store.recorder.view(this.#id.view, 0, ID_BYTES);
    return true;
  }

  /** Applies an undo row: reverts the last {@link deliver} of `count` entries. */
  undeliver(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    lastDeliveredId: StreamId,
    entriesRead: number,
    count: number,
  ): void {
    const { entries } = this.#stream;
    this.#begin(key, keyStart, keyEnd);
    this.#id.copyFrom(lastDeliveredId);
    this.#id.increment();
    let more = entries.seek(this.#id);
    for (let i = 0; i < count && more; i++) {
      if (this.#pending.find(entries.id)) this.#groups.removePending();
      more = entries.next();
    }
    this.#groups.setId(lastDeliveredId, entriesRead);
    this.#store.changedKey();
  }

  /**
   * Makes an entry pending for the current consumer. Returns true if it was not pending; otherwise writes an undo row
   * for its old state.
   */
  #assignPending(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    id: StreamId,
    deliveredAtMs: number,
    deliveryCount: number,
  ): boolean {
    const groups = this.#groups;
    if (!this.#pending.find(id)) {
      groups.addPending(id, deliveredAtMs, deliveryCount);
      return true;
    }
    if (this.#store.keeping) this.#keepGiven(key, keyStart, keyEnd);
    groups.claimPending(deliveredAtMs, deliveryCount);
    return false;
  }

  /** Prepares a change to the open stream, which must be the key's value. Returns its root. */
  #begin(key: Uint8Array, keyStart: number, keyEnd: number): number {
    return this.#store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
  }

  // These methods start an effect and write its operands up to the group or the consumer.

  #record(op: number, key: Uint8Array, keyStart: number, keyEnd: number): void {
    const { name } = this.#groups;
    this.#store.recorder.begin(op, key, keyStart, keyEnd);
    this.#store.recorder.view(name.view, name.start, name.end);
  }

  #recordConsumer(op: number, key: Uint8Array, keyStart: number, keyEnd: number): void {
    const { consumerName } = this.#groups;
    this.#record(op, key, keyStart, keyEnd);
    this.#store.recorder.view(consumerName.view, consumerName.start, consumerName.end);
  }

  #recordGroup(key: Uint8Array, keyStart: number, keyEnd: number, isRecorded: boolean): void {
    const { recorder } = this.#store;
    if (!isRecorded) return;
    this.#record(EFFECT.streamGroup, key, keyStart, keyEnd);
    recorder.view(this.lastDeliveredId.view, 0, ID_BYTES);
    recorder.float64(this.#groups.entriesRead);
  }

  // Rows of the undo log.

  #keep(op: number, key: Uint8Array, keyStart: number, keyEnd: number): void {
    this.#store.undo.begin(op, key, keyStart, keyEnd);
    this.#store.undo.range(this.#groups.name);
  }

  #keepGroup(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const { undo } = this.#store;
    this.#keep(EFFECT.streamGroup, key, keyStart, keyEnd);
    undo.view(this.lastDeliveredId.view, 0, ID_BYTES);
    undo.float64(this.#groups.entriesRead);
    undo.end();
  }

  #keepConsumer(key: Uint8Array, keyStart: number, keyEnd: number): void {
    this.#keep(EFFECT.streamConsumer, key, keyStart, keyEnd);
    this.#store.undo.range(this.#groups.consumerName);
    this.#store.undo.end();
  }

  /** Writes the undo row for the current pending entry. */
  #keepGiven(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const { undo } = this.#store;
    const pending = this.#pending;
    this.#keep(EFFECT.streamGive, key, keyStart, keyEnd);
    undo.range(this.ownerName);
    undo.view(pending.id.view, 0, ID_BYTES);
    undo.float64(pending.deliveredAtMs);
    undo.integer(pending.deliveryCount);
    undo.end();
  }

  #keepPending(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    consumer: number,
    count: number,
  ): void {
    const { undo } = this.#store;
    if (count > MAX_KEPT_PENDING) undo.noteExpensive();
    const pending = this.#pending;
    let more = count > 0 && pending.seek(LOWEST, consumer);
    for (; more && undo.possible; more = pending.next(consumer))
      this.#keepGiven(key, keyStart, keyEnd);
  }

  /** Writes the undo rows for a whole group, in the reverse of the order in which they are applied. */
  #keepWhole(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const groups = this.#groups;
    this.#keepPending(key, keyStart, keyEnd, ANY_CONSUMER, groups.pendingCount);
    for (let more = groups.goToConsumer(0); more; more = groups.nextConsumer()) {
      this.#keepConsumer(key, keyStart, keyEnd);
    }
    this.#keepGroup(key, keyStart, keyEnd);
  }
}
