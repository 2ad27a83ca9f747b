/** The state of one simulated member: its machine, its disk and its process. {@link SimShard} drives it. */
import type { Raft } from '#node/raft/raft.ts';
import type { Member } from '#node/shard/member.ts';
import { TickInterval } from '#node/shard/tick-interval.ts';
import type { SimConnection } from '../clients/client.ts';
import { SimClock } from './clock.ts';
import { SimDisk } from './disk.ts';
import type { World } from './world.ts';

export type Kind = 'data' | 'log';

/** A member's machine and disk, and its process if that is running. */
export class SimMember {
  readonly id: string;
  /** The name shown in traces and failure messages. */
  readonly name: string;
  readonly kind: Kind;
  readonly disk: SimDisk;
  readonly clock: SimClock;
  member: Member | null = null;
  readonly connections = new Set<SimConnection>();
  readonly events: string[] = [];
  /** True if the disk is lost or must not be used again. The member never restarts. */
  lost = false;
  /** True if a fault damaged durable data. The next start detects the damage. */
  damaged = false;
  /** True if the member was removed from the shard or never joined it. It never restarts. */
  retired = false;
  /** The command thread runs nothing before this time. */
  pausedUntilMs = 0;
  /** The true time until which the whole process is frozen. Never later than `pausedUntilMs`. */
  frozenUntilMs = 0;
  /** True if the machine was suspended and the member has not checked its clocks since. */
  clockInDoubt = false;
  /** True if the machine was suspended and neither clock shows it. Its lease then guarantees nothing. */
  suspendedUndetected = false;
  /** Added to each asynchronous request to the tier file. */
  tierDelayMs = 0;
  wakeScheduled = false;
  pace: TickInterval;
  /** The number of the next tick. Ticks that were scheduled with an earlier number are skipped. */
  nextTick = 0;
  reactionScheduled = false;
  /** True if the member receives gossip from other shards. */
  receivesGossip = true;
  generation = 0;
  /** The work that waits for the pause to end. */
  readonly backlog: { readonly run: () => void; readonly timer: boolean }[] = [];

  /** Null while the member is down. */
  get raft(): Raft | null {
    return this.member?.raft ?? null;
  }

  /** True if the member is the leader and holds the lease according to clocks that can be trusted. */
  get leased(): boolean {
    const { raft } = this;
    if (raft?.role !== 'leader' || this.clockInDoubt || this.suspendedUndetected) return false;
    return raft.leaseValid(this.clock.monotonicMs());
  }

  constructor(id: string, name: string, kind: Kind, world: World, electionTimeoutMs: number) {
    this.id = id;
    this.name = name;
    this.kind = kind;
    this.clock = new SimClock(world, 1);
    this.pace = new TickInterval(this.clock, electionTimeoutMs);
    this.disk = new SimDisk(world, this.clock);
    this.disk.snapshots.onLoaded = () => this.member?.entriesLoaded();
  }

  /** Throws if the member has no digest now, so that comparing two members cannot pass with nothing to compare. */
  digest(): { readonly index: number; readonly digest: string } {
    const digest = this.member?.digest() ?? null;
    if (digest === null) throw new Error(`${this.name} is down or has uncommitted effects`);
    return digest;
  }
}
