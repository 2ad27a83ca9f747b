/** What a shard has at one place: a machine, and what runs there. {@link SimShard} moves all of it. */
import type { Raft } from '#node/raft/raft.ts';
import type { Member } from '#node/shard/member.ts';
import { Pace } from '#node/shard/tick-interval.ts';
import type { SimConnection } from '../clients/client.ts';
import { SimClock } from './clock.ts';
import { SimDisk } from './disk.ts';
import type { World } from './world.ts';

export type Kind = 'data' | 'log';

/** One place of the shard: its machine and disk, and the member that runs there or not. */
export class SimMember {
  readonly id: string;
  /** For people. */
  readonly name: string;
  readonly kind: Kind;
  readonly disk: SimDisk;
  readonly clock: SimClock;
  member: Member | null = null;
  readonly connections = new Set<SimConnection>();
  readonly events: string[] = [];
  /** The disk is gone or may not be used any more: it never starts again. */
  lost = false;
  /** A fault has damaged what was durable on it: the next start will find out. */
  damaged = false;
  /** Removed from the shard, or never in it: it never starts again. */
  retired = false;
  /** It does nothing before this time. */
  pausedUntilMs = 0;
  /** True time until which the whole process does nothing; never after `pausedUntilMs`. */
  frozenUntilMs = 0;
  /** The machine was suspended and the member has not looked at its clocks since. */
  clockInDoubt = false;
  /** The machine was suspended and no clock shows it: its lease says nothing any more. */
  stoodUnseen = false;
  wakeScheduled = false;
  pace: Pace;
  /** Number of the tick that is to come: one that was planned before it does not. */
  nextTick = 0;
  reactionScheduled = false;
  /** What other shards say of themselves reaches it. */
  hearsGossip = true;
  generation = 0;
  /** What waits for the end of the pause. */
  readonly backlog: { readonly run: () => void; readonly timer: boolean }[] = [];

  /** Null while it does not run. */
  get raft(): Raft | null {
    return this.member?.raft ?? null;
  }

  /** It leads, and holds the lease by clocks that are to be trusted. */
  get leased(): boolean {
    const { raft } = this;
    if (raft?.role !== 'leader' || this.clockInDoubt || this.stoodUnseen) return false;
    return raft.leaseValid(this.clock.monotonicMs());
  }

  constructor(id: string, name: string, kind: Kind, world: World, electionTimeoutMs: number) {
    this.id = id;
    this.name = name;
    this.kind = kind;
    this.pace = new Pace(electionTimeoutMs);
    this.clock = new SimClock(world, 1);
    this.disk = new SimDisk(world, this.clock);
  }

  /** Throws if the member has no digest now, so that comparing two members cannot pass with nothing to compare. */
  digest(): { readonly index: number; readonly digest: string } {
    const digest = this.member?.digest() ?? null;
    if (digest === null) throw new Error(`${this.name} is down or has uncommitted effects`);
    return digest;
  }
}
