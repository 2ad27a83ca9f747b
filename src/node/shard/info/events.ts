/**
 * Defines the events that a member reports to administrators. The server writes them to the process log. They contain
 * no keys or values, except that a conflict event names its key.
 */
export interface MemberEvents {
  leaderChanged(term: number, leaderId: string, role: string): void;
  stateChanged(state: 'replica' | 'pending' | 'primary', term: number): void;
  keyspaceRebuilding(commitIndex: number): void;
  /** Wall and monotonic clock moved apart by `byMs`; the lease is dropped until a quorum round. */
  clockJumped(byMs: number): void;
  settingsApplied(revision: number): void;
  snapshotStarted(index: number): void;
  /** A snapshot file, created locally or fetched, is durable under its final name. */
  snapshotPublished(index: number, sizeBytes: number, tookMs: number): void;
  /** A snapshot that was being written or read is unusable. */
  snapshotDiscarded(index: number, reason: string): void;
  /** This member's keyspace, or a fetched snapshot, differs from the primary's data at the same entry. */
  snapshotDiffers(index: number): void;
  /**
   * Entry `index` does not fit the keyspace (`#storage/keyspace/effects/conflicts.ts`); `key` is valid during the call.
   */
  conflict(index: number, key: Uint8Array | null, reason: string): void;
  /** The local log restarts after a snapshot from another member. */
  snapshotInstalled(index: number): void;
  /** That member's version cannot read the log's format level. It receives no entries until it is upgraded. */
  memberTooOld(memberId: string): void;
  /** The shard has continued in a later generation without this member, which gives up its memberId. */
  outdated(): void;
  /** An HTTP request, probably from a browser, was rejected. Reported at most once per minute. */
  webRequestRefused(address: string): void;
  /** A client was closed because its waiting input did not fit into client memory. */
  pipelineRefused(address: string): void;
  /** Clients were closed to free client memory. */
  clientsEvicted(count: number): void;
  /** A user was skipped because its rules name something that this version does not know. */
  userRefused(message: string): void;
}
