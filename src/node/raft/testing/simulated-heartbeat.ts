/**
 * Simulates a member's heartbeat thread and the memory that it shares with the command thread. It sends and
 * acknowledges heartbeats while the command thread is stalled. Its steps can interleave with any steps of the command
 * thread, even during the evaluation of a vote.
 */
import type { Prng } from '#base/prng.ts';
import type { VotePort } from '#node/raft/options.ts';
import type { Raft } from '#node/raft/raft.ts';

/** A heartbeat between heartbeat threads, or its acknowledgment. */
export interface ThreadHeartbeatMessage {
  readonly answer: boolean;
  readonly from: string;
  readonly to: string;
  readonly term: number;
  /** By the leader's clock. */
  readonly sentMs: number;
}

/** A leader sends no thread heartbeats once its command thread has not run for this long. */
const STALL_MAX_MS = 1000;

export class SimulatedHeartbeatThread implements VotePort {
  readonly #id: string;
  readonly #random: Prng;
  readonly #localMs: () => number;
  readonly #send: (message: ThreadHeartbeatMessage) => void;
  readonly #promiseMs: number;
  readonly #poll: () => void;
  // Shared memory written by the command thread.
  #term = 0;
  #leads = false;
  #turnMs = 0;
  // Shared memory written by the heartbeat thread.
  #promisedUntilMs = -Infinity;
  #lastReceived = { term: 0, atMs: -Infinity };
  #acks = new Map<string, { term: number; sentMs: number }>();
  /** Received heartbeats. `begunMs` is set once the promise has been stored. */
  readonly #inbox: { readonly message: ThreadHeartbeatMessage; begunMs: number | null }[] = [];

  /** @param poll called at points where a heartbeat may arrive. */
  constructor(
    id: string,
    promiseMs: number,
    random: Prng,
    localMs: () => number,
    send: (message: ThreadHeartbeatMessage) => void,
    poll: () => void,
  ) {
    this.#id = id;
    this.#promiseMs = promiseMs;
    this.#random = random;
    this.#localMs = localMs;
    this.#send = send;
    this.#poll = poll;
  }

  /** Publishes the term and role after the command thread has run. */
  publish(raft: Raft): void {
    this.#term = raft.term;
    this.#leads = raft.role === 'leader';
    this.#turnMs = this.#localMs();
  }

  /** Passes the heartbeat thread's results to the Raft core. */
  reportTo(raft: Raft, nowMs: number): void {
    raft.threadHeartbeatReceived(this.#lastReceived.term, this.#lastReceived.atMs, nowMs);
    for (const [id, { term, sentMs }] of this.#acks) {
      if (term === raft.term) raft.threadHeartbeatAcked(id, sentMs, nowMs);
    }
  }

  beforeVote(term: number): number {
    this.#meanwhile();
    this.#term = term;
    this.#meanwhile();
    const promisedUntilMs = this.#promisedUntilMs;
    this.#meanwhile();
    return promisedUntilMs;
  }

  /** Sends heartbeats to `ids` if this member is the leader. */
  beat(ids: readonly string[]): void {
    for (const to of ids) {
      const message = this.messageTo(to);
      if (message !== null) this.#send(message);
    }
  }

  /** Returns the heartbeat that this member would send now. */
  messageTo(to: string): ThreadHeartbeatMessage | null {
    const sentMs = this.#localMs();
    if (to === this.#id || !this.#leads || sentMs - this.#turnMs > STALL_MAX_MS) return null;
    return { answer: false, from: this.#id, to, term: this.#term, sentMs };
  }

  receive(message: ThreadHeartbeatMessage): void {
    if (!message.answer) {
      this.#inbox.push({ message, begunMs: null });
      return;
    }
    const { from, term, sentMs } = message;
    const known = this.#acks.get(from);
    if (term !== this.#term || !this.#leads) return;
    if (known?.term === term && known.sentMs >= sentMs) return;
    this.#acks.set(from, { term, sentMs });
  }

  /** Performs one step for a received heartbeat: stores the promise, or rechecks the term and acknowledges. */
  work(): void {
    const { length } = this.#inbox;
    if (length === 0) return;
    const at = this.#random.chance(0.5) ? length - 1 : this.#random.below(length);
    const item = this.#inbox[at];
    const { from, term, sentMs } = item.message;
    if (item.begunMs === null && term === this.#term) {
      item.begunMs = this.#localMs();
      this.#promisedUntilMs = Math.max(this.#promisedUntilMs, item.begunMs + this.#promiseMs);
      return;
    }
    this.#inbox.splice(at, 1);
    if (item.begunMs === null || term !== this.#term) return;
    this.#lastReceived = { term, atMs: item.begunMs };
    this.#send({ answer: true, from: this.#id, to: from, term, sentMs });
  }

  #meanwhile(): void {
    if (this.#random.chance(0.3)) this.#poll();
    for (let steps = this.#random.below(4); steps > 0; steps--) this.work();
  }
}
