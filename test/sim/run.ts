/**
 * Runs one simulator seed. A shard with a random profile runs with clients, an operator and faults. Then all faults are
 * healed, and the shard must serve again and hold every acknowledged write.
 */
import { Prng } from '#base/prng.ts';
import { decodeMessage, MemberIds } from '#node/raft/codec.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { rule } from '#node/raft/testing/rules.ts';
import { PEER_FRAME_COMMIT, PEER_FRAME_RAFT } from '#node/shard/ports.ts';
import { Checks } from './checks.ts';
import { Cachers } from './clients/caching-clients.ts';
import type { SimConnection } from './clients/client.ts';
import { Listeners } from './clients/listeners.ts';
import { Readers } from './clients/readers.ts';
import { Workers } from './clients/workers.ts';
import { sendBurst, Workload } from './clients/workload.ts';
import { Clocks } from './clocks.ts';
import { type Fault, SINGLE_FAULTS, type Scene, startAgain } from './faults.ts';
import { Moments } from './moments.ts';
import type { SimMember } from './parts/member.ts';
import { Operator } from './parts/operator.ts';
import { SimShard } from './parts/shard.ts';
import { drawProfile, type Profile } from './profile.ts';
import { SCENARIOS } from './scenarios.ts';
import { Taint } from './taint.ts';
import { Trace, type TraceLevel } from './trace.ts';

/** The time that a shard may take to recover after all faults are healed. */
const RECOVERY_MS = 15_000;
/** The interval between keyspace comparisons. */
const COMPARE_MS = 40;

export interface RunResult {
  readonly seed: number;
  /** The failure message, or null if the run passed. */
  readonly failure: string | null;
  readonly traceHash: string;
  readonly events: number;
  readonly acknowledged: number;
  readonly operations: number;
  readonly elections: number;
  /** The number of replies whose dependencies were checked. */
  readonly tainted: number;
  /** The number of replies to replica readers. */
  readonly replicaReads: number;
  /** The number of invalidation messages that client-side caches received. */
  readonly invalidations: number;
  /** The number of messages that subscribers received. */
  readonly messages: number;
  /** The number of jobs delivered to blocked workers. */
  readonly jobs: number;
  readonly changes: number;
  readonly simulatedMs: number;
  readonly checkSteps: number;
  readonly faults: Readonly<Record<string, number>>;
}

export class Run {
  readonly profile: Profile;
  readonly shard: SimShard;
  readonly trace: Trace;
  readonly #seed: number;
  readonly #checks: Checks;
  readonly #clocks: Clocks;
  readonly #taint: Taint;
  readonly #operator: Operator;
  readonly #moments: Moments;
  readonly #faults: Record<string, number> = {};
  readonly #nodes = new Map<string, SimMember>();
  readonly #ids = new MemberIds();
  #workload: Workload | null = null;
  #readers: Readers | null = null;
  #listeners: Listeners | null = null;
  #cachers: Cachers | null = null;
  #workers: Workers | null = null;
  #checkSteps = 0;

  constructor(seed: number, level: TraceLevel, print: (line: string) => void, forcesTier: boolean) {
    this.#seed = seed;
    // Use a separate generator, because the profile is needed before the world exists.
    this.profile = drawProfile(seed, new Prng(seed ^ 0x5eed));
    this.shard = new SimShard({ ...this.profile.shard, ...(forcesTier && { isTiered: true }) });
    this.trace = new Trace(this.shard.world, level, print);
    this.#checks = new Checks(this.shard);
    this.#clocks = new Clocks(this.shard);
    this.#taint = new Taint(this.#checks, this.profile.shard.reads === 'log');
    this.#operator = new Operator(this.shard);
    this.#moments = new Moments(this.shard);
    this.#observe();
  }

  /** Runs the seed to the end. */
  run(): RunResult {
    let failure: string | null = null;
    try {
      this.#all();
    } catch (error) {
      failure = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.trace.note('end', failure);
    }
    const history = this.#workload?.history;
    return {
      seed: this.#seed,
      failure,
      traceHash: this.trace.hash,
      events: this.shard.world.events,
      acknowledged: history?.acknowledged ?? 0,
      operations: history?.operations ?? 0,
      elections: this.#checks.elections,
      tainted: this.#taint.checked,
      replicaReads: this.#readers?.reads ?? 0,
      invalidations: this.#cachers?.invalidations ?? 0,
      messages: this.#listeners?.messages ?? 0,
      jobs: this.#workers?.handedOut.size ?? 0,
      changes: this.#operator.changes,
      simulatedMs: this.shard.world.nowMs,
      checkSteps: this.#checkSteps,
      faults: this.#faults,
    };
  }

  #all(): void {
    const { shard, profile } = this;
    const { world } = shard;
    shard.ready();
    Object.assign(shard.network, profile.network);
    if (shard.heartbeatThreads !== null)
      Object.assign(shard.heartbeatThreads.network, profile.network);
    for (const { disk } of shard.members) disk.syncMs = profile.syncMs;
    const workload = new Workload(shard, profile.workload);
    this.#workload = workload;
    if (profile.readers) this.#readers = new Readers(shard, workload, this.#seed);
    if (profile.listeners) this.#listeners = new Listeners(shard, workload, this.#seed);
    if (profile.cachers) this.#cachers = new Cachers(shard, workload, this.#seed);
    if (profile.workers) this.#workers = new Workers(shard, workload, this.#seed);
    const scene = this.#scene(workload);
    this.#every(COMPARE_MS, () => this.#checks.compareDigests());
    this.#every(profile.operatorMs, () => this.#operator.step());
    this.#breakThings(scene);
    scene.active = false;
    this.#heal();
    this.#serveAgain();
    this.#clocks.checkRecovered(RECOVERY_MS);
    this.#doWithoutData();
    workload.quietUntilMs = 0;
    world.runUntil(world.nowMs + 200);
    workload.running = false;
    world.runUntil(world.nowMs + 600);
    this.#readAll(workload);
    this.#listeners?.finish(RECOVERY_MS);
    this.#cachers?.finish(RECOVERY_MS);
    this.#workers?.finish(RECOVERY_MS);
    this.#raiseOnceMore();
    this.#compareAll();
    if (profile.shard.durability === 'async') return;
    this.#checkSteps = workload.history.check(profile.wallJumps ? Infinity : 25);
  }

  #scene(workload: Workload): Scene {
    const { shard, profile } = this;
    const { world } = shard;
    return {
      shard,
      world,
      operator: this.#operator,
      moments: this.#moments,
      electionMs: profile.shard.electionTimeoutMs ?? 200,
      syncMs: profile.syncMs,
      wallJumps: profile.wallJumps,
      clocks: this.#clocks,
      lull: (durationMs) => {
        workload.quietUntilMs = world.nowMs + durationMs;
      },
      active: true,
      countFault: (name) => {
        this.#faults[name] = (this.#faults[name] ?? 0) + 1;
      },
    };
  }

  #breakThings(scene: Scene): void {
    const { world } = this.shard;
    const faults = [...SINGLE_FAULTS, ...SCENARIOS].filter(() =>
      world.random.chance(this.profile.faultKinds),
    );
    const total = faults.reduce((sum, { weight }) => sum + weight, 0);
    const endMs = world.nowMs + this.profile.faultMs;
    let scheduleUntilMs = 0;
    while (world.nowMs < endMs) {
      world.runUntil(world.nowMs + world.between(1, this.profile.paceMs));
      if (faults.length === 0) continue;
      const fault = draw(faults, world.random.below(total));
      this.trace.note('!', fault.name);
      const { calm } = fault;
      // Run only one scenario at a time.
      if (calm !== undefined && world.nowMs < scheduleUntilMs) continue;
      if (!fault.run(scene)) continue;
      scene.countFault(fault.name);
      if (calm === undefined) continue;
      scheduleUntilMs = world.nowMs + calm * scene.electionMs;
      if (world.random.chance(0.7)) world.runUntil(scheduleUntilMs);
    }
  }

  /** Ends the fault phase and heals all faults. */
  #heal(): void {
    const { shard } = this;
    this.trace.note('!', 'all faults are repaired');
    this.#moments.disarm();
    this.#operator.onChange = () => {};
    if (this.profile.wallJumps) this.#clocks.heal();
    shard.network.heal();
    shard.network.lossChance = 0;
    if (shard.heartbeatThreads !== null) shard.heartbeatThreads.network.lossChance = 0;
    for (const node of shard.members) {
      const { disk } = node;
      disk.syncMs = [0.2, 2]; // Otherwise a backlog of small writes would exceed the timeouts.
      disk.stuck = false;
      disk.failing = false;
      disk.freeBytes = disk.totalBytes;
      startAgain(shard, node);
    }
  }

  /** Checks liveness: with a majority of intact disks, the shard serves and all lost members are replaced. */
  #serveAgain(): void {
    const { world } = this.shard;
    const done = world.runUntilDone(() => {
      for (const node of this.#operator.members) {
        // A start detects a bit flip. The operator then replaces the member like any other lost member.
        startAgain(this.shard, node);
      }
      return this.shard.primary !== undefined && this.#operator.idle;
    }, RECOVERY_MS);
    rule(done, 'a repaired shard serves again with all its members', () => this.#describeMembers());
  }

  /**
   * In a shard with one data member, checks that a log member leads while the data member is down. The shard must serve
   * again when the data member returns or is replaced.
   */
  #doWithoutData(): void {
    const { shard } = this;
    const { world } = shard;
    const data = this.#operator.members.filter(({ kind }) => kind === 'data');
    if (data.length !== 1 || this.#operator.members.length < 3) return;
    const [node] = data;
    node.lost = world.random.chance(0.5) && this.#operator.mayLose(node);
    shard.observer.note(node, node.lost ? 'loses its disk' : 'is down');
    shard.crash(node);
    const leads = world.runUntilDone(
      () =>
        // An earlier crash fault may have scheduled a restart of this member.
        node.member !== null ||
        shard.members.some(
          ({ kind, member }) => kind === 'log' && member?.raft.ownTermCommitted === true,
        ),
      RECOVERY_MS,
    );
    rule(leads, 'log members elect a leader without the data member', () =>
      this.#describeMembers(),
    );
    this.#serveAgain();
  }

  /** Reads every key once more, so that the history check detects any lost acknowledged write. */
  #readAll(workload: Workload): void {
    const { shard } = this;
    const { world } = shard;
    let left = workload.history.tags.length;
    for (const tag of workload.history.tags) {
      const ask = (): void => {
        const node = shard.primary;
        const connection: SimConnection | null = node === undefined ? null : shard.connect(node);
        if (connection === null) {
          world.after(20, ask);
          return;
        }
        sendBurst(shard, connection, workload.reading(tag), workload.history, ({ failed }) => {
          if (failed) world.after(20, ask);
          else left--;
        });
      };
      ask();
    }
    const done = world.runUntilDone(() => left === 0, RECOVERY_MS);
    rule(done, 'a repaired shard replies', () => this.#describeMembers());
  }

  /** Checks that the counters are at least as high as any value that a replica returned. */
  #raiseOnceMore(): void {
    const readers = this.#readers;
    if (readers === null) return;
    const { raised } = readers;
    // Wait for two increments, because the first may have been sent earlier with a lower bound that is out of date.
    const done = this.shard.world.runUntilDone(() => readers.raised >= raised + 2, RECOVERY_MS);
    rule(done, 'a repaired shard continues to increment the counters', () =>
      this.#describeMembers(),
    );
    readers.running = false;
    this.shard.world.runUntil(this.shard.world.nowMs + 600);
  }

  /** Checks that all members have the same log and keyspace, and that no committed entry is missing. */
  #compareAll(): void {
    const { world } = this.shard;
    const level = world.runUntilDone(() => {
      const indexes = this.#operator.members.map(({ member }) =>
        member !== null && member.applier.caughtUp ? member.raft.commitIndex : -1,
      );
      const committed = this.#checks.committed.length;
      return indexes.every((index) => index === committed);
    }, RECOVERY_MS);
    rule(level, 'all members of a repaired shard catch up', () => this.#describeMembers());
    this.#checks.compareLogs();
    this.#checks.compareDigests();
    for (const node of this.#operator.members) {
      if (node.member !== null) this.#checks.compareCommitted(node, node.member.raft);
    }
  }

  #describeMembers(): unknown {
    return this.shard.members.map(({ name, member, lost, retired }) => {
      if (member === null) return `${name} ${lost ? 'lost' : retired ? 'retired' : 'down'}`;
      const { raft } = member;
      const { voters, learners } = raft.membership;
      const names = (ids: readonly string[]): string =>
        ids.map((id) => this.shard.nameOf(id)).join('');
      return (
        `${name} ${raft.role} of ${raft.term} ${member.state} commit ${raft.commitIndex}` +
        ` applied ${member.applier.appliedIndex} last ${raft.lastIndex}` +
        ` members ${names(voters)}+${names(learners)}`
      );
    });
  }

  #every(paceMs: number, run: () => void): void {
    const { world } = this.shard;
    const again = (): void => {
      run();
      world.after(paceMs, again);
    };
    world.after(paceMs, again);
  }

  #observe(): void {
    const { shard, trace } = this;
    const checks = this.#checks;
    const taints = this.profile.shard.durability !== 'async';
    shard.observer = {
      started: (node) => {
        // A member that joins or restarts runs the newest version.
        shard.formatLevels.set(node.id, FORMAT_LEVEL);
        this.#started(node, taints);
      },
      ran: (node, member) => {
        trace.mix(member.raft.lastIndex, member.raft.commitIndex);
        checks.checkMember(node, member);
        this.#clocks.check(node, member, checks.committed.length);
      },
      stateChanged: (node, state) => {
        if (state !== 'primary' || node.member === null) return;
        checks.serves(node, node.member);
        this.#taint.serves(node);
        this.#moments.fire('primary', node, null);
      },
      connected: (node, connection) => {
        if (taints && node.member !== null) {
          this.#taint.connected(node, node.member, connection, false);
        }
      },
      differs: (node, index) => checks.differs(node, index),
      note: (node, event) => trace.note(node.name, event),
    };
    shard.network.onSent = (from, to, type, bytes) => {
      const node = this.#node(from);
      if (!RAFT_FRAMES.includes(type) || node === null) return;
      const message = decodeMessage(bytes, this.#ids);
      trace.detail(node.name, () => `→ ${shard.nameOf(to)} ${JSON.stringify(brief(message))}`);
      checks.leaving(node, message);
      this.#moments.sent(node, message);
    };
    shard.network.onArrived = (_from, _to, type, bytes) => {
      if (type === PEER_FRAME_RAFT && bytes[0] === PRE_VOTE_REPLY) {
        checks.arriving(decodeMessage(bytes, this.#ids));
      }
    };
    // Restart stopped members, as a kubelet does.
    shard.onStopped = (node) => {
      shard.world.after(shard.world.between(20, 300), () => startAgain(shard, node));
    };
    for (const node of shard.members) this.#started(node, taints);
  }

  #started(node: SimMember, taints: boolean): void {
    const { member, disk } = node;
    this.#nodes.set(node.id, node);
    disk.onPersist = (request) => this.#checks.persisting(request);
    disk.snapshots.onPublish = (index, term) => this.#checks.publishing(node, index, term);
    this.trace.note(node.name, `starts with ${disk.lastIndex} entries`);
    if (member !== null && taints) this.#taint.watch(node, member);
  }

  #node(id: string): SimMember | null {
    return this.#nodes.get(id) ?? null;
  }
}

/** The frame types that contain Raft messages. */
const RAFT_FRAMES = [PEER_FRAME_RAFT, PEER_FRAME_COMMIT];

/** The wire code of the only message type that is checked on arrival. */
const PRE_VOTE_REPLY = 2;

/** Shortens a message for the trace. */
function brief(message: ReturnType<typeof decodeMessage>): unknown {
  const { from: _from, to: _to, ...rest } = message;
  if (rest.type !== 'append') return rest;
  return { ...rest, entries: rest.entries.map(({ index, term, kind }) => [index, term, kind]) };
}

function draw(faults: readonly Fault[], at: number): Fault {
  let left = at;
  for (const fault of faults) {
    left -= fault.weight;
    if (left < 0) return fault;
  }
  return faults[0];
}

/** Runs a seed. Without `forcesTier`, the seed decides whether the shard has data tiering. */
export function runSeed(
  seed: number,
  level: TraceLevel = 'none',
  print: (line: string) => void = () => {},
  forcesTier = false,
): RunResult {
  return new Run(seed, level, print, forcesTier).run();
}
