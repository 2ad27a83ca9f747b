/**
 * Keeps the expiry heap and the counts of expiring keys consistent with the records.
 *
 * Invariant: a record is in the heap if its key or one of its hash fields has an expiry. The heap holds a key's time,
 * except that a hash with field expiry stores both of its times itself.
 */
import { FIELD_TIME_AT, KEY_TIME_AT } from '#storage/keyspace/record.ts';
import type { Records } from '#storage/keyspace/records.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';

interface ScheduleStore {
  readonly records: Records;
  readonly index: SlotIndex;
  /** The record and slot of the key located last. */
  record: number;
  readonly slot: number;
  expiryOf(record: number): number;
}

/** Removes the record located last from the expiry heap. */
export function unschedule(store: ScheduleStore): void {
  scheduleKey(store, 0);
  // A hash with field expiry may still be in the heap.
  const heapPosition = store.records.heapPositionOf(store.record);
  if (heapPosition !== 0) store.index.heap.remove(heapPosition - 1);
}

/** Sets the expiry of the record located last, in milliseconds since the Unix epoch; 0 for never. */
export function scheduleKey(store: ScheduleStore, expiresAtMs: number): void {
  const { index, record, slot } = store;
  const heapPosition = store.records.heapPositionOf(record);
  if (store.records.isTimed(record)) {
    setTimedExpiry(store, expiresAtMs);
  } else if (heapPosition === 0) {
    if (expiresAtMs === 0) return;
    index.heap.insert(record, expiresAtMs);
    index.expiring[slot]++;
    index.expiringCount++;
  } else if (expiresAtMs === 0) {
    index.heap.remove(heapPosition - 1);
    index.expiring[slot]--;
    index.expiringCount--;
  } else {
    index.heap.change(heapPosition - 1, expiresAtMs);
  }
}

/** Like {@link scheduleKey}, for a hash with field expiry. */
function setTimedExpiry(store: ScheduleStore, expiresAtMs: number): void {
  const { index, record, slot, records } = store;
  const had = records.timeOf(record, KEY_TIME_AT) === 0 ? 0 : 1;
  const has = expiresAtMs === 0 ? 0 : 1;
  records.setTimeOf(record, KEY_TIME_AT, expiresAtMs);
  index.expiring[slot] += has - had;
  index.expiringCount += has - had;
  scheduleFields(store, record, 0);
}

/**
 * Schedules a hash with field expiry in the heap, at the earlier of the key's and the fields' time. Fields are not
 * scheduled before `notBeforeMs`.
 */
export function scheduleFields(store: ScheduleStore, record: number, notBeforeMs: number): void {
  const { records } = store;
  const { heap } = store.index;
  const keyTime = records.timeOf(record, KEY_TIME_AT);
  let time = records.timeOf(record, FIELD_TIME_AT);
  if (time !== 0 && time < notBeforeMs) time = notBeforeMs;
  if (time === 0 || (keyTime !== 0 && keyTime < time)) time = keyTime;
  const heapPosition = records.heapPositionOf(record);
  if (heapPosition === 0) {
    if (time !== 0) heap.insert(record, time);
  } else if (time === 0) {
    heap.remove(heapPosition - 1);
  } else {
    heap.change(heapPosition - 1, time);
  }
}

/** Gives `record` the expiry of the record located last, and makes it the record located last. */
export function moveSchedule(store: ScheduleStore, record: number): void {
  const old = store.record;
  const heapPosition = store.records.heapPositionOf(old);
  if (heapPosition !== 0 && (store.records.isTimed(old) || store.records.isTimed(record))) {
    const expiresAtMs = store.expiryOf(old);
    unschedule(store);
    store.record = record;
    scheduleKey(store, expiresAtMs);
    return;
  }
  if (heapPosition !== 0) {
    store.records.setHeapPositionOf(old, 0);
    store.records.setHeapPositionOf(record, heapPosition);
    store.index.heap.moved(heapPosition - 1, record);
  }
  store.record = record;
}
