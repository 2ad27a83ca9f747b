/**
 * Appends to and trims the stream of one partition, on the primary that owns its slot. All fields are derived from the
 * keyspace by {@link CaptureStream.load}.
 *
 * Invariants: IDs are consecutive within an epoch, and each epoch begins with `start`; an event is discarded only after
 * a `gap`; an entry is trimmed only if every group has acknowledged it. A stream without groups is trimmed only
 * with `whenFull: Gap`.
 */
import { text, utf8 } from '#base/bytes.ts';
import type { GapReason, StartReason, StreamStatus } from '#protocol/capture/status.ts';
import { LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { TYPE_STREAM, TYPE_STRING } from '#storage/keyspace/record.ts';
import { controlEvent, endsUnit } from './event.ts';
import type { Key, PartitionKeys } from './keys.ts';
import type { KeyspaceParts } from './parts.ts';
import { RecentRate } from './recent-rate.ts';
import { readState, type StreamState, writeState } from './stream-state.ts';

/** Stays below the number of entries that one trim can undo. */
const MAX_TRIMMED = 512;
/** A trim frees this share of the capacity beyond the need, so that most events cause none. */
const SPARE_SHARE = 1 / 256;
/** A client's stream could have IDs that cannot rise. */
const MAX_ID_PART = 2 ** 50;

export interface StreamRules {
  readonly capacityBytes: number;
  readonly refusesWhenFull: boolean;
  readonly groups: readonly string[];
}

export class CaptureStream {
  readonly partition: number;
  readonly keys: PartitionKeys;
  isOwned = false;
  /** Null before the first start. */
  state: StreamState | null = null;
  /** The epoch is known to continue this shard's data and definition, so events may be delivered. */
  isCurrent = false;
  /** The memory of the entries. */
  bytes = 0;
  /** False once a trim has reached an unacknowledged entry, until a client changes the groups. */
  mayTrim = true;
  readonly #parts: KeyspaceParts;
  readonly #rules: StreamRules;
  /** The newest ID. */
  readonly #id = new StreamId();
  /** All groups have acknowledged the entries up to this ID. */
  readonly #acknowledged = new StreamId();
  readonly #other = new StreamId();
  readonly #rate = new RecentRate();
  /** False if the stream drops its oldest events when it is full. */
  #keepsEvents = true;
  #isWithinUnit = false;

  constructor(parts: KeyspaceParts, keys: PartitionKeys, partition: number, rules: StreamRules) {
    this.#parts = parts;
    this.keys = keys;
    this.partition = partition;
    this.#rules = rules;
  }

  /** Reads the partition's keys. Returns one that is in the way because a client created it, or null. */
  load(isOwned: boolean): Key | null {
    const { store, streams } = this.#parts;
    const { stream, state, relayed } = this.keys;
    this.isOwned = isOwned;
    this.isCurrent = false;
    this.mayTrim = true;
    this.bytes = 0;
    this.#id.setLowest();
    this.state = isOwned ? readState(this.#parts, state) : null;
    if (!isOwned) return null;
    if (this.state === null && state.locate(store) !== 0) return state;
    if (relayed.locate(store) !== 0 && !this.#isLasting(TYPE_STRING)) return relayed;
    if (stream.locate(store) === 0) return null;
    if (!this.#isLasting(TYPE_STREAM)) return stream;
    streams.open(store.record);
    const { lastId } = streams;
    // A consumer may have created the empty stream together with its group.
    if (this.state === null && !lastId.isLowest) return stream;
    if (Math.max(lastId.ms, lastId.sequence) > MAX_ID_PART) return stream;
    this.#id.copyFrom(lastId);
    this.bytes = streams.entryBytes;
    return null;
  }

  /** 0 if the stream has no events yet. */
  get epoch(): number {
    return this.#id.ms;
  }

  get isFull(): boolean {
    return this.bytes >= this.#rules.capacityBytes && !this.mayTrim;
  }

  /** The backlog exceeds half of the capacity. Acknowledged entries are kept only below that. */
  get isCrowded(): boolean {
    return this.#keepsEvents && 2 * this.bytes > this.#rules.capacityBytes;
  }

  get needsTrim(): boolean {
    return this.mayTrim && this.#excessBytes > 0;
  }

  /** Appends an event, unless the stream has a gap or is full. A unit may exceed the capacity. */
  deliver(event: Uint8Array, start: number, end: number): void {
    if (!this.#isWithinUnit && this.isFull && !this.#rules.refusesWhenFull)
      this.interrupt('stream-full');
    if (this.state?.phase !== 'open') return;
    const before = this.bytes;
    this.#id.increment();
    this.#append(event, start, end);
    this.#rate.add(this.bytes - before, this.#parts.store.nowMs);
    while (this.bytes > before && this.needsTrim) this.trim();
  }

  /** Begins an epoch. */
  start(reason: StartReason, state: Omit<StreamState, 'relayEpoch' | 'phase' | 'gaps'>): void {
    const { store } = this.#parts;
    const epoch = Math.max(Math.floor(store.nowMs), this.epoch + 1);
    // Only after a gap are the outbox IDs sure to continue.
    const relayEpoch = reason === 'gap' ? (this.state?.relayEpoch ?? epoch) : epoch;
    if (relayEpoch === epoch) this.keys.relayed.delete(store);
    this.save({ ...state, relayEpoch, phase: 'open', gaps: this.state?.gaps ?? 0 });
    this.#id.set(epoch, 0);
    this.#appendControl('start', reason);
    this.createGroups();
  }

  /** Appends `gap`, unless events are already being discarded. */
  interrupt(reason: GapReason): void {
    const { state } = this;
    const phase = reason === 'removed' ? 'closed' : 'gap';
    if (state === null || state.phase === phase) return;
    this.save({ ...state, phase, gaps: state.gaps + 1 });
    this.#id.increment();
    this.#appendControl('gap', reason);
  }

  /** Appends `synced`. Returns false if events may have been discarded since the start of `epoch`. */
  markSynced(epoch: number): boolean {
    if (this.state?.phase !== 'open' || this.epoch !== epoch) return false;
    this.#id.increment();
    this.#appendControl('synced', 'backfill');
    return true;
  }

  save(state: StreamState): void {
    this.state = state;
    writeState(this.#parts, this.keys.state, state);
  }

  /** Creates the declared groups that are missing. They begin at the oldest entry. */
  createGroups(): void {
    const { streams, groups } = this.#parts;
    const { bytes, end } = this.keys.stream;
    for (const name of this.#rules.groups.map(utf8)) {
      if (!this.#open()) return;
      groups.create(
        bytes,
        0,
        end,
        name,
        0,
        name.length,
        LOWEST,
        streams.entriesAdded - streams.length,
      );
    }
  }

  /** Deletes some of the oldest entries. The highest deleted ID marks the positions that are no longer valid. */
  trim(): void {
    const { store, streams } = this.#parts;
    const { bytes, end } = this.keys.stream;
    this.mayTrim = false;
    if (!this.#open()) return;
    this.#findSlowestGroup();
    const excessBytes = this.#excessBytes;
    const wantedBytes = excessBytes + this.#rules.capacityBytes * SPARE_SHARE;
    const wanted = Math.min(MAX_TRIMMED, (wantedBytes * streams.length) / this.bytes);
    let count = 0;
    for (let more = excessBytes > 0 && streams.seek(LOWEST); more; more = streams.next()) {
      if (count >= wanted || streams.id.compare(this.#acknowledged) > 0) break;
      this.#other.copyFrom(streams.id);
      count++;
    }
    this.mayTrim = count >= wanted || excessBytes <= 0;
    if (count === 0) return;
    const { entriesAdded } = streams;
    const before = store.arena.usedBytes;
    streams.removeFirst(bytes, 0, end, count);
    this.bytes = streams.length === 0 ? 0 : this.bytes + store.arena.usedBytes - before;
    streams.setIds(bytes, 0, end, this.#id, entriesAdded, this.#other);
  }

  status(): StreamStatus {
    const { store, streams } = this.#parts;
    const exists = this.#open();
    const slowestGroup = exists ? this.#findSlowestGroup(true) : '';
    const first = this.#acknowledged;
    const hasBacklog = exists && first.increment() && streams.seek(first);
    const backlogAgeMs = hasBacklog ? Math.max(0, store.nowMs - this.#timeOfEntry()) : 0;
    const backlogEvents = hasBacklog ? streams.length - streams.countBelow(first) : 0;
    const backlogBytes = hasBacklog ? Math.round((this.bytes * backlogEvents) / streams.length) : 0;
    const freeBytes = Math.max(0, this.#rules.capacityBytes - backlogBytes);
    const bytesPerMs = this.#rate.bytesPerMs(store.nowMs);
    const activeState = this.isFull && this.#rules.refusesWhenFull ? 'full' : 'open';
    const state = this.state?.phase === 'gap' ? 'gap' : activeState;
    return {
      key: this.keys.stream.text,
      partition: this.partition,
      state: this.isCurrent ? state : 'starting',
      epoch: this.epoch,
      capacityBytes: this.#rules.capacityBytes,
      backlogEvents,
      backlogBytes,
      backlogAgeMs,
      ...(bytesPerMs > 0 && { lastsMs: Math.round(freeBytes / bytesPerMs) }),
      slowestGroup: hasBacklog ? slowestGroup : '',
      gaps: this.state?.gaps ?? 0,
    };
  }

  get #excessBytes(): number {
    const { capacityBytes } = this.#rules;
    return this.bytes - (this.#keepsEvents ? Math.floor(capacityBytes / 2) : capacityBytes);
  }

  /** Returns true if the key located last has this type and no expiry. */
  #isLasting(type: number): boolean {
    const { store } = this.#parts;
    return store.records.typeOf(store.record) === type && store.expiryOf(store.record) === 0;
  }

  #open(): boolean {
    const record = this.keys.stream.locate(this.#parts.store);
    if (record !== 0) this.#parts.streams.open(record);
    return record !== 0;
  }

  #append(event: Uint8Array, start: number, end: number): void {
    const { store, streams } = this.#parts;
    const key = this.keys.stream;
    const before = store.arena.usedBytes;
    streams.add(key.bytes, 0, key.end, this.#id, event, start, end);
    this.bytes += store.arena.usedBytes - before;
    this.#isWithinUnit = !endsUnit(event, end);
  }

  #appendControl(op: 'start' | 'gap' | 'synced', reason: string): void {
    const event = controlEvent(op, reason, this.#parts.store.nowMs);
    this.#append(event, 0, event.length);
  }

  /** Sets {@link #acknowledged} for the open stream. Returns the name of the group that limits it, if `isNamed`. */
  #findSlowestGroup(isNamed = false): string {
    const { groups } = this.#parts;
    const id = this.#other;
    let name = '';
    this.#keepsEvents = groups.count > 0 || this.#rules.refusesWhenFull;
    // The first group may be created later, and must then find every event.
    if (this.#keepsEvents && groups.count === 0) this.#acknowledged.setLowest();
    else this.#acknowledged.setHighest();
    for (let more = groups.first(); more; more = groups.next()) {
      id.copyFrom(groups.lastDeliveredId);
      if (groups.seekPending(LOWEST, false) && groups.pendingId.compare(id) <= 0) {
        id.copyFrom(groups.pendingId);
        id.decrement();
      }
      if (id.compare(this.#acknowledged) >= 0) continue;
      this.#acknowledged.copyFrom(id);
      if (isNamed) name = text(groups.name.bytes, groups.name.start, groups.name.end) || '""';
    }
    return name;
  }

  #timeOfEntry(): number {
    const { streams } = this.#parts;
    const { field, value } = streams;
    while (streams.nextField()) {
      if (text(field.bytes, field.start, field.end) === 'time')
        return Number(text(value.bytes, value.start, value.end)) || 0;
    }
    return 0;
  }
}
