/** Injects faults, proposals and administrative operations into a simulated Raft cluster. */
import { utf8 } from '#base/bytes.ts';
import type { MembershipChange } from '#node/raft/membership.ts';
import type { Cluster, SimulatedMember, FaultRates } from './cluster.ts';

const VOTERS_WANTED_MAX = 5;

/** Counts of each action, used to check that a run covered them. */
export interface ActionCounts {
  proposals: number;
  crashes: number;
  pauses: number;
  partitions: number;
  transfers: number;
  changes: number;
  stalls: number;
  snapshots: number;
}

export class Nemesis {
  readonly #cluster: Cluster;
  readonly counts: ActionCounts = {
    proposals: 0,
    crashes: 0,
    pauses: 0,
    partitions: 0,
    transfers: 0,
    changes: 0,
    stalls: 0,
    snapshots: 0,
  };
  #members = 0;
  #active = true;
  /** The longest wait between two disturbances. */
  #paceMs = 0;
  /** The chance of a long wait between two proposals. */
  #quiet = 0;
  /** Whether to inject only leader stalls, which exercise the heartbeat threads. */
  #stallsOnly = false;
  /** The longest interval between two snapshot actions. 0 disables snapshots. */
  #snapshotMs = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Forms a group of 1 to 5 voters with random fault rates, and starts injecting faults. */
  begin({ stallsOnly = false } = {}): void {
    const { random } = this.#cluster;
    this.#stallsOnly = stallsOnly;
    const count = [1, 2, 3, 3, 3, 4, 5][random.below(7)];
    const voters = Array.from({ length: count }, () => this.#nextId());
    this.#cluster.faultRates = this.#randomFaultRates();
    this.#paceMs = [60, 200, 600][random.below(3)];
    this.#quiet = [0, 0.03, 0.5][random.below(3)];
    for (const id of voters) {
      this.#cluster.add(id, { voters, learners: [] }, random.chance(0.3) ? 150 : 0);
    }
    this.#snapshotMs = [0, 50, 150, 600][random.below(4)];
    this.#proposeOn();
    this.#disturbOn();
    if (this.#snapshotMs > 0) this.#snapshotOn();
  }

  /** Stops injecting faults and repairs all of them. */
  end(calm: FaultRates): void {
    const { cut, members } = this.#cluster;
    this.#active = false;
    this.#cluster.faultRates = calm;
    cut.clear();
    for (const member of members) {
      member.pausedUntilMs = 0;
      member.stalledUntilMs = 0;
      if (member.raft === null) this.#cluster.start(member);
      member.raft?.setMayCampaign(true);
    }
  }

  #randomFaultRates(): FaultRates {
    const { random } = this.#cluster;
    return {
      loss: [0, 0.02, 0.1][random.below(3)],
      duplicate: [0, 0.05][random.below(2)],
      delayMs: [2, 10, 60][random.below(3)],
      late: [0, 0.02, 0.05][random.below(3)],
      lateMs: 1500,
      syncMs: [0, 3, 20][random.below(3)],
      stall: [0, 0.01, 0.03][random.below(3)],
      stallMs: 600,
    };
  }

  #proposeOn(): void {
    const { random, schedule, members } = this.#cluster;
    // Pause writes occasionally. Only then can a partitioned member win an election.
    const quiet = random.chance(this.#quiet);
    schedule.after(1 + random.below(quiet ? 1200 : 30), () => {
      if (!this.#active) return;
      for (const member of members) {
        if (member.raft?.role !== 'leader' || this.#isPaused(member)) continue;
        for (let count = 1 + random.below(3); count > 0; count--) {
          const payload = utf8(`${member.id} ${this.counts.proposals++}`.padEnd(random.below(60)));
          this.#cluster.call(member, (raft, nowMs) => raft.propose(2, payload, nowMs));
        }
      }
      this.#proposeOn();
    });
  }

  #snapshotOn(): void {
    const { random, schedule, members, snapshots } = this.#cluster;
    schedule.after(10 + random.below(this.#snapshotMs), () => {
      if (!this.#active) return;
      const any = members[random.below(members.length)];
      const member = random.chance(0.5) ? this.#leaderOr(any) : any;
      if (member.raft !== null && !this.#isPaused(member)) {
        this.counts.snapshots++;
        const dice = random.below(20);
        if (dice < 13) snapshots.take(member);
        else if (dice < 19) snapshots.compact(member);
        else snapshots.give(member);
      }
      this.#snapshotOn();
    });
  }

  #disturbOn(): void {
    const { random, schedule, members } = this.#cluster;
    schedule.after(10 + random.below(this.#paceMs), () => {
      if (!this.#active) return;
      const action = this.#actions[random.below(this.#actions.length)];
      if (this.#stallsOnly) this.#stallAndIsolateLeader();
      else action(members[random.below(members.length)]);
      this.#disturbOn();
    });
  }

  readonly #actions: readonly ((member: SimulatedMember) => void)[] = [
    (member) => this.#crash(member),
    (member) => this.#crash(this.#leaderOr(member)),
    (member) => this.#pause(member),
    (member) => this.#pause(this.#leaderOr(member)),
    (member) => this.#stall(this.#leaderOr(member)),
    () => this.#stallMost(),
    () => this.#stallAndIsolateLeader(),
    () => this.#stallAndIsolateLeader(),
    (member) => this.#partition(member),
    (member) => this.#partition(this.#leaderOr(member)),
    (member) => this.#sever(member),
    (member) => this.#sever(member),
    () => this.#forget(),
    () => this.#isolateLeader(),
    () => this.#isolateLeader(),
    () => this.#cluster.cut.clear(),
    () => this.#cluster.cut.clear(),
    () => this.#transferLeadership(),
    () => this.#transferLeadership(),
    () => this.#transferLeadership(),
    () => this.#change(),
    () => this.#change(),
    () => this.#change(),
    () => this.#change(),
    () => this.#change(),
    (member) => this.#minorFault(member),
  ];

  #crash(member: SimulatedMember, downMs = 1200): void {
    const { random, schedule } = this.#cluster;
    if (member.raft === null) return;
    this.counts.crashes++;
    this.#cluster.crash(member);
    const quick = random.chance(0.5);
    schedule.after(random.below(quick ? 20 : downMs), () => {
      if (member.raft === null) this.#cluster.start(member);
    });
  }

  #pause(member: SimulatedMember): void {
    this.counts.pauses++;
    const { random, schedule } = this.#cluster;
    member.pausedUntilMs = schedule.nowMs + 50 + random.below(900);
  }

  /** Stalls only the command thread, sometimes for longer than thread heartbeats continue. */
  #stall(member: SimulatedMember): void {
    const { random, schedule, heartbeatThreads } = this.#cluster;
    if (!heartbeatThreads) return;
    this.counts.stalls++;
    member.stalledUntilMs = schedule.nowMs + 50 + random.below(random.chance(0.3) ? 1500 : 500);
  }

  /** Stalls many members at once, so that only the heartbeat threads keep the group together. */
  #stallMost(): void {
    const { random, members } = this.#cluster;
    for (const member of members) if (random.chance(0.5)) this.#stall(member);
  }

  /**
   * Stalls a leader's command thread and isolates it for about an election timeout. Its thread heartbeats then resume
   * and race with the elections that have started.
   */
  #stallAndIsolateLeader(): void {
    const { random, schedule, cut, members, heartbeatThreads } = this.#cluster;
    const leader = this.#liveLeader();
    if (leader === null || !heartbeatThreads) return;
    this.counts.stalls++;
    this.#isolateLeader();
    leader.stalledUntilMs = schedule.nowMs + 300 + random.below(500);
    schedule.after(200 + random.below(400), () => {
      for (const { id } of members) {
        cut.delete(`${leader.id}>${id}`);
        cut.delete(`${id}>${leader.id}`);
      }
    });
  }

  /** Cuts one member off, splits the group, or cuts single directions. */
  #partition(member: SimulatedMember): void {
    const { random, members, cut } = this.#cluster;
    this.counts.partitions++;
    const kind = random.below(4);
    const side = new Set(members.filter(() => random.chance(0.5)).map(({ id }) => id));
    for (const { id: from } of members) {
      for (const { id: to } of members) {
        const off =
          kind === 0
            ? from === member.id || to === member.id
            : kind === 1
              ? side.has(from) !== side.has(to)
              : kind === 2
                ? (random.chance(0.5) ? from : to) === member.id
                : random.chance(0.3);
        if (off) cut.add(`${from}>${to}`);
      }
    }
  }

  /** Cuts one member off from the leader only, one way or both. */
  #sever(member: SimulatedMember): void {
    const { random, cut } = this.#cluster;
    const leader = this.#leaderOr(member);
    this.counts.partitions++;
    cut.add(`${leader.id}>${member.id}`);
    if (random.chance(0.5)) cut.add(`${member.id}>${leader.id}`);
  }

  /** Cuts one member off from the leader. As its election nears, restarts the others, which lose their promises. */
  #forget(): void {
    const { random, schedule, members } = this.#cluster;
    const leader = this.#liveLeader();
    if (leader === null) return;
    const lonely = members[random.below(members.length)];
    this.#sever(lonely);
    schedule.after(200 + random.below(400), () => {
      if (!this.#active) return;
      for (const member of members) {
        if (member !== leader && member !== lonely) this.#crash(member, 20);
      }
      this.#isolateLeader();
    });
  }

  #isolateLeader(): void {
    const { cut, members } = this.#cluster;
    const leader = this.#liveLeader();
    if (leader === null) return;
    this.counts.partitions++;
    for (const { id } of members) {
      cut.add(`${leader.id}>${id}`);
      cut.add(`${id}>${leader.id}`);
    }
  }

  /** Starts a leadership transfer. Sometimes the target receives TimeoutNow much later. */
  #transferLeadership(): void {
    const { random } = this.#cluster;
    const leader = this.#liveLeader();
    if (leader === null || leader.raft === null) return;
    const { voters } = leader.raft.membership;
    const target = voters[random.below(voters.length)];
    const started = this.#cluster.call(leader, (raft, nowMs) => raft.transferTo(target, nowMs));
    if (started !== true) return;
    this.counts.transfers++;
    if (random.chance(0.3)) {
      const member = this.#cluster.members.find(({ id }) => id === target);
      if (member !== undefined) this.#pause(member);
    }
  }

  #change(): void {
    const { random } = this.#cluster;
    const leader = this.#liveLeader();
    if (leader === null || leader.raft === null) return;
    const { voters, learners } = leader.raft.membership;
    const change = this.#pickChange(voters, learners);
    const stale = random.chance(0.1) ? 1 : 0;
    const outcome = this.#cluster.call(leader, (raft, nowMs) =>
      raft.proposeMembership(change, raft.configIndex - stale, nowMs),
    );
    if (outcome === null || !('index' in outcome)) return;
    this.counts.changes++;
    if (change.kind === 'add-learner') {
      const initial = this.#cluster.members[0].initial;
      this.#cluster.add(change.id, initial);
    }
  }

  #pickChange(voters: readonly string[], learners: readonly string[]): MembershipChange {
    const { random } = this.#cluster;
    if (learners.length > 0 && voters.length < VOTERS_WANTED_MAX && random.chance(0.8)) {
      return { kind: 'promote', id: learners[random.below(learners.length)] };
    }
    if (learners.length < 2 && random.chance(0.4)) {
      return { kind: 'add-learner', id: this.#nextId() };
    }
    const all = [...voters, ...learners];
    return { kind: 'remove', id: all[random.below(all.length)] };
  }

  /** Injects a minor fault: an unreliable clock, a step-down or a stalled disk. */
  #minorFault(member: SimulatedMember): void {
    const { random } = this.#cluster;
    const leader = this.#leaderOr(member);
    const kind = random.below(3);
    if (kind === 0) {
      this.#cluster.call(leader, (raft, nowMs) => raft.dropLease(nowMs));
    } else if (kind === 1) {
      this.#cluster.call(leader, (raft, nowMs) => raft.stepDown(nowMs));
    } else {
      member.raft?.setMayCampaign(random.chance(0.7));
    }
  }

  #leaderOr(member: SimulatedMember): SimulatedMember {
    return this.#liveLeader() ?? member;
  }

  #liveLeader(): SimulatedMember | null {
    const leader = this.#cluster.leader();
    return leader === null || this.#isPaused(leader) ? null : leader;
  }

  #isPaused(member: SimulatedMember): boolean {
    return member.busyUntilMs > this.#cluster.schedule.nowMs;
  }

  #nextId(): string {
    return `m${++this.#members}`;
  }
}
