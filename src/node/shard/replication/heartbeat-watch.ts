/**
 * Connects the Raft core to the heartbeat thread. It writes the core's term and role to the memory that the threads
 * share, and passes the heartbeats and acknowledgments that the thread has received to the core. Without a heartbeat
 * thread it does nothing.
 *
 * Invariants:
 * - The term and role are written after every call into the core, before the resulting messages are sent.
 * - The thread's results are passed to the core before any member is considered unreachable, and before the lease is
 *   considered expired. A command thread that was busy therefore does not mistake its own delay for a failure.
 */
import type { Clock } from '#base/clock.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { HeartbeatPort, HeartbeatRole } from '#node/shard/ports.ts';

export class HeartbeatWatch {
  /** The time of the heartbeat thread's last contact with a leader; 0 for never. */
  contactMs = 0;
  readonly #raft: Raft;
  readonly #heartbeat: HeartbeatPort | null;
  readonly #clock: Clock;
  #leaderId = '';

  constructor(raft: Raft, heartbeat: HeartbeatPort | null, clock: Clock) {
    this.#raft = raft;
    this.#heartbeat = heartbeat;
    this.#clock = clock;
  }

  /** Publishes the core's current term and role. */
  publish(leaderContactMs: number): void {
    const heartbeat = this.#heartbeat;
    if (heartbeat === null) return;
    const { leaderId, term } = this.#raft;
    if (leaderId !== this.#leaderId) {
      // The heartbeat thread must know of the first contact, in case this thread becomes busy now.
      this.#leaderId = leaderId;
      heartbeat.tick(this.#clock.monotonicMs(), leaderContactMs);
    }
    heartbeat.publish(term, this.#role);
  }

  /** Reports that the command thread is alive and collects heartbeats. Call it before the core's own tick. */
  tick(leaderContactMs: number): void {
    if (this.#heartbeat === null) return;
    this.collect();
    this.#heartbeat.tick(this.#clock.monotonicMs(), leaderContactMs);
  }

  /** Passes the heartbeats and acknowledgments that the heartbeat thread has received to the core. */
  collect(): void {
    const heartbeat = this.#heartbeat;
    if (heartbeat === null) return;
    const raft = this.#raft;
    const { id: self, term } = raft;
    if (raft.role !== 'leader') {
      const contactMs = heartbeat.leaderContactMs(term);
      // Read the clock afterwards, because the core ignores times in its future.
      const nowMs = this.#clock.monotonicMs();
      if (contactMs === 0) return;
      this.contactMs = Math.min(contactMs, nowMs);
      raft.threadHeartbeatReceived(term, this.contactMs, nowMs);
      return;
    }
    for (const id of raft.membership.voters) {
      const sentMs = id === self ? 0 : heartbeat.answeredSentMs(id, term);
      const nowMs = this.#clock.monotonicMs();
      if (sentMs > 0) raft.threadHeartbeatAcked(id, Math.min(sentMs, nowMs), nowMs);
    }
  }

  get #role(): HeartbeatRole {
    const raft = this.#raft;
    if (raft.role === 'leader') return 'leads';
    return raft.leaderId === '' ? 'leaving' : 'follows';
  }
}
