/**
 * Simulates a Raft group in one thread, deterministically from a seed. It has members with drifting clocks and crashing
 * processes, disks, heartbeat threads, and a network that loses, delays, duplicates and reorders messages. The checks
 * of checker.ts run after every call into a member.
 */
import { ByteWriter } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { decodeMessage, encodeMessage, MemberIds } from '#node/raft/codec.ts';
import type { Membership } from '#node/raft/membership.ts';
import type { Message } from '#node/raft/message.ts';
import { NO_HEARTBEAT_THREAD, type RaftOptions } from '#node/raft/options.ts';
import { Raft } from '#node/raft/raft.ts';
import { Checker, type WatchedMember } from './checker.ts';
import { Schedule } from './schedule.ts';
import { SimulatedDisk } from './simulated-disk.ts';
import { type ThreadHeartbeatMessage, SimulatedHeartbeatThread } from './simulated-heartbeat.ts';
import { Snapshots } from './snapshots.ts';

/** The fault rates and delays of the network and the disks. Probabilities are per message or per write. */
export interface FaultRates {
  loss: number;
  duplicate: number;
  /** Usual delay of a message: uniform up to this. */
  delayMs: number;
  /** Chance that a message is late instead: uniform up to `lateMs`. */
  late: number;
  lateMs: number;
  /** Usual time of a write and sync: uniform up to this. */
  syncMs: number;
  /** Chance that one takes up to `stallMs` instead. */
  stall: number;
  stallMs: number;
}

export const NO_FAULTS: FaultRates = {
  loss: 0,
  duplicate: 0,
  delayMs: 4,
  late: 0,
  lateMs: 0,
  syncMs: 3,
  stall: 0,
  stallMs: 0,
};

export const ELECTION_TIMEOUT_MS = 300;
const TICK_MS = 20;

/** Clocks differ in speed by at most 1.1 / 0.9, within the 1 / 0.8 that a lease allows. */
const CLOCK_DRIFT = 0.1;

export class SimulatedMember implements WatchedMember {
  readonly id: string;
  readonly disk = new SimulatedDisk();
  readonly initial: Membership;
  readonly standDelayMs: number;
  readonly #schedule: Schedule;
  raft: Raft | null = null;
  /** Null if the member has no heartbeat thread. */
  heartbeat: SimulatedHeartbeatThread | null = null;
  /** The last index that its state machine has applied. */
  appliedIndex = 0;
  /** The number of starts. Work scheduled for an earlier process is dropped. */
  incarnation = 0;
  /** The simulation time until which the process is paused. */
  pausedUntilMs = 0;
  /** The simulation time until which the command thread is stalled. The heartbeat thread continues. */
  stalledUntilMs = 0;
  /** The simulation time at which the disk completes all queued writes. */
  diskIdleAtMs = 0;
  clockRate = 1;
  clockOffsetMs = 0;

  constructor(id: string, initial: Membership, standDelayMs: number, schedule: Schedule) {
    this.id = id;
    this.initial = initial;
    this.standDelayMs = standDelayMs;
    this.#schedule = schedule;
  }

  /** The simulation time until which the command thread is paused or stalled. */
  get busyUntilMs(): number {
    return Math.max(this.pausedUntilMs, this.stalledUntilMs);
  }

  get leased(): boolean {
    const { raft } = this;
    return raft?.role === 'leader' && raft.leaseValid(this.localMs());
  }

  localMs(): number {
    return this.clockOffsetMs + this.#schedule.nowMs * this.clockRate;
  }
}

export class Cluster {
  readonly random: Prng;
  readonly schedule = new Schedule();
  readonly members: SimulatedMember[] = [];
  readonly checker: Checker;
  readonly snapshots = new Snapshots(this);
  /** Whether members have heartbeat threads. */
  readonly heartbeatThreads: boolean;
  faultRates: FaultRates = NO_FAULTS;
  /** The "from>to" links that drop all messages. */
  readonly cut = new Set<string>();
  /** Whether all members serve reads, so that commit messages are sent. */
  readonly #readers: boolean;
  /** The probability that a follower reads its heartbeat thread's results before a call. */
  readonly #pollChance: number;
  readonly #threadHeartbeatMs: number;
  /** The probability that a call's Ready is deferred and merged with later ones, at most until the next tick. */
  readonly #deferChance: number;
  readonly #ids = new MemberIds();
  readonly #writer = new ByteWriter();

  constructor(seed: number, { heartbeatThreads = seed % 3 !== 0 } = {}) {
    this.random = new Prng(seed);
    this.checker = new Checker(() => this.members);
    this.heartbeatThreads = heartbeatThreads;
    this.#readers = seed % 2 === 0;
    this.#pollChance = [0.5, 0.02, 0][this.random.below(3)];
    this.#threadHeartbeatMs = [30, 120][this.random.below(2)];
    this.#deferChance = [0, 0.3, 0.7][this.random.below(3)];
  }

  /** Adds a member with an empty disk and starts it. */
  add(id: string, initial: Membership, standDelayMs = 0): SimulatedMember {
    const member = new SimulatedMember(id, initial, standDelayMs, this.schedule);
    this.members.push(member);
    this.start(member);
    return member;
  }

  start(member: SimulatedMember): void {
    const { random } = this;
    member.incarnation++;
    member.pausedUntilMs = 0;
    member.stalledUntilMs = 0;
    member.diskIdleAtMs = this.schedule.nowMs;
    member.clockRate = 1 + CLOCK_DRIFT * (random.below(3) - 1);
    member.clockOffsetMs = random.below(1_000_000);
    const options: RaftOptions = {
      id: member.id,
      random: new Prng(random.uint32()),
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      heartbeatMs: 50,
      leaseFraction: 0.8,
      standDelayMs: member.standDelayMs,
      maxAppendBytes: 256,
      maxInFlightBytes: 1024,
      maxCachedBytes: 512,
      reader: member.disk,
      freeBytes: () => 1 << 30,
      votePort: this.#startHeartbeatThread(member) ?? NO_HEARTBEAT_THREAD,
    };
    const recovered = member.disk.recover(member.initial);
    member.raft = new Raft(options, recovered, member.localMs());
    this.checker.started(member, member.raft, recovered.snapshot);
    this.snapshots.started(member, recovered.snapshot);
    this.#drain(member, member.raft);
    this.#tickFrom(member, member.incarnation);
  }

  crash(member: SimulatedMember): void {
    member.raft = null;
    member.disk.crash(this.random);
  }

  /** Calls into a live member, processes its Ready and checks every rule. */
  call<T>(member: SimulatedMember, work: (raft: Raft, nowMs: number) => T): T | null {
    const { raft } = member;
    if (raft === null) return null;
    const nowMs = member.localMs();
    // The command thread need not read the heartbeat results immediately. A follower may lag far behind.
    const polls = this.random.chance(raft.role === 'leader' ? 0.5 : this.#pollChance);
    if (polls) member.heartbeat?.reportTo(raft, nowMs);
    const result = work(raft, nowMs);
    if (!this.random.chance(this.#deferChance)) this.#drain(member, raft);
    member.heartbeat?.publish(raft);
    this.checker.step();
    return result;
  }

  /** The live leader of the newest term, or null. */
  leader(): SimulatedMember | null {
    let newest: SimulatedMember | null = null;
    for (const member of this.members) {
      if (member.raft?.role !== 'leader') continue;
      if (newest === null || member.raft.term > (newest.raft?.term ?? 0)) newest = member;
    }
    return newest;
  }

  #drain(member: SimulatedMember, raft: Raft): void {
    if (this.#readers) {
      for (const { id } of this.members) raft.readersAt(id, Infinity);
      raft.sendCommitToReaders();
    }
    for (let ready = raft.takeReady(); ready !== null; ready = raft.takeReady()) {
      if (ready.persist !== null) {
        member.disk.write(ready.persist);
        this.#planSync(member);
      }
      for (const message of ready.messages) this.#send(member, message);
      this.checker.ready(member, raft, ready);
      member.appliedIndex = ready.committed.at(-1)?.index ?? member.appliedIndex;
      raft.applied(member.appliedIndex);
      if (ready.fetch !== null) this.snapshots.fetch(member, ready.fetch);
    }
  }

  #planSync(member: SimulatedMember): void {
    const { syncMs, stall, stallMs } = this.faultRates;
    const takesMs = this.random.below(1 + (this.random.chance(stall) ? stallMs : syncMs));
    const { nowMs } = this.schedule;
    member.diskIdleAtMs = Math.max(member.diskIdleAtMs, nowMs + takesMs);
    this.plan(member, member.diskIdleAtMs - nowMs, () => {
      const seq = member.disk.sync();
      this.call(member, (raft, localMs) => raft.persisted(seq, localMs));
    });
  }

  #send(member: SimulatedMember, message: Message): void {
    this.checker.leaving(member, message);
    this.#writer.clear();
    encodeMessage(message, this.#writer);
    const bytes = this.#writer.copy();
    this.#carry(message, (receiver) => this.#deliver(receiver, bytes));
  }

  /** Passes a message through the network, which may drop, delay or duplicate it. */
  #carry(
    { from, to }: { readonly from: string; readonly to: string },
    deliver: (receiver: SimulatedMember) => void,
  ): void {
    const { random, faultRates } = this;
    if (this.cut.has(`${from}>${to}`) || random.chance(faultRates.loss)) return;
    const receiver = this.members.find(({ id }) => id === to);
    if (receiver === undefined) return;
    for (let copies = random.chance(faultRates.duplicate) ? 2 : 1; copies > 0; copies--) {
      const late = random.chance(faultRates.late);
      const delayMs = (random.below(1001) / 1000) * (late ? faultRates.lateMs : faultRates.delayMs);
      // The message goes to whichever process runs on that member when it arrives.
      this.schedule.after(delayMs, () => deliver(receiver));
    }
  }

  #deliver(receiver: SimulatedMember, bytes: Uint8Array): void {
    const waitMs = receiver.busyUntilMs - this.schedule.nowMs;
    if (waitMs > 0) {
      this.schedule.after(waitMs, () => this.#deliver(receiver, bytes));
      return;
    }
    this.call(receiver, (raft, localMs) => raft.step(decodeMessage(bytes, this.#ids), localMs));
  }

  #tickFrom(member: SimulatedMember, incarnation: number): void {
    this.plan(member, TICK_MS, () => {
      this.call(member, (raft, localMs) => raft.tick(localMs));
      if (member.raft !== null) this.#drain(member, member.raft);
      this.#tickFrom(member, incarnation);
    });
  }

  #startHeartbeatThread(member: SimulatedMember): SimulatedHeartbeatThread | null {
    member.heartbeat = null;
    if (!this.heartbeatThreads) return null;
    const heartbeat = new SimulatedHeartbeatThread(
      member.id,
      ELECTION_TIMEOUT_MS,
      this.random,
      () => member.localMs(),
      (message) => this.#sendThreadHeartbeat(message),
      () => this.#injectHeartbeat(member, heartbeat),
    );
    member.heartbeat = heartbeat;
    const beat = (): void => {
      heartbeat.beat(this.members.map(({ id }) => id));
      this.plan(member, this.#threadHeartbeatMs, beat, 'heartbeat');
    };
    this.plan(member, this.#threadHeartbeatMs, beat, 'heartbeat');
    return heartbeat;
  }

  /** Delivers a leader's thread heartbeat immediately, while the command thread of `member` evaluates a vote. */
  #injectHeartbeat(member: SimulatedMember, heartbeat: SimulatedHeartbeatThread): void {
    for (const other of this.members) {
      const { id, raft, pausedUntilMs } = other;
      if (raft === null || pausedUntilMs > this.schedule.nowMs) continue;
      const message = other.heartbeat?.messageTo(member.id) ?? null;
      if (message !== null && !this.cut.has(`${id}>${member.id}`)) heartbeat.receive(message);
    }
  }

  #sendThreadHeartbeat(message: ThreadHeartbeatMessage): void {
    this.#carry(message, (receiver) => {
      // A message that arrives while the process is paused is delivered when it resumes.
      this.plan(receiver, 0, () => receiver.heartbeat?.receive(message), 'heartbeat');
      const longestMs = this.random.chance(0.5) ? 4 : 60;
      for (let steps = 0; steps < 2; steps++) {
        const delayMs = this.random.below(longestMs);
        this.plan(receiver, delayMs, () => receiver.heartbeat?.work(), 'heartbeat');
      }
    });
  }

  /** Schedules work on a thread of the member's process. It waits while the thread is blocked; a crash drops it. */
  plan(
    member: SimulatedMember,
    delayMs: number,
    run: () => void,
    thread: 'command' | 'heartbeat' = 'command',
  ): void {
    const { incarnation } = member;
    const start = (): void => {
      if (member.raft === null || member.incarnation !== incarnation) return;
      const untilMs = thread === 'heartbeat' ? member.pausedUntilMs : member.busyUntilMs;
      const waitMs = untilMs - this.schedule.nowMs;
      if (waitMs > 0) this.schedule.after(waitMs, start);
      else run();
    };
    this.schedule.after(delayMs, start);
  }
}
