/** Declares the interface through which search uses its member. */
import type { Clock } from '#base/clock.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { SearchLimits } from '#engine/search/limits.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import type { SlotSet } from './slot-set.ts';

export interface SearchHost extends SearchLimits {
  readonly memberId: string;
  /** The memberId of this shard's leader; '' if it is unknown. */
  readonly leaderId: string;
  readonly keyspace: Keyspace;
  readonly vectors: VectorStore;
  readonly clock: Clock;
  /** The role in which this member can serve reads now. */
  readonly role: 'primary' | 'replica' | 'none';
  /** Increases whenever data that was read earlier may turn out never to be committed. */
  readonly epoch: number;
  /** The keyspace is being loaded or rebuilt. */
  readonly isLoading: boolean;
  /** The slots of this shard. A change replaces the list. */
  readonly ownedSlots: SlotSet;
  /** The slots of each shard by the memberId of its primary, according to gossip. */
  readonly primaries: ReadonlyMap<string, SlotSet>;
  /** Slots are changing their owner, so reads must wait. */
  readonly holdsReads: boolean;
  readonly mayWrite: boolean;
  readonly newestBatch: number;
  readonly waitsForCommit: boolean;
  /** Runs `change` as an execution unit. Returns the batch that a reply based on the keyspace must then wait for. */
  inUnit(change?: () => void): number;
  /** Returns true if the batch is committed and this primary holds its lease. */
  mayRelease(batch: number): boolean;
  send(memberId: string, frame: Uint8Array): void;
  /** Schedules another event-loop iteration. */
  wake(): void;
}

/** Returns true if the member's role allows it to serve a job or a request. */
export function serves(
  { role }: SearchHost,
  reader: { readonly acceptsReplica: boolean },
): boolean {
  return role === 'primary' || (role === 'replica' && reader.acceptsReplica);
}
