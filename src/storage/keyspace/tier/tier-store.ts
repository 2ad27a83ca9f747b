/** The part of the keyspace's `Store` (../store.ts) that the tier uses. `Store` documents each field and method. */
import type { Table } from '#storage/data/table.ts';
import type { MemoryUse } from '#storage/keyspace/memory/memory-use.ts';
import type { SlotIndex } from '#storage/keyspace/slot-index.ts';
import type { LargeValues } from '#storage/keyspace/transfer/large-values.ts';
import type { ScanVisitor } from '#storage/keyspace/transfer/scan-visitor.ts';
import type { BuilderStore, TypeStore } from '#storage/keyspace/types/type-store.ts';
import type { Stubs } from './stub.ts';

export interface TierStore
  extends BuilderStore,
    Pick<TypeStore, 'accessTimes' | 'arena' | 'makeCollectionRecord' | 'record'> {
  readonly hashSeed: readonly [number, number];
  readonly stubs: Stubs;
  readonly table: Table;
  readonly index: SlotIndex;
  readonly stagedIndex: SlotIndex | null;
  readonly large: LargeValues;
  readonly memory: MemoryUse;
  readonly snapshotScan: { readonly visitor: ScanVisitor | null };
  readonly slot: number;
  readonly hash: number;
  forget(): void;
  locateKeyUnchecked(bytes: Uint8Array, start: number, end: number): number;
}
