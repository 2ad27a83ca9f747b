/**
 * Defines the interface through which the components of a member access it. Each component declares the properties and
 * methods that it needs with TypeScript's `Pick`; `member.ts` implements and documents them.
 */
import type { Clock } from '#base/clock.ts';
import type { UserTable } from '#protocol/acl/users.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { Ledger } from '#protocol/slots/ledger.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import type { Migrations } from '#node/migration/migrations.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import type { ServingState } from './options.ts';
import type { Batches } from './replication/batches.ts';
import type { EntryApplier } from './replication/entry-applier.ts';
import type { Settings } from '#storage/feed/payload.ts';
import type { Ownership } from './slots/ownership.ts';
import type { Snapshots } from './snapshots/snapshots.ts';
import type { WriteGate } from './write-gate.ts';

export interface MemberState {
  readonly raft: Raft;
  readonly batches: Batches;
  readonly applier: EntryApplier;
  readonly keyspace: Keyspace;
  readonly vectors: VectorStore;
  readonly snapshots: Snapshots;
  readonly gate: WriteGate;
  readonly captures: {
    readonly signature: string;
    betweenUnits(): void;
    dueInMs(nowMs: number): number;
    status(): readonly CaptureStatus[];
  };
  readonly ownership: Ownership;
  readonly users: UserTable;
  readonly settings: Settings | null;
  readonly role: {
    readonly reloading: boolean;
    discardKeyspace(): void;
    leaderlessMs(nowMs: number): number;
  };
  readonly slotMigration: { readonly migrations: Migrations; readonly ledger: Ledger };
  readonly time: {
    /** The time of a majority of the voters. */
    readonly clock: Clock;
    readonly freshness: { isFresh(nowMs: number): boolean };
    readonly isInDoubt: boolean;
  };
  readonly state: ServingState;
  readonly serves: boolean;
  readonly ahead: boolean;
  readonly parking: boolean;
  readonly rebuilding: boolean;
  readonly hasCleanupWork: boolean;
  readonly caughtUpOnce: boolean;
  readonly checkpointIsDue: boolean;
  readonly leaderContactMs: number;
  readonly inFlightBytes: number;
  formatLevel: number;
  activeExpire: boolean;
  turn(): void;
  closeBatch(): boolean;
  closeLargeBatch(): void;
  checkpoint(): number | null;
  reload(): number;
  leaseHolds(): boolean;
  shardTimeMs(): number;
  expiresInMs(nowMs: number): number;
}
