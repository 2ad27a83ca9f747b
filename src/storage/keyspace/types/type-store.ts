/** The part of the keyspace's `Store` (../store.ts) that value types use. `Store` documents each field and method. */
import type { Arena } from '#storage/data/arena.ts';
import type { EffectWriter } from '#storage/keyspace/effects/effects.ts';
import type { UndoLog } from '#storage/keyspace/effects/undo-log.ts';
import type { EncodingLimits } from '#storage/keyspace/encodings.ts';
import type { AccessTimes } from '#storage/keyspace/memory/access-times.ts';
import type { CollectionType, ValueType } from '#storage/keyspace/record.ts';
import type { Records } from '#storage/keyspace/records.ts';
import type { ScannedValues } from '#storage/keyspace/transfer/open-value.ts';
import type { RecordReader } from '#storage/keyspace/transfer/record-reader.ts';
import type { Values } from '#storage/keyspace/values.ts';

/** The part that builds a collection from its elements. */
export type BuilderStore = Pick<TypeStore, 'limits' | 'records' | 'scheduleFields' | 'values'>;

export interface TypeStore {
  readonly arena: Arena;
  readonly records: Records;
  readonly values: Values;
  readonly reader: RecordReader;
  readonly limits: EncodingLimits;
  readonly accessTimes: AccessTimes;
  readonly large: ScannedValues;
  readonly undo: UndoLog;
  readonly recorder: EffectWriter;
  readonly memory: { ofRecord(record: number): number };
  readonly lazyFree: {
    releaseRecord(record: number): void;
    releaseBlock(record: number): void;
    releaseCollection(type: CollectionType, root: number): void;
  };
  readonly recording: boolean;
  readonly nowMs: number;
  readonly expiryCutoffMs: number;

  // The key located last.
  readonly record: number;
  readonly encoding: number;
  keeping: boolean;

  // Finding a key.
  locate(key: Uint8Array, start: number, end: number): number;
  locateKey(key: Uint8Array, start: number, end: number): number;
  locateRoot(key: Uint8Array, start: number, end: number): number;
  expiryOf(record: number): number;

  // Before a change.
  openForChange(key: Uint8Array, start: number, end: number, type: CollectionType): number;
  beforeChange(): void;
  keepAbsence(key: Uint8Array, start: number, end: number): void;

  // Changing a record.
  makeRecord(
    key: Uint8Array,
    start: number,
    end: number,
    type: ValueType,
    encoding: number,
    valueLength: number,
    minCapacity: number,
  ): number;
  makeCollectionRecord(
    key: Uint8Array,
    start: number,
    end: number,
    type: CollectionType,
    encoding: number,
    root: number,
  ): number;
  insert(record: number): void;
  replace(record: number): void;
  setEncoding(encoding: number): void;
  setExpiry(expiresAtMs: number): void;
  scheduleFields(record: number, notBeforeMs: number): void;

  // Completing a change. Each returns true if the caller must record the effect.
  changed(root: number): boolean;
  changedSilently(root: number): boolean;
  changedKey(): boolean;
  removeLocated(isEmptied?: boolean): boolean;
}
