/**
 * Connects the Raft core to the heartbeat thread: it publishes the core's term and role, and feeds received heartbeats
 * and acknowledgments into the core. Without a heartbeat thread it does nothing.
 *
 * Invariants:
 * - The term and role are published after every call into the core, before its messages are answered.
 * - Heartbeats are collected before any member is considered unreachable, and before the lease is considered expired.
 */
import type { Clock } from '#base/clock.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { Pulse, PulseStanding } from '#node/shard/ports.ts';

export class PulseWatch {
  /** The time of the heartbeat thread's last contact with a leader; 0 for never. */
  heardMs = 0;
  readonly #raft: Raft;
  readonly #pulse: Pulse | null;
  readonly #clock: Clock;
  #leaderId = '';

  constructor(raft: Raft, pulse: Pulse | null, clock: Clock) {
    this.#raft = raft;
    this.#pulse = pulse;
    this.#clock = clock;
  }

  /** Publishes the core's current term and role. */
  publish(leaderContactMs: number): void {
    const pulse = this.#pulse;
    if (pulse === null) return;
    const { leaderId, term } = this.#raft;
    if (leaderId !== this.#leaderId) {
      // The heartbeat thread must know of the first contact, in case this thread becomes busy now.
      this.#leaderId = leaderId;
      pulse.tick(this.#clock.monotonicMs(), leaderContactMs);
    }
    pulse.publish(term, this.#standing);
  }

  /** Reports that the command thread is alive and collects heartbeats. Call it before the core's own tick. */
  tick(leaderContactMs: number): void {
    if (this.#pulse === null) return;
    this.take();
    this.#pulse.tick(this.#clock.monotonicMs(), leaderContactMs);
  }

  /** Passes the heartbeats and acknowledgments that the heartbeat thread has received to the core. */
  take(): void {
    const pulse = this.#pulse;
    if (pulse === null) return;
    const raft = this.#raft;
    const { id: self, term } = raft;
    if (raft.role !== 'leader') {
      const heardMs = pulse.heardMs(term);
      // Read the clock afterwards, because the core ignores times in its future.
      const nowMs = this.#clock.monotonicMs();
      if (heardMs === 0) return;
      this.heardMs = Math.min(heardMs, nowMs);
      raft.heardPulse(term, this.heardMs, nowMs);
      return;
    }
    for (const id of raft.membership.voters) {
      const sentMs = id === self ? 0 : pulse.answeredSentMs(id, term);
      const nowMs = this.#clock.monotonicMs();
      if (sentMs > 0) raft.pulseAcked(id, Math.min(sentMs, nowMs), nowMs);
    }
  }

  get #standing(): PulseStanding {
    const raft = this.#raft;
    if (raft.role === 'leader') return 'leads';
    return raft.leaderId === '' ? 'leaving' : 'follows';
  }
}
