/**
 * Keeps a majority of the voters free of bulk work, such as a snapshot's scan, so that commits need not wait for a busy
 * member. A member with such work repeatedly asks the leader for a permit. The leader grants as many as there are
 * healthy voters beyond the majority, in order of arrival and last to itself.
 *
 * A permit changes only the pace of the work, so safety does not depend on it, and lost frames need no handling.
 */
import { majorityOf } from '#node/raft/leader/quorum.ts';
import type { Raft } from '#node/raft/raft.ts';
import { PEER_FRAME_PERMIT, type Peers } from '#node/shard/ports.ts';

/** `none` means that commits need every voter, or that the leader does not answer. */
export type Permit = (typeof PERMITS)[number];

/** A request is an empty frame, and an answer is one byte with an index into this list. */
const PERMITS = ['none', 'queued', 'granted'] as const;
const REQUEST = new Uint8Array(0);
const REQUEST_EVERY_MS = 50;
const VALID_MS = 250;

type PermitRaft = Pick<Raft, 'id' | 'leaderId' | 'membership' | 'progress' | 'suspendDeferral'>;

export class BulkPermits {
  readonly #raft: PermitRaft;
  readonly #peers: Pick<Peers, 'send'>;
  /** On the leader: the time of each follower's last request, in order of their first ones. */
  readonly #requestedMs = new Map<string, number>();
  #permit: Permit = 'none';
  #answeredMs = -Infinity;
  #askAtMs = -Infinity;

  constructor(raft: PermitRaft, peers: Pick<Peers, 'send'>) {
    this.#raft = raft;
    this.#peers = peers;
  }

  /** Returns this member's permit. Call it at each tick for as long as there is bulk work. */
  request(nowMs: number): Permit {
    const { id, leaderId } = this.#raft;
    if (leaderId === id) return this.#decide(id, nowMs);
    if (nowMs >= this.#askAtMs && leaderId !== '') {
      this.#askAtMs = nowMs + REQUEST_EVERY_MS;
      this.#peers.send(leaderId, PEER_FRAME_PERMIT, REQUEST);
    }
    return nowMs - this.#answeredMs < VALID_MS ? this.#permit : 'none';
  }

  receive(from: string, bytes: Uint8Array, nowMs: number): void {
    const { id, leaderId } = this.#raft;
    if (bytes.length === 0 && leaderId === id) {
      const permit = this.#decide(from, nowMs);
      this.#peers.send(from, PEER_FRAME_PERMIT, Uint8Array.of(PERMITS.indexOf(permit)));
    } else if (bytes.length > 0 && from === leaderId) {
      this.#permit = PERMITS.at(bytes[0]) ?? 'none';
      this.#answeredMs = nowMs;
    }
  }

  #decide(memberId: string, nowMs: number): Permit {
    const raft = this.#raft;
    const { voters } = raft.membership;
    if (!voters.includes(memberId)) return 'granted';
    const requested = this.#requestedMs;
    for (const [id, atMs] of requested) if (nowMs - atMs >= VALID_MS) requested.delete(id);
    if (memberId !== raft.id) requested.set(memberId, nowMs);
    // Commits may now need the log member.
    raft.suspendDeferral();
    const healthy = raft
      .progress()
      .filter(({ id, learner, caughtUp }) => !learner && (caughtUp || requested.has(id)));
    const spareCount = 1 + healthy.length - majorityOf(voters.length);
    if (spareCount <= 0) return 'none';
    return [...requested.keys(), raft.id].indexOf(memberId) < spareCount ? 'granted' : 'queued';
  }
}
