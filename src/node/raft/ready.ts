/**
 * Defines Ready, through which the Raft core passes work to its caller: data to persist, messages to send, entries to
 * apply and a snapshot to fetch. The caller may process these four parts in any order, because the core holds back a
 * message until the writes that it depends on are durable.
 */
import type { Entry } from '#protocol/log/entry.ts';
import type { HardState } from './hard-state.ts';
import type { Message } from './message.ts';
import type { SnapshotOffer } from './snapshot.ts';

/**
 * One write request for the disk. Requests are completed in the order of `seq`, and each is reported with
 * `persisted(seq)` once synced. Several may be in flight. The order within a request is hard state, restart,
 * truncation, entries.
 */
export interface Persist {
  /** 1, 2, 3… since the start of the process. */
  readonly seq: number;
  /** Null when unchanged. */
  readonly hardState: HardState | null;
  /** If not null, the log discards all entries and restarts after this entry, which a snapshot covers. */
  readonly restart: { readonly index: number; readonly term: number } | null;
  /** Drop the entries with this index and above before `entries` are appended. */
  readonly truncateFrom: number | null;
  /**
   * Consecutive entries that follow the log on disk after `truncateFrom` is applied. Their payloads stay valid until
   * the request is reported as persisted.
   */
  readonly entries: readonly Entry[];
}

export interface Ready {
  /** Null when there is nothing to write. */
  readonly persist: Persist | null;
  /**
   * Messages to send now, even before `persist` completes; messages that must wait for the disk appear in a later
   * Ready. Losing a message is harmless. Encode their entries before the next call into Raft.
   */
  readonly messages: readonly Message[];
  /**
   * Newly committed entries. Each is delivered once per process, in order. Their payloads stay valid until they are
   * reported to {@link Raft.applied}.
   */
  readonly committed: readonly Entry[];
  /**
   * A snapshot to fetch because the leader has compacted entries that this member needs, or null. The caller fetches
   * it, publishes it durably and passes it to {@link Raft.install}. The request repeats while it is needed. A later
   * request may name a newer snapshot, but a fetch in progress is still useful.
   */
  readonly fetch: SnapshotOffer | null;
}
