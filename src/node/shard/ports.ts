/**
 * The ports of the node's pure half: everything the shard wants from the world, and nothing else. The
 * shells `#node/log` and `#node/net` implement them for a real machine, `test/sim` for a simulated one.
 */
import type { Entry } from '#node/raft/entry.ts';
import type { Persist } from '#node/raft/raft.ts';
import type { ClientConnection } from '#node/session/connection/connection.ts';

export type { ClientConnection };

/** The member's transaction log on disk. */
export interface Disk {
  /**
   * Puts hard state and entries on disk, in the order of calls. Returns at once; the owner is told by
   * `onPersisted(seq)`, in order, when both are durable; payloads may change from then on. After a failed
   * write or sync nothing more is reported and the member must stop (rule W7).
   */
  persist(request: Persist): void;
  /** Entries [from, toExclusive) in order: at least one if `from` exists, then as many as fit `maxBytes`. */
  read(from: number, toExclusive: number, maxBytes: number): Entry[];
  /** Bytes that can still be written, as last measured (at most a second old). */
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** So many bytes are not for entries: a snapshot is to find them free. `freeBytes` is without them. */
  holdFree(bytes: number): void;
  /**
   * Age in milliseconds of the oldest request that is not durable yet, counted anew from whatever was written since:
   * a large request takes long on a disk that is well. 0 when there is none.
   */
  oldestUnsyncedMs(nowMs: number): number;
  /** Entries below `index` are needed no more; what goes, and when, is the disk's business. */
  dropBefore(index: number): void;
}

/** A whole snapshot file under its name. */
export interface SnapshotFile {
  /** The last log entry that it covers, and that entry's term. */
  readonly index: number;
  readonly term: number;
  readonly sizeBytes: number;
}

/** The member's snapshot files. Whether they are encrypted on disk does not show here. */
export interface SnapshotFiles {
  /** Ascending by index. */
  readonly files: readonly SnapshotFile[];
  /**
   * Bytes [offset, offset + maxBytes) of a file, fewer at its end, valid until the next call; blocks. Throws when it is
   * gone or damaged.
   */
  read(index: number, offset: number, maxBytes: number): Uint8Array;
  /** A file in the making; it counts when it is published. */
  create(index: number, term: number): SnapshotSink;
  remove(index: number): void;
}

export interface SnapshotSink {
  /** Bytes given and not written yet: who writes pauses above a limit of its own. */
  readonly pendingBytes: number;
  /** `bytes` may be changed afterwards. */
  write(bytes: Uint8Array): void;
  /**
   * Makes the file durable under its name, then calls `done(null)`; with an error (also of an earlier write, also a
   * full disk) the file is gone and those before it stay. Never called from inside.
   */
  publish(done: (error: Error | null) => void): void;
  abandon(): void;
}

/** What the shell tells about one connection. */
export interface ClientHandler {
  /** bytes[start, end) arrived; they are valid only during the call. */
  data(bytes: Uint8Array, start: number, end: number): void;
  /** `bufferedBytes` has become 0 after it was not. */
  drained(): void;
  /** The client will send no more: close once its withheld replies have left. Absent: closed at once. */
  ended?(): void;
  closed(): void;
}

/** The shard's side of the client listener. */
export interface Clients {
  open(connection: ClientConnection): ClientHandler;
  /** Those whom other members pass on; absent: none is taken. */
  readonly forwarded?: ForwardedClients;
}

export interface ForwardedClients {
  /** They are taken now. */
  readonly areTaken: boolean;
  /** As {@link Clients.open}; `profile` is what {@link Forwarder.open} was given there. */
  open(connection: ClientConnection, profile: unknown): ClientHandler;
}

/** Has clients served by another member: plain clients follow no redirect. */
export interface Forwarder {
  /**
   * Asks a member to serve the client of `connection`, of whom it is told `profile`. Null when there is no link to it.
   * `events` are not called from inside.
   */
  open(
    connection: ClientConnection,
    memberId: string,
    profile: object,
    events: WayEvents,
  ): Way | null;
}

/** From a client to the member that serves him. */
export interface Way {
  /**
   * Once it is open: sends `first`, and from then on all that either side sends passes by. The connection's handler
   * hears nothing more, and its reading goes on.
   */
  take(first: Uint8Array): void;
  /** Ends it at once, with the client's connection if it was taken. */
  close(): void;
}

export interface WayEvents {
  /** The member takes the client. */
  opened(): void;
  /** It is over, or was never opened; once, and last. */
  closed(reason: string): void;
}

/** Frame types on peer links. */
export const PEER_FRAME_RAFT = 1;
export const PEER_FRAME_GOSSIP = 2;
export const PEER_FRAME_SNAPSHOT = 3;
/** From a replica to its leader, without payload: clients read here. Members of an older version ignore it. */
export const PEER_FRAME_READERS = 4;
/** The answer, again and again: Raft's message of a commit. Ignored by the same. */
export const PEER_FRAME_COMMIT = 5;
/** A message for subscribers (clients/pubsub-relay.ts); only to those whose hello says that they take it. */
export const PEER_FRAME_MESSAGE = 6;

/** Between the primaries of two shards, about slots that move (`#node/migration/frames.ts`). */
export const PEER_FRAME_MOVE = 7;
/** To a member of an earlier generation (generations.ts), without payload. */
export const PEER_FRAME_OUTDATED = 8;
/** From a replica to its primary, without payload: asks for a checkpoint (convergence.ts). Older versions ignore it. */
export const PEER_FRAME_COMPARE = 9;

/** Links to other members; best effort, as Raft assumes: frames may be lost, never changed. */
export interface Peers {
  /** Sends a frame. The caller may change `bytes` afterwards. */
  send(toMemberId: string, frameType: number, bytes: Uint8Array): void;
  /**
   * Sends a {@link PEER_FRAME_MESSAGE} to every data member that takes it, in every shard or in this one. It has less
   * room than other frames, so that these have some left.
   */
  relay(bytes: Uint8Array, ofShard: boolean): void;
  /** {@link relay} has somebody to send to. */
  readonly relaysToSomebody: boolean;
  /** There is a connection to this member. */
  isUp(memberId: string): boolean;
  /** What was sent leaves now, not at the end of the present call from the shell: before replies that follow. */
  flush(): void;
}

/**
 * Where a member stands in its term, for the pulse thread: it `leads`, it `follows` a leader that it has heard of, or
 * it is `leaving`: neither, or about to vote in the term that is named.
 */
export type PulseStanding = 'leads' | 'follows' | 'leaving';

/**
 * The thread that sends and answers heartbeats while this one is busy (docs/internals/threads.md). Nothing here
 * waits. Times are this member's monotonic milliseconds.
 */
export interface Pulse {
  /** Says where this member stands. Costs nothing when that is as before. */
  publish(term: number, standing: PulseStanding): void;
  /** Says that the command thread lives, and when it last heard of the leader itself; 0: never. */
  tick(nowMs: number, contactMs: number): void;
  /**
   * To be called before anything is decided about a vote, or about standing, in `term`: from now on no pulse of an
   * earlier term is answered until {@link publish}. Returns until when no vote may be given, because of one that was.
   */
  beforeVote(term: number): number;
  /** When the leader of `term` was last heard of by a pulse that was answered; 0: not in this term. */
  heardMs(term: number): number;
  /** The send time of the last pulse of `term` that a member has answered; 0: none. */
  answeredSentMs(memberId: string, term: number): number;
}
