/**
 * Notifies the leader while clients read from this replica. The leader then announces each commit to the replica
 * immediately, so a client that has the reply to a write usually finds the write here. Without such readers, the
 * replica learns the commit index from the next entries or heartbeat, which needs no extra message.
 *
 * Invariant: while a client reads here, the notification is repeated before it expires on the leader
 * ({@link READERS_MS}).
 */
import type { Raft } from '#node/raft/raft.ts';
import type { Session } from '#node/session/session.ts';
import { PEER_FRAME_READERS, type Peers } from '#node/shard/ports.ts';

/** How long a notification remains valid on the leader. */
export const READERS_MS = 5000;
const NOTIFY_EVERY_MS = 1000;
/** A connection that has been idle for this long does not count as a reader. */
const IDLE_MS = 60_000;

const NO_PAYLOAD = new Uint8Array(0);

export class Readers {
  readonly #raft: Raft;
  readonly #peers: Peers;
  readonly #sessions: ReadonlyMap<number, Session>;
  /** The term whose leader has been notified; 0 for none. */
  #notifiedTerm = 0;
  #checkAtMs = 0;

  constructor(raft: Raft, peers: Peers, sessions: ReadonlyMap<number, Session>) {
    this.#raft = raft;
    this.#peers = peers;
    this.#sessions = sessions;
  }

  /** Called when a client reads from this replica. */
  seen(): void {
    if (this.#notifiedTerm !== this.#raft.term) this.#notifyLeader();
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#checkAtMs) this.check(nowMs);
  }

  /** Notifies the current leader, again if necessary, if any session is an active reader. */
  check(nowMs: number): void {
    this.#checkAtMs = nowMs + NOTIFY_EVERY_MS;
    this.#notifiedTerm = 0;
    for (const { readOnly, lastInputMs } of this.#sessions.values()) {
      if (!readOnly || nowMs - lastInputMs > IDLE_MS) continue;
      this.#notifyLeader();
      return;
    }
  }

  #notifyLeader(): void {
    const { id, leaderId, term } = this.#raft;
    if (leaderId === '' || leaderId === id) return;
    this.#notifiedTerm = term;
    this.#peers.send(leaderId, PEER_FRAME_READERS, NO_PAYLOAD);
  }
}
