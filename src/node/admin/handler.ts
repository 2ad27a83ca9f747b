/**
 * Declares the admin API of a member: the handler interface that implements the requests of `#protocol/admin/wire.ts`.
 * `admin.ts` serves it over mTLS HTTP and validates each body before it calls the handler.
 *
 * A refusal is a return value with an HTTP status: 400 for an invalid request, 404 for a missing object, 409 for a
 * conflict with the member's current state, and 503 for a request that can be retried later.
 */
import type {
  ArchiveDataRequest,
  BootstrapRecord,
  InitialSnapshot,
  InitialSnapshotCheck,
  MemberStatus as AnyStatus,
  MembershipRequest,
  MigrationRequest,
  PeerHint,
  RecoverRequest,
  Settings as SettingsRequest,
  SlotSizes,
  SnapshotList,
  SwitchoverRequest,
} from '#protocol/admin/wire.ts';
import type { DemoteRequest, PromoteRequest, StopRequest } from '#storage/following/state.ts';

type Occasional = 'isStopping' | 'lastFailover';

/** This release also reports the fields that 0.3.0 omits. Continuously changing numbers are in the metrics instead. */
export type MemberStatus = Required<Omit<AnyStatus, Occasional>> & Pick<AnyStatus, Occasional>;

/** The query of GET /v1/log. */
export interface LogRequest {
  /** The index of the entry that the page follows. */
  readonly after: number | 'last';
  /** The size limit of the entries. 0 requests none. */
  readonly bytes: number;
}

/** A chunk of a file, streamed from disk. */
export interface Piece {
  readonly sizeBytes: number;
  /** The next slice may overwrite the previous one. */
  readonly octets: AsyncIterable<Uint8Array>;
}

export interface Refusal {
  readonly status: 400 | 404 | 409 | 413 | 503;
  /** A stable CamelCase code, such as `NotPrimary` or `StaleConfig`. */
  readonly error: string;
  readonly message: string;
  /** More fields of the JSON answer, such as `primary`. */
  readonly details?: Readonly<Record<string, string | number>>;
}

export type Answer<T> = { readonly ok: T } | { readonly refusal: Refusal };

/** The slot sizes are still being measured; the caller must poll again. */
export interface SlotSizesProgress {
  readonly measuredPercentage: number;
}

/** A request under /v1/following. */
export type FollowingRequest =
  | { readonly kind: 'state' }
  | { readonly kind: 'digest' }
  | { readonly kind: 'unit'; readonly octets: Uint8Array }
  | ({ readonly kind: 'stop' } & StopRequest)
  | ({ readonly kind: 'demote' } & DemoteRequest)
  | ({ readonly kind: 'promote' } & PromoteRequest);

/** Implemented by the shard; called on the command thread. A rejected promise is answered as 500. */
export interface AdminHandler {
  /** The size limit of a replicated unit. */
  readonly maxUnitBytes: number;
  status(): MemberStatus;
  following(request: FollowingRequest): Promise<Answer<object>>;
  bootstrap(record: BootstrapRecord): Promise<Answer<Record<string, never>>>;
  /** Makes an unformed member join the shard of `record`. The record must not list the member as a voter. */
  join(record: BootstrapRecord): Promise<Answer<Record<string, never>>>;
  changeMembership(request: MembershipRequest): Promise<Answer<{ readonly index: number }>>;
  archiveData(request: ArchiveDataRequest): Promise<Answer<Record<string, never>>>;
  recover(request: RecoverRequest): Promise<Answer<Record<string, never>>>;
  putMigrations(request: MigrationRequest): Promise<Answer<Record<string, never>>>;
  /** Retires a shard that has no slots: it stops accepting slots, and the other shards learn that it is gone. */
  retire(): Promise<Answer<Record<string, never>>>;
  /** The caller polls until the answer contains the sizes. */
  slotSizes(survey: number): Promise<Answer<SlotSizes | SlotSizesProgress>>;
  putPeers(peers: readonly PeerHint[]): Promise<Answer<Record<string, never>>>;
  putSettings(
    settings: SettingsRequest,
  ): Promise<Answer<{ readonly revision: number; readonly index: number }>>;
  switchover(request: SwitchoverRequest): Promise<Answer<{ readonly refusedWriteMs: number }>>;
  digest(): Promise<Answer<{ readonly index: number; readonly digest: string }>>;
  /** Requests a snapshot. A file that covers `index` contains every write that was acknowledged before the call. */
  checkpoint(): Promise<Answer<{ readonly index: number }>>;
  /** @param awaitedIndex the caller waits for a file that covers this index; 0 if it does not wait. */
  snapshots(awaitedIndex: number): Promise<Answer<SnapshotList>>;
  snapshotPiece(index: number, offset: number, maxBytes: number): Promise<Answer<Piece>>;
  /** Returns a page of the change feed (`#storage/feed/page.ts`). */
  readLog(request: LogRequest): Promise<Answer<Piece>>;
  /** Stores the next chunk of the initial snapshot. Offset 0 restarts the upload. */
  putInitialSnapshot(offset: number, octets: Uint8Array): Promise<Answer<Record<string, never>>>;
  /** Completes the upload. The caller polls until the answer describes the stored snapshot. */
  finishInitialSnapshot(sizeBytes: number): Promise<Answer<InitialSnapshot | InitialSnapshotCheck>>;
}
