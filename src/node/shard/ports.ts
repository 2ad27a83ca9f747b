/**
 * Defines the interfaces through which a member does all its I/O: disk, snapshot files, clients, peers and the
 * heartbeat thread. `#node/log` and `#node/net` implement them for a real machine, and `test/sim` for a simulated one.
 */
import type { Entry } from '#protocol/log/entry.ts';
import type { Persist } from '#node/raft/raft.ts';
import type { ClientConnection } from '#node/session/connection/connection.ts';

export type { ClientConnection };

/** The member's transaction log on disk. */
export interface Disk {
  /**
   * Writes hard state and entries to disk in call order, and returns immediately. `onPersisted(seq)` is called, in
   * order, when both are durable; payloads may change after that. After a failed write or sync, nothing more is
   * reported and the member must stop (rule W7 in docs/internals/write-path.md).
   */
  persist(request: Persist): void;
  /** Entries [from, toExclusive) in order: at least one if `from` exists, then as many as fit `maxBytes`. */
  read(from: number, toExclusive: number, maxBytes: number): Entry[];
  /** Bytes that can still be written, as last measured (at most a second old). */
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** A write can take this much more space than on a disk with the smallest sectors. */
  readonly maxFillerBytes: number;
  /** Reserves this many bytes for a snapshot. `freeBytes` excludes them. */
  holdFree(bytes: number): void;
  /**
   * The age in milliseconds of the oldest request that is not durable yet; 0 if there is none. The age restarts
   * whenever the disk makes progress, because a large request takes a long time even on a healthy disk.
   */
  oldestUnsyncedMs(nowMs: number): number;
  /** Allows entries below `index` to be deleted. The implementation decides what it deletes and when. */
  dropBefore(index: number): void;
  /**
   * Keeps the newest `wantedBytes` of dropped entries for the change feed, as far as that leaves `minFreeBytes` on the
   * disk. Call it at every tick. `freeBytes` counts the retained entries as free space.
   */
  retain(wantedBytes: number, minFreeBytes: number): void;
  readonly retainedBytes: number;
}

/** The log as the change feed reads it: the retained entries, followed by those that the member needs. */
export interface FeedLog {
  readonly firstRetainedIndex: number;
  /** Like {@link Disk.read}, but may return fewer entries. Returns none if `from` is no longer retained. */
  readRetained(from: number, toExclusive: number, maxBytes: number): Promise<Entry[]>;
}

/** A complete, published snapshot file. */
export interface SnapshotFile {
  /** The last log entry that it covers, and that entry's term. */
  readonly index: number;
  readonly term: number;
  readonly sizeBytes: number;
}

/** The member's snapshot files. Encryption on disk is transparent to this interface. */
export interface SnapshotFiles {
  /** Ascending by index. */
  readonly files: readonly SnapshotFile[];
  /**
   * Synchronously reads bytes [offset, offset + maxBytes) of a file, or fewer at its end. The result is valid until the
   * next call. Throws if the file is missing or damaged.
   */
  read(index: number, offset: number, maxBytes: number): Uint8Array;
  /**
   * Returns true if `read` can return these bytes without waiting for the disk. Otherwise it starts to load them and
   * the bytes after them, and the member gets a turn when they arrive.
   */
  readAhead(index: number, offset: number, maxBytes: number): boolean;
  /** Starts a new file, which is listed only after it is published. */
  create(index: number, term: number): SnapshotSink;
  remove(index: number): void;
}

export interface SnapshotSink {
  /** Bytes accepted but not yet written. The writer pauses above its own limit, and gets a turn after a write. */
  readonly pendingBytes: number;
  /** `bytes` may be changed afterwards. */
  write(bytes: Uint8Array): void;
  /**
   * Makes the file durable under its final name, then calls `done(null)`. On any error, including an earlier write
   * error or a full disk, the file is deleted and older files are kept. `done` is never called synchronously.
   */
  publish(done: (error: Error | null) => void): void;
  abandon(): void;
}

/** Receives the events of one client connection. */
export interface ClientHandler {
  /** bytes[start, end) arrived; they are valid only during the call. */
  data(bytes: Uint8Array, start: number, end: number): void;
  /** `bufferedBytes` has become 0 after it was not. */
  drained(): void;
  /**
   * The client has half-closed: close after its pending replies are sent. If absent, the connection closes immediately.
   */
  ended?(): void;
  closed(): void;
}

/** The shard's side of the client listener. */
export interface Clients {
  open(connection: ClientConnection): ClientHandler;
  /** Accepts clients that other members proxy to this one. If absent, none are accepted. */
  readonly proxying?: ForwardedClients;
}

export interface ForwardedClients {
  /** Proxied clients are currently accepted. */
  readonly isAccepting: boolean;
  /** Like {@link Clients.open}. `profile` is the value that the proxying member passed to {@link Forwarder.open}. */
  open(connection: ClientConnection, profile: unknown): ClientHandler;
}

/** Proxies clients to another member, because standalone clients follow no redirects. */
export interface Forwarder {
  /**
   * Asks a member to serve the client of `connection`, and sends it `profile`. Returns null if there is no link to that
   * member. `events` are never called synchronously.
   */
  open(
    connection: ClientConnection,
    memberId: string,
    profile: object,
    events: UpstreamEvents,
  ): UpstreamConnection | null;
}

/** A proxied connection from this member to the member that serves the client. */
export interface UpstreamConnection {
  /**
   * Call after `opened`. Sends `first` and then relays all bytes in both directions. The client's handler gets no more
   * events, and reading from the client resumes.
   */
  take(first: Uint8Array<ArrayBuffer>): void;
  /** The memory of the idle connection. */
  readonly fixedBytes: number;
  /** The memory of the client's input that the other member has not taken yet. */
  readonly memoryBytes: number;
  /** Closes immediately, and also closes the client's connection if {@link take} was called. */
  close(): void;
}

export interface UpstreamEvents {
  /** The other member has accepted the client. */
  opened(): void;
  /** The connection has ended or failed to open. Called once, as the last event. */
  closed(reason: string): void;
}

/** Frame types on peer links. */
export const PEER_FRAME_RAFT = 1;
export const PEER_FRAME_GOSSIP = 2;
export const PEER_FRAME_SNAPSHOT = 3;
/** From a replica to its leader, without payload: clients read here. */
export const PEER_FRAME_READERS = 4;
/** The leader's repeated response: a Raft message that announces a commit. */
export const PEER_FRAME_COMMIT = 5;
/** A Pub/Sub message (clients/pubsub-relay.ts). */
export const PEER_FRAME_MESSAGE = 6;

/** A slot migration frame between the primaries of two shards (`#node/migration/frames.ts`). */
export const PEER_FRAME_MIGRATION = 7;
/** To a member of an earlier generation (generations.ts), without payload. */
export const PEER_FRAME_OUTDATED = 8;
/** From a follower to its primary, without payload: asks for a checkpoint. */
export const PEER_FRAME_COMPARE = 9;
/** A call between members for a search command (`#engine/search/distributed/transport.ts`). */
export const PEER_FRAME_SEARCH = 10;
/** From a replica to its primary, without payload: it applies entries too slowly (tiering.ts). */
export const PEER_FRAME_LAGGING = 11;
/** A request for a permit for bulk work, or its answer (snapshots/bulk-permits.ts). */
export const PEER_FRAME_PERMIT = 12;
/** A change capture frame between two primaries (capture/frames.ts). */
export const PEER_FRAME_CAPTURE = 13;
/** A question for a voter's clock, or its answer (time/majority-clock.ts). Version 0.3.0 ignores it. */
export const PEER_FRAME_CLOCK = 14;
/** A replica's question for the commit index, or the leader's answer (time/freshness.ts). Version 0.3.0 ignores it. */
export const PEER_FRAME_FRESHNESS = 15;
/** A loss notice for Pub/Sub messages (`#node/cluster/relayed-message.ts`). Version 0.3.0 ignores it. */
export const PEER_FRAME_MESSAGE_LOST = 16;
/** The number of messages that a member has relayed (`#node/net/pubsub/message-links.ts`). Version 0.3.0 ignores it. */
export const PEER_FRAME_MESSAGE_COUNT = 17;

/** Links to other members; best effort, as Raft assumes: frames may be lost, never changed. */
export interface Peers {
  /** Sends a frame. The caller may change `bytes` afterwards. */
  send(toMemberId: string, frameType: number, bytes: Uint8Array): void;
  /**
   * Sends a Pub/Sub message or a loss notice (`#node/cluster/relayed-message.ts`) to the data members of its scope. A
   * member that it does not reach gets a loss notice, at the latest when its link returns.
   */
  relay(bytes: Uint8Array): void;
  /** {@link relay} has at least one recipient. */
  readonly hasRelayTargets: boolean;
  /** There is a connection to this member. */
  isUp(memberId: string): boolean;
  /** Writes queued frames now instead of at the end of the current event, so that they precede later client replies. */
  flush(): void;
}

/**
 * A member's role in its term, as published to the heartbeat thread. It `leads`, `follows` a leader that it has had
 * contact with, or is `leaving`: it does neither, or is about to vote in the named term.
 */
export type HeartbeatRole = 'leads' | 'follows' | 'leaving';

/**
 * The heartbeat thread, which sends and answers heartbeats while the command thread is busy
 * (docs/internals/threads.md). No method blocks. Times are this member's monotonic milliseconds.
 */
export interface HeartbeatPort {
  /** Publishes this member's term and role. Costs nothing if they are unchanged. */
  publish(term: number, role: HeartbeatRole): void;
  /** Reports that the command thread is alive, and the time of its own last contact with the leader (0 for never). */
  tick(nowMs: number, contactMs: number): void;
  /**
   * Call before deciding to vote or to start an election in `term`. Until the next {@link publish}, no heartbeat of an
   * earlier term is answered. Returns the time until which no vote may be granted because of a heartbeat that was
   * already answered.
   */
  beforeVote(term: number): number;
  /** The time of the last answered heartbeat from the leader of `term`; 0 if there was none. */
  leaderContactMs(term: number): number;
  /** The send time of the last heartbeat of `term` that a member has answered; 0 if there was none. */
  answeredSentMs(memberId: string, term: number): number;
}
