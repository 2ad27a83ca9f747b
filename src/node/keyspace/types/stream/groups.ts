/**
 * The groups of streams, their consumers, and the pending entries: those that were delivered and not acknowledged.
 *
 * Reading is about the open stream (api.ts), the group in it that was gone to, and the consumer in that. Going to
 * another stream leaves the group, going to another group leaves the consumer. Names are positions, valid until the
 * next change of anything; after a change stream, group and consumer are open as before, but no pending entry.
 *
 * A change takes the key, which is the open stream, and is about the group, or consumer, that was gone to.
 *
 * When a consumer was seen, and when it last got something, is known to this member alone: it is in no log, snapshot or
 * digest, so asking for entries that are not there writes nothing. A member that has not seen a consumer says that it
 * saw it when it learnt of it.
 */
import { ByteRange } from '#base/byte-range.ts';
import type { ConsumerGroups } from '#node/data/stream/consumer-groups.ts';
import { LOWEST, StreamId } from '#node/data/stream/id.ts';
import { ANY_CONSUMER, type PendingEntries } from '#node/data/stream/pending-entries.ts';
import type { Stream } from '#node/data/stream/stream.ts';
import { EFFECT, UNDO } from '#node/keyspace/effects/effects.ts';
import { TYPE_STREAM } from '#node/keyspace/record.ts';
import type { TypeStore } from '#node/keyspace/types/type-store.ts';
import { entriesReadAfter, lagOf } from './lag.ts';
import { streamScanAt } from './scan.ts';

const ID_BYTES = 16;
/** When more pending entries go at once, their batch cannot be undone. */
const MOST_KEPT_PENDING = 1000;

export class StreamGroups {
  // Of the group gone to.
  readonly name: ByteRange;
  readonly lastDeliveredId: StreamId;
  // Of the consumer gone to.
  readonly consumerName: ByteRange;
  // Of the pending entry gone to.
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

  /** Goes to the group of this name; false when there is none. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#groups.find(bytes, start, end);
  }

  first(): boolean {
    return this.#groups.goTo(0);
  }

  next(): boolean {
    return this.#groups.next();
  }

  /** How many of all entries ever added the group has read; -1 if that cannot be told. */
  get entriesRead(): number {
    return this.#groups.entriesRead;
  }

  /** Entries that the group has still to read; NaN if that cannot be told. It leaves the entry gone to. */
  get lag(): number {
    return lagOf(this.#stream);
  }

  /** Pending entries of all consumers. */
  get pendingCount(): number {
    return this.#groups.pendingCount;
  }

  get consumerCount(): number {
    return this.#groups.consumerCount;
  }

  // Consumers of the group gone to, in the order of their names.

  findConsumer(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#groups.findConsumer(bytes, start, end);
  }

  firstConsumer(): boolean {
    return this.#groups.goToConsumer(0);
  }

  nextConsumer(): boolean {
    return this.#groups.nextConsumer();
  }

  get consumerPendingCount(): number {
    return this.#groups.consumerPendingCount;
  }

  /** Milliseconds since the epoch. */
  get seenAtMs(): number {
    // it came with a snapshot
    if (this.#groups.seenAtMs === 0) this.#groups.setSeen(this.#store.nowMs);
    return this.#groups.seenAtMs;
  }

  /** When the consumer last got an entry; -1 for never. */
  get activeAtMs(): number {
    return this.#groups.activeAtMs;
  }

  /** The consumer has asked for something now; nothing is logged. */
  sawConsumer(nowMs: number): void {
    this.#groups.setSeen(nowMs);
  }

  /** The consumer has got something now; nothing is logged. {@link deliver} and {@link give} say it themselves. */
  servedConsumer(nowMs: number): void {
    this.#groups.setActive(nowMs);
  }

  // Pending entries, in the order of their ids.

  /**
   * Goes to the first pending entry that has this id or a higher one; false when there is none.
   * @param ofConsumer only those of the consumer gone to, here and in {@link nextPending}; else of the whole group
   */
  seekPending(id: StreamId, ofConsumer: boolean): boolean {
    const groups = this.#groups;
    this.#ofConsumer = ofConsumer ? groups.consumerNumber : ANY_CONSUMER;
    return groups.seekPending(id, ofConsumer);
  }

  nextPending(): boolean {
    return this.#pending.next(this.#ofConsumer);
  }

  /** Goes to the last pending entry of the group, which has some. */
  seekLastPending(): void {
    this.#pending.seekLast();
  }

  /** Whose the pending entry is; the consumer gone to stays another. */
  get ownerName(): ByteRange {
    this.#groups.showOwner(this.#owner);
    return this.#owner;
  }

  get deliveredAtMs(): number {
    return this.#pending.deliveredAtMs;
  }

  get deliveryCount(): number {
    return this.#pending.deliveryCount;
  }

  // Changes.

  /**
   * Makes a group and goes to it; false when there is one of this name. The key becomes an empty stream when it is not
   * there (MKSTREAM).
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
    // it may be the open stream's own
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
    const isRecorded = old === 0 ? store.changed(root) : store.changedAside(root);
    this.#recordGroup(key, keyStart, keyEnd, isRecorded);
    return true;
  }

  /** Deletes the group with all that is in it. */
  destroy(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const store = this.#store;
    const groups = this.#groups;
    const root = this.#begin(key, keyStart, keyEnd);
    if (store.large.any) streamScanAt(store.large, root)?.beforeGroup(groups.name);
    if (store.keeping) this.#keepWhole(key, keyStart, keyEnd);
    // who waits for entries of this group is told
    if (store.changed(root)) this.#record(EFFECT.streamGroupDelete, key, keyStart, keyEnd);
    groups.destroy();
  }

  /** Sets from where on the group reads. */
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
    this.#recordGroup(key, keyStart, keyEnd, store.changedAside(root));
  }

  /** Makes a consumer and goes to it; false, and goes to it, when there is one of this name. */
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
    if (store.changedAside(root)) {
      this.#recordConsumer(EFFECT.streamConsumer, key, keyStart, keyEnd);
    }
    return true;
  }

  /** Deletes the consumer and its pending entries; returns how many these were. */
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
    if (store.changedAside(root)) {
      this.#recordConsumer(EFFECT.streamConsumerDelete, key, keyStart, keyEnd);
    }
    groups.deleteConsumer();
    return count;
  }

  /**
   * The consumer gets the next `count` entries after {@link lastDeliveredId}, which are there: they become its pending
   * entries, even if they are pending already, and the group has read them. Read them before.
   * @param acknowledged they do not become pending (NOACK)
   */
  deliver(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    count: number,
    acknowledged: boolean,
    nowMs: number,
  ): void {
    const entriesRead = entriesReadAfter(this.#stream, count);
    this.deliverNext(key, keyStart, keyEnd, count, acknowledged, nowMs, entriesRead);
  }

  /** The same, when it is known how many entries the group has read then. */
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
        this.#give(key, keyStart, keyEnd, id, nowMs, 1);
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
    if (!store.changedAside(root)) return;
    const { recorder } = store;
    this.#recordConsumer(EFFECT.streamDeliver, key, keyStart, keyEnd);
    recorder.float64(nowMs);
    recorder.float64(entriesRead);
    recorder.integer(count);
    recorder.uint8(acknowledged ? 1 : 0);
  }

  /**
   * The entry `id` is pending at the consumer from now on, whoever had it, with this time and count (XCLAIM, and
   * XREADGROUP of what a consumer has already).
   */
  give(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    id: StreamId,
    deliveredAtMs: number,
    deliveryCount: number,
  ): void {
    const store = this.#store;
    const groups = this.#groups;
    // it may be that of the pending entry gone to
    this.#id.copyFrom(id);
    const given = this.#id;
    const root = this.#begin(key, keyStart, keyEnd);
    streamScanAt(store.large, root)?.beforePending(groups.name, given);
    const isNew = this.#give(key, keyStart, keyEnd, given, deliveredAtMs, deliveryCount);
    if (isNew && store.keeping) {
      this.#keep(EFFECT.streamAcknowledge, key, keyStart, keyEnd);
      store.undo.view(given.view, 0, ID_BYTES);
      store.undo.end();
    }
    if (deliveredAtMs > groups.activeAtMs) groups.setActive(deliveredAtMs);
    if (!store.changedAside(root)) return;
    const { recorder } = store;
    this.#recordConsumer(EFFECT.streamGive, key, keyStart, keyEnd);
    recorder.view(given.view, 0, ID_BYTES);
    recorder.float64(deliveredAtMs);
    recorder.integer(deliveryCount);
  }

  /** The entry is pending no more; false when it was not. */
  acknowledge(key: Uint8Array, keyStart: number, keyEnd: number, id: StreamId): boolean {
    const store = this.#store;
    const groups = this.#groups;
    this.#id.copyFrom(id);
    if (!this.#pending.find(this.#id)) return false;
    const root = this.#begin(key, keyStart, keyEnd);
    streamScanAt(store.large, root)?.beforePending(groups.name, this.#id);
    if (store.keeping) this.#keepGiven(key, keyStart, keyEnd);
    groups.removePending();
    if (!store.changedAside(root)) return true;
    this.#record(EFFECT.streamAcknowledge, key, keyStart, keyEnd);
    store.recorder.view(this.#id.view, 0, ID_BYTES);
    return true;
  }

  /** For the undo log: what {@link deliver} did of the last `count` entries is taken back. */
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

  /** Makes an entry pending at the consumer; true when it was not pending, else what it was is noted for an undo. */
  #give(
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
    groups.takeOver(deliveredAtMs, deliveryCount);
    return false;
  }

  /** The open stream, which the key is, is about to change; its root. */
  #begin(key: Uint8Array, keyStart: number, keyEnd: number): number {
    return this.#store.openForChange(key, keyStart, keyEnd, TYPE_STREAM);
  }

  // Effects: their operands up to the group, or the consumer.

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

  /** Notes the pending entry gone to. */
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
    if (count > MOST_KEPT_PENDING) {
      this.#store.undo.giveUp();
      return;
    }
    const pending = this.#pending;
    let more = count > 0 && pending.seek(LOWEST, consumer);
    for (; more; more = pending.next(consumer)) this.#keepGiven(key, keyStart, keyEnd);
  }

  /** Notes the group with all that is in it; what is undone last is noted first. */
  #keepWhole(key: Uint8Array, keyStart: number, keyEnd: number): void {
    const groups = this.#groups;
    this.#keepPending(key, keyStart, keyEnd, ANY_CONSUMER, groups.pendingCount);
    for (let more = groups.goToConsumer(0); more; more = groups.nextConsumer()) {
      this.#keepConsumer(key, keyStart, keyEnd);
    }
    this.#keepGroup(key, keyStart, keyEnd);
  }
}
