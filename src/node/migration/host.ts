/** Declares the interfaces through which slot migration uses its member. */
import type { ByteWriter } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import type { Span } from '#protocol/slots/entries.ts';
import type { MigrationFrame, Offer } from './frames.ts';
import type { Ledger, MigratingKeys } from '#protocol/slots/ledger.ts';

/** Copies slots as effects while they change (`#storage/keyspace/transfer/slot-copy.ts`). */
export interface Copy {
  readonly keys: number;
  /** True if the copy cannot progress while clients write to its slots. */
  readonly needsWritePause: boolean;
  forward(bytes: Uint8Array, start: number, end: number): void;
  /** The copy waits for the data tier, which wakes the member afterward. */
  readonly isWaiting?: boolean;
  step(maxBytes: number, mayBlock: false): boolean;
}

/** Digests slots in steps (`#storage/keyspace/digest/digest-pass.ts`). */
export interface Digesting {
  step(maxBytes: number): boolean;
}

export interface PrimaryKeys extends MigratingKeys {
  readonly staged: MigratingKeys['staged'] & {
    count(first: number, last: number): number;
    digest(first: number, last: number): string;
    startDigestPass(first: number, last: number): Digesting;
  };
  /** The effects produced since the last batch was closed. */
  readonly effects: ByteWriter;
  copySlots(first: number, last: number, out: ByteWriter): Copy;
  countKeysInSlot(slot: number): number;
  countOf(first: number, last: number): number;
  digestOf(first: number, last: number): string;
  startDigestPass(first: number, last: number): Digesting;
}

export interface IndexSize {
  readonly bytes: number;
  /** False if some of the keys are not indexed yet. */
  readonly isComplete: boolean;
}

export interface MigrationHost {
  readonly shard: string;
  readonly ledger: Ledger;
  readonly keys: PrimaryKeys;
  /** The index of the last applied entry. */
  readonly appliedIndex: number;
  /** Batch numbers, as used by pending replies. */
  readonly newestBatch: number;
  readonly committedBatch: number;
  readonly shardTimeMs: number;
  /** The number of client commands so far. */
  readonly commandCount: number;
  /** The size at which this member splits effects into several log entries. */
  readonly maxEntryBytes: number;
  /** Returns true if this member has applied all committed entries and no other member can be the leader. */
  isConfirmedLeader(): boolean;
  /** True if a checkpoint is due. It is false while its snapshot is being written. */
  readonly checkpointIsDue: boolean;
  /** True if the shard follows another database, and therefore neither exports nor imports slots. */
  readonly isFollowing: boolean;
  readonly formatLevel: number;
  /** True if no further export should start yet. */
  readonly holdsSlots: boolean;
  /** True if there is free memory for more keys. */
  readonly hasCapacity: boolean;
  /** True if the eviction policy permits evicting some key. */
  readonly canEvict: boolean;
  /** True if the keys, including staged ones, are known to exceed this share of the memory limit. */
  exceeds(share: number): boolean;
  /** True until the size of dropped keys has been measured. */
  readonly isSizeEstimated: boolean;
  /** True if the search indexes can grow by `bytes` within this share of the memory limits. */
  fitsIndexGrowth(bytes: number, share: number): boolean;
  /**
   * With data tiering, spills values until the indexes can grow by `bytes` within this share of the resident limit, and
   * keeps that memory free. Returns true until the spills have succeeded or failed.
   */
  reserveResident(bytes: number, share: number): boolean;
  /** Ends all reservations of {@link reserveResident}. */
  releaseResident(): void;
  /** Indexes are `building` until they have seen all keys once, and `behind` after slots have arrived or left. */
  readonly indexState: 'none' | 'building' | 'behind' | 'current';
  /** Measures the memory that the keys of these slots would take in another shard's search indexes. */
  measureIndexes(slots: Span): Steps<IndexSize>;
  /** Proposes a ledger entry. Returns its log index, or 0 if proposals are not accepted now. */
  propose(payload: Uint8Array): number;
  /** Like {@link propose}, for a piece of imported keys. `payload` is copied. */
  proposePiece(payload: Uint8Array): number;
  /** Returns the encoded function libraries and stored scripts if `shard` has no slots, and empty arrays otherwise. */
  codeFor(shard: string): Pick<Offer, 'libraries' | 'scripts'>;
  /** Installs the libraries if this shard has neither slots nor functions. */
  takeLibraries(libraries: Uint8Array): void;
  /** Adds the scripts to the stored ones, as far as they fit, if this shard has no slots. */
  takeScripts(scripts: Uint8Array): void;
  /** Returns the encoded catalog of search indexes, or null while its last change is uncommitted. */
  committedCatalog(): Uint8Array | null;
  /** Identifies the shard's change captures; '' if it has none. */
  readonly captureSignature: string;
  /** Installs the catalog if it is newer than this shard's. */
  takeCatalog(catalog: Uint8Array): void;
  /** Sends a frame to the primary of `shard`. Returns false if no primary is known. */
  send(shard: string, frame: MigrationFrame): boolean;
  /** Replies to the member that sent a frame. */
  answer(memberId: string, frame: MigrationFrame): void;
  /** Returns the owner of `slot` according to gossip, or '' if none is known. */
  ownerOf(slot: number): string;
  owns(slot: number): boolean;
  /** Schedules another run after clients have been served. */
  wake(): void;
  /** Retries the commands that wait for a migration. */
  retryWaiters(): void;
  /** Reports that another shard now owns these slots, so clients can be redirected. */
  moved(first: number, last: number): void;
}
