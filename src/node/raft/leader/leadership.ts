/**
 * The state that a member keeps only while it leads a term: the progress of its followers, its lease and any leadership
 * transfer in progress. All of it is discarded when the member steps down.
 */
import type { Membership } from '#node/raft/membership.ts';
import { Deferral } from './deferral.ts';
import { Lease } from './lease.ts';
import { Progress } from './progress.ts';

/** A leadership transfer in progress (dissertation §3.10). */
export interface LeadershipTransfer {
  readonly target: string;
  /** Before TimeoutNow is sent, the time to abort the transfer. After that, the time to start a new election. */
  deadlineMs: number;
  /** TimeoutNow was sent: the target may be elected at any time. */
  timeoutNowSent: boolean;
}

export class Leadership {
  /** The first entry of this leader's own term: its no-op. */
  readonly firstIndex: number;
  readonly lease: Lease;
  readonly deferral: Deferral;
  readonly startedMs: number;
  /** Every other member, voters and learners. */
  followers: Progress[] = [];
  /** The time at which heartbeats were last sent. */
  heartbeatSentMs = -Infinity;
  transfer: LeadershipTransfer | null = null;
  /** True if some follower may need an append. */
  appendDue = true;
  /** In this iteration of the host: the growth of the log, and whether a follower has used up its allowance. */
  appendedBytes = 0;
  holdsCatchUp = false;

  constructor(firstIndex: number, leaseMs: number, deferrable: ReadonlySet<string>, nowMs: number) {
    this.firstIndex = firstIndex;
    this.lease = new Lease(leaseMs);
    this.deferral = new Deferral(deferrable);
    this.startedMs = nowMs;
  }

  /** Returns the follower `id`, or null if it is not in the current membership. */
  find(id: string): Progress | null {
    for (const follower of this.followers) if (follower.id === id) return follower;
    return null;
  }

  /** Updates the followers to match a membership. New members are probed from index `next`. */
  adopt(membership: Membership, self: string, next: number, nowMs: number): void {
    const followers: Progress[] = [];
    const { voters, learners } = membership;
    for (const id of [...voters, ...learners]) {
      if (id === self) continue;
      const voter = voters.includes(id);
      const known = this.find(id);
      if (known !== null) known.voter = voter;
      followers.push(known ?? new Progress(id, voter, next, nowMs));
    }
    this.followers = followers;
    this.appendDue = true;
  }
}
