/**
 * A replica whose clients read says so to its leader, which then tells it at once what is committed: who has seen the
 * reply to a write finds it here. Where nobody reads the commit index comes with the next entries, at no cost.
 *
 * Invariant: while a client reads here, the present leader hears of it more often than it forgets ({@link READERS_MS}).
 */
import type { Raft } from '#node/raft/raft.ts';
import type { Session } from '#node/session/session.ts';
import { PEER_FRAME_READERS, type Peers } from '#node/shard/ports.ts';

/** For how long a leader believes what it was told. */
export const READERS_MS = 5000;
const TELL_AGAIN_MS = 1000;
/** A connection that has asked nothing for so long does not count. */
const IDLE_MS = 60_000;

const NO_PAYLOAD = new Uint8Array(0);

export class Readers {
  readonly #raft: Raft;
  readonly #peers: Peers;
  readonly #sessions: ReadonlyMap<number, Session>;
  /** The term whose leader knows of readers here; 0: none does. */
  #toldTerm = 0;
  #lookAtMs = 0;

  constructor(raft: Raft, peers: Peers, sessions: ReadonlyMap<number, Session>) {
    this.#raft = raft;
    this.#peers = peers;
    this.#sessions = sessions;
  }

  /** A client reads here. */
  seen(): void {
    if (this.#toldTerm !== this.#raft.term) this.#tell();
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#lookAtMs) this.look(nowMs);
  }

  /** Looks for readers, of whom the leader is told: another one, or the same again. */
  look(nowMs: number): void {
    this.#lookAtMs = nowMs + TELL_AGAIN_MS;
    this.#toldTerm = 0;
    for (const { readOnly, lastInputMs } of this.#sessions.values()) {
      if (!readOnly || nowMs - lastInputMs > IDLE_MS) continue;
      this.#tell();
      return;
    }
  }

  #tell(): void {
    const { id, leaderId, term } = this.#raft;
    if (leaderId === '' || leaderId === id) return;
    this.#toldTerm = term;
    this.#peers.send(leaderId, PEER_FRAME_READERS, NO_PAYLOAD);
  }
}
