/**
 * Simulates a whole shard in one process: members with simulated disks, links and clocks, and client connections. A
 * crash ends a member's process. Its disk remains until it is lost or found to be damaged.
 *
 * Every event reaches a member through {@link SimShard.deliver}. A paused member receives the event when it resumes,
 * and a member that has crashed meanwhile never receives it.
 */
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import type { ShardDescriptor } from '#protocol/slots/descriptor.ts';
import { SlotMap } from '#node/cluster/slot-map.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import type { Membership } from '#node/raft/membership.ts';
import { NO_HEARTBEAT_THREAD } from '#node/raft/options.ts';
import { luaParts } from '#node/session/testing/lua-parts.ts';
import type { MemberIdentity } from '#node/shard/identity.ts';
import { Member } from '#node/shard/member.ts';
import { TICK_MS } from '#node/shard/time-slices.ts';
import { PEER_FRAME_MESSAGE, type Peers } from '#node/shard/ports.ts';
import type { Settings } from '#storage/feed/payload.ts';
import { Ownership } from '#node/shard/slots/ownership.ts';
import { mayRest } from '#node/shard/tick-interval.ts';
import { testPlatform } from '#engine/vectors/testing/platform.ts';
import { SimConnection } from '../clients/client.ts';
import { describe, newId } from '../naming.ts';
import { NO_OBSERVER, type Observer } from '../observer.ts';
import { SimDiskError } from './disk-error.ts';
import { SimHeartbeatThreads } from './heartbeat.ts';
import { openViaIoThread } from './io-thread.ts';
import { type Kind, SimMember } from './member.ts';
import { SimNetwork } from './network.ts';
import { LIMITS, PROCESS, RAFT_SETTINGS, SESSION_LIMITS } from '#node/shard/testing/settings.ts';
import type { ClusterPart, ShardOptions } from './shard-options.ts';
import { simulatedTier } from './tier.ts';
import { World } from './world.ts';

const COMMAND_INDEX = new CommandIndex(COMMANDS);

export const OPEN_ACCESS: Settings = {
  revision: 1,
  users: [
    {
      name: 'default',
      on: true,
      passwordSha256: [],
      noPassword: true,
      accessString: '~* &* +@all',
    },
  ],
  parameters: {},
};

const LOG_RETENTION: Settings = { ...OPEN_ACCESS, parameters: { 'log-retention-bytes': '1' } };

const ALL_SLOTS: ClusterPart['slots'] = [[0, 16383]];

export class SimShard {
  readonly world: World;
  readonly network: SimNetwork;
  /** Null if members have no heartbeat thread. */
  readonly heartbeatThreads: SimHeartbeatThreads | null;
  /** Every member that the shard ever had, in the order of joining. */
  readonly members: SimMember[] = [];
  /** Called when a member stops itself. */
  onStopped: (node: SimMember) => void = () => {};
  /** Called when a member skips committed data that does not fit. A correct primary never logs such data. */
  onConflict: (node: SimMember, index: number, reason: string) => void = (node, index, reason) => {
    throw new Error(`every entry fits the keyspace: {${node.name} at ${index}: ${reason}}`);
  };
  /** Receives all events. */
  observer: Observer = NO_OBSERVER;
  readonly options: ShardOptions;
  /** memberIds of the first voters. */
  readonly #voters: readonly string[];
  /** The format level that each member can read, by memberId. */
  readonly formatLevels = new Map<string, number>();
  readonly #logMembers = new Set<string>();
  readonly #maps = new Map<SlotMap, SimMember>();
  #descriptor: ShardDescriptor;
  #connections = 0;

  get #electionTimeoutMs(): number {
    return this.options.electionTimeoutMs ?? 200;
  }

  constructor(options: ShardOptions) {
    this.options = options;
    this.world = options.part?.world ?? new World(options.seed);
    this.network = options.part?.network ?? new SimNetwork(this.world);
    this.heartbeatThreads = SimHeartbeatThreads.of(this.world, this.network, options);
    this.#descriptor = {
      shard: this.name,
      term: 1,
      version: 0,
      primary: '',
      slots: this.#slots.map(([first, last]) => ({ first, last, epoch: 1 })),
      members: [],
    };
    for (const kind of options.kinds ?? ['data', 'data', 'log']) this.add(kind);
    this.#voters = this.members.map(({ id }) => id);
    for (const member of this.members) {
      const { begin } = options;
      if (begin !== undefined) member.disk.snapshots.give(1, 1, begin(this.#voters));
      this.start(member);
    }
  }

  get name(): string {
    return this.options.part?.shard ?? '0001';
  }

  get #slots(): ClusterPart['slots'] {
    return this.options.part?.slots ?? ALL_SLOTS;
  }

  /** Delivers a shard descriptor to all members that receive gossip. */
  learn(descriptor: ShardDescriptor): void {
    for (const [map, { receivesGossip }] of this.#maps) if (receivesGossip) map.apply(descriptor);
  }

  /** Adds a member with an empty disk and a new memberId. Does not start it. */
  add(
    kind: Kind,
    id = newId(this.members.length + 1 + (this.options.part?.before ?? 0)),
  ): SimMember {
    const name = `${kind === 'log' ? 'L' : 'D'}${this.members.length + 1}`;
    const node = new SimMember(id, name, kind, this.world, this.#electionTimeoutMs);
    node.disk.maxBatchBytes = this.options.maxBatchBytes ?? node.disk.maxBatchBytes;
    const { wallErrorMs = 0 } = this.options;
    node.clock.wallOffsetMs += this.world.between(-wallErrorMs, wallErrorMs);
    this.members.push(node);
    this.formatLevels.set(node.id, this.options.formatLevel ?? FORMAT_LEVEL);
    if (kind === 'log') this.#logMembers.add(node.id);
    const { version, members } = this.#descriptor;
    this.#descriptor = {
      ...this.#descriptor,
      version: version + 1,
      members: [...members, describe(node)],
    };
    this.learn(this.#descriptor);
    return node;
  }

  /** Starts the member from its disk. Returns false if the disk is found to be damaged. */
  start(node: SimMember): boolean {
    invariant(node.member === null, 'a member is started once');
    invariant(!node.lost && !node.retired, 'what is lost does not come back');
    const { world } = this;
    const { drift = 0.01 } = this.options;
    const generation = ++node.generation;
    node.clock.restart(world.between(1 - drift, 1 + drift));
    try {
      node.member = this.#member(node, generation);
    } catch (error) {
      if (!(error instanceof SimDiskError)) throw error;
      node.lost = true;
      this.observer.note(node, `does not start: ${error.message}`);
      return false;
    }
    node.disk.onPersisted = (seq) =>
      this.deliver(node, generation, (member) => {
        node.disk.acknowledge(seq);
        member.persisted(seq);
      });
    if (this.options.loadsEntries === true) {
      node.disk.onLoaded = () => this.deliver(node, generation, (member) => member.entriesLoaded());
    }
    node.disk.snapshots.deliver = (run) => this.deliver(node, generation, run);
    node.disk.onFailed = () => {
      if (generation === node.generation) this.#stop(node, 'a sync failed');
    };
    this.network.attach(node.id, (from, type, bytes) =>
      this.deliver(node, generation, (member) => member.receive(from, type, bytes)),
    );
    this.observer.started(node);
    node.pace.onInput();
    this.#tick(node, generation, world.between(0, TICK_MS));
    return true;
  }

  /** Kills the process, or cuts the machine's power if `power` is true. Unsynced data may be lost. */
  crash(node: SimMember, power = true): void {
    if (node.member !== null) this.observer.note(node, power ? 'loses power' : 'is killed');
    this.#end(node);
    node.disk.crash(power);
  }

  /** Freezes the whole process for `durationMs`. Events for the member are queued. */
  pause(node: SimMember, durationMs: number): void {
    if (node.member === null) return;
    node.frozenUntilMs = Math.max(node.frozenUntilMs, this.world.nowMs + durationMs);
    this.heartbeatThreads?.freeze(node.id, durationMs);
    this.stall(node, durationMs);
  }

  /** Stalls the member's command thread for `durationMs` and queues its events. Its heartbeat thread keeps running. */
  stall(node: SimMember, durationMs: number): void {
    if (node.member === null) return;
    node.pausedUntilMs = Math.max(node.pausedUntilMs, this.world.nowMs + durationMs);
    const { generation } = node;
    this.world.after(node.pausedUntilMs - this.world.nowMs, () => {
      if (generation === node.generation) this.#resume(node);
    });
  }

  /** Ends a stall, unless the whole process is frozen. */
  endStall(node: SimMember): void {
    node.pausedUntilMs = node.frozenUntilMs;
    this.#resume(node);
  }

  /**
   * Suspends the whole machine for `durationMs`, including its monotonic clock. With `wallStops` the wall clock stops
   * too, so the member cannot detect the suspension.
   */
  suspend(node: SimMember, durationMs: number, wallStops = false): void {
    if (node.member === null) return;
    const { generation } = node;
    node.clockInDoubt = true;
    node.suspendedUndetected ||= wallStops;
    this.world.after(durationMs, () => {
      if (wallStops) node.clock.wallOffsetMs -= durationMs;
      if (generation === node.generation) node.clock.suspendedMs += durationMs;
    });
    this.pause(node, durationMs);
  }

  /** Runs `run` on the member, now or when its pause ends. Does nothing if the process has exited by then. */
  deliver(node: SimMember, generation: number, run: (member: Member) => void, timer = false): void {
    if (generation !== node.generation || node.member === null) return;
    if (node.pausedUntilMs > this.world.nowMs || node.backlog.length > 0) {
      node.backlog.push({ run: () => this.#run(node, generation, run), timer });
    } else {
      this.#run(node, generation, run);
    }
  }

  /** Calls `run` on the member immediately, as the admin API would. Returns null if the member is down or paused. */
  ask<T>(node: SimMember, run: (member: Member) => T): T | null {
    if (node.member === null || node.pausedUntilMs > this.world.nowMs) return null;
    let result: T | null = null;
    this.#run(node, node.generation, (member) => {
      result = run(member);
      member.turn();
    });
    return result;
  }

  /** Returns the display name for a memberId. */
  nameOf(id: string): string {
    return this.members.find((node) => node.id === id)?.name ?? '-';
  }

  /** The serving primary, if there is one. */
  get primary(): SimMember | undefined {
    return this.members.find(({ member }) => member?.state === 'primary');
  }

  /** Runs the simulation until a primary is serving and accepts users. */
  ready(
    limitMs = 5000,
    firstSettings: Settings = this.options.retainsLog ? LOG_RETENTION : OPEN_ACCESS,
  ): SimMember {
    const leads = (): SimMember | undefined =>
      this.members.find(({ member }) => member?.raft.ownTermCommitted === true);
    // If a log member is elected first, it transfers leadership and the proposal may be lost. Propose again in each
    // term.
    let proposedTerm = 0;
    const done = this.world.runUntilDone(() => {
      if (this.members.every(({ member }) => (member?.settings ?? null) === null)) {
        const leader = leads()?.member;
        if (leader && leader.raft.term !== proposedTerm) {
          proposedTerm = leader.raft.term;
          void leader.propose(firstSettings);
        }
      }
      return (this.primary?.member?.settings ?? null) !== null;
    }, limitMs);
    invariant(done && this.primary !== undefined, 'the shard gets a primary');
    return this.primary;
  }

  connect(node: SimMember): SimConnection {
    invariant(node.member !== null, 'clients connect to a running member');
    const { generation } = node;
    const deliver = (run: () => void): void => this.deliver(node, generation, run);
    const connection = new SimConnection(++this.#connections, deliver);
    connection.handler = this.options.ioThreads
      ? openViaIoThread(this.world, node.member.host, connection, deliver)
      : node.member.host.open(connection);
    node.member.host.sessions.get(connection.id)?.select(this.options.database ?? 0);
    node.connections.add(connection);
    this.observer.connected(node, connection);
    return connection;
  }

  /** Returns the memberships used by all members that are running or can restart, except `without`. */
  memberships(without: SimMember | null = null): Membership[] {
    const found: Membership[] = [];
    for (const node of this.members) {
      const { member, disk, lost, retired } = node;
      if (lost || retired || node === without) continue;
      if (member !== null) found.push(member.raft.membership);
      else found.push(disk.membership(this.#voters));
    }
    return found;
  }

  /** Compares the digests of running data members that are at the same index. Returns the differences. */
  divergence(): string[] {
    const byIndex = new Map<number, string>();
    const found: string[] = [];
    for (const { member, kind, name } of this.members) {
      const digest = kind === 'data' ? member?.digest() : null;
      if (!digest) continue;
      const known = byIndex.get(digest.index);
      if (known !== undefined && known !== digest.digest) found.push(`${name} at ${digest.index}`);
      byIndex.set(digest.index, digest.digest);
    }
    return found;
  }

  #member(node: SimMember, generation: number): Member {
    const { world } = this;
    const limits = { ...LIMITS, ...this.options.limits };
    const { maxStallMs = 0 } = this.options;
    const map = new SlotMap();
    map.apply(this.#descriptor);
    this.#maps.set(map, node);
    return new Member(
      {
        identity: this.#identity(node),
        limits,
        durability: this.options.durability ?? 'sync',
        reads: this.options.reads ?? 'lease',
        clusterMode: this.options.clusterMode ?? true,
        sessionLimits: SESSION_LIMITS,
        parameters: (logged) => new Map(Object.entries(logged)),
        engine: engineOf('redis', '7.2'),
        raft: {
          id: node.id,
          random: new Prng(world.random.uint32()),
          electionTimeoutMs: this.#electionTimeoutMs,
          heartbeatMs: this.#electionTimeoutMs / 8,
          mayRest: mayRest({ ...limits, electionTimeoutMs: this.#electionTimeoutMs, maxStallMs }),
          ...RAFT_SETTINGS,
          reader: node.disk,
          freeBytes: () => node.disk.freeBytes,
          votePort: NO_HEARTBEAT_THREAD,
        },
        hashSeed: [world.random.uint32(), world.random.uint32()],
        commands: this.options.commands ?? COMMAND_INDEX,
        ownership: new Ownership(this.#slots),
        map,
        process: () => PROCESS,
        randomBytes: (count) => Uint8Array.from({ length: count }, () => world.random.below(256)),
        stall: () => {},
      },
      {
        clock: node.clock,
        disk: node.disk,
        snapshots: node.disk.snapshots,
        peers: this.#peers(node, generation),
        events: {
          leaderChanged: (term, leader) =>
            this.#note(node, `sees leader ${this.nameOf(leader)} of ${term}`),
          stateChanged: (state, term) => {
            this.#note(node, `${state} in ${term}`);
            this.observer.stateChanged(node, state, term);
          },
          keyspaceRebuilding: (index) => this.#note(node, `rebuilding to ${index}`),
          clockJumped: (byMs) => this.#note(node, `clock jumped by ${byMs.toFixed(0)}`),
          settingsApplied: (revision) => this.#note(node, `settings ${revision}`),
          snapshotStarted: (index) => {
            node.disk.snapshots.isOwn();
            this.#note(node, `snapshot of ${index} started`);
          },
          snapshotPublished: (index, size) => this.#note(node, `snapshot of ${index}: ${size} B`),
          snapshotDiscarded: (index, why) => this.#note(node, `no snapshot of ${index}: ${why}`),
          snapshotDiffers: (index) => this.observer.differs(node, index),
          conflict: (index, _key, reason) => this.onConflict(node, index, reason),
          snapshotInstalled: (index) => this.#note(node, `snapshot of ${index} installed`),
          memberTooOld: (id) => this.#note(node, `${this.nameOf(id)} is too old`),
          webRequestRefused: (address) => this.#note(node, `web request from ${address}`),
          pipelineRefused: (address) => this.#note(node, `closed the stalled client ${address}`),
          clientsEvicted: (count) => this.#note(node, `evicted ${count} clients`),
          outdated: () => this.#note(node, 'is of an earlier generation'),
          userRefused: (message) => this.#note(node, message),
        },
        wake: () => this.#wake(node),
        vectors: testPlatform,
        tier: simulatedTier(this, node, generation),
        lua: luaParts((_level, text) => this.#note(node, text)),
        wakeAtOnce: () => this.#wakeAtOnce(node),
        wakeAt: this.#wakeTimer(node),
        ...this.heartbeatThreads?.start(node.id, node.clock),
      },
      node.disk.recover(this.#voters),
    );
  }

  #peers(node: SimMember, generation: number): Peers {
    return {
      send: (to, type, bytes) => {
        if (generation === node.generation) this.network.send(node.id, to, type, bytes);
      },
      hasRelayTargets: true,
      isUp: (id) => {
        const other = this.members.find((member) => member.id === id);
        return other !== node && (other?.member ?? null) !== null;
      },
      relay: (bytes) => {
        if (generation !== node.generation) return;
        for (const { id, kind } of this.members) {
          if (id === node.id || kind === 'log') continue;
          this.network.send(node.id, id, PEER_FRAME_MESSAGE, bytes);
        }
      },
      flush: () => {},
    };
  }

  #run(node: SimMember, generation: number, run: (member: Member) => void): void {
    const { member } = node;
    if (generation !== node.generation || member === null) return;
    try {
      run(member);
    } catch (error) {
      if (!(error instanceof SimDiskError)) {
        this.observer.note(node, `fails at entry ${member.applier.appliedIndex + 1}`);
        throw error;
      }
      this.#stop(node, error.message);
      return;
    }
    if (generation === node.generation) this.observer.ran(node, member);
  }

  /** Stops a member that detected a disk fault. It may be restarted later. */
  #stop(node: SimMember, why: string): void {
    this.observer.note(node, `stops: ${why}`);
    this.#end(node);
    // The write queue is lost with the process, but data that a failed sync left in the page cache remains.
    node.disk.crash(false);
    this.onStopped(node);
  }

  #end(node: SimMember): void {
    node.generation++;
    node.member = null;
    node.wakeScheduled = false;
    node.reactionScheduled = false;
    node.clockInDoubt = false;
    node.suspendedUndetected = false;
    node.frozenUntilMs = 0;
    node.pausedUntilMs = 0;
    node.backlog.length = 0;
    this.network.detach(node.id);
    this.heartbeatThreads?.stop(node.id);
    for (const connection of node.connections) connection.destroy();
    node.connections.clear();
  }

  #resume(node: SimMember): void {
    if (node.pausedUntilMs > this.world.nowMs) return;
    const { generation, backlog } = node;
    // An event loop that was paused while reading input reads the rest before it runs its timers.
    if (this.world.random.chance(0.5)) backlog.sort((a, b) => Number(a.timer) - Number(b.timer));
    while (backlog.length > 0 && generation === node.generation) backlog.shift()?.run();
  }

  #tick(node: SimMember, generation: number, delayMs: number): void {
    const number = ++node.nextTick;
    this.world.after(delayMs, () => {
      const tick = (member: Member): void => {
        const restMs = node.pace.extendRest(member);
        if (restMs > 0) {
          this.#tick(node, generation, restMs);
          return;
        }
        member.tick();
        node.clockInDoubt = false;
        if (member.raft.role !== 'leader') node.suspendedUndetected = false;
        this.#tick(node, generation, node.pace.next(member));
      };
      if (number === node.nextTick) this.deliver(node, generation, tick, true);
    });
  }

  #wake(node: SimMember): void {
    if (node.wakeScheduled) return;
    node.wakeScheduled = true;
    const { generation } = node;
    if (node.pace.onInput()) this.#tick(node, generation, TICK_MS);
    this.world.after(0.01, () => {
      this.deliver(node, generation, (member) => {
        node.wakeScheduled = false;
        member.turn();
      });
    });
  }

  /** Returns the `wakeAt` port of the member's current process. */
  #wakeTimer(node: SimMember): (timeMs: number) => void {
    const { generation } = node;
    let isPending = false;
    return (timeMs) => {
      if (isPending) return;
      isPending = true;
      this.world.after(Math.max(1, Math.ceil(timeMs - node.clock.monotonicMs())), () => {
        this.deliver(node, generation, () => {
          isPending = false;
          this.#wake(node);
        });
      });
    };
  }

  #wakeAtOnce(node: SimMember): void {
    if (node.reactionScheduled) return;
    node.reactionScheduled = true;
    const { generation } = node;
    this.world.after(0, () => {
      this.deliver(node, generation, (member) => {
        node.reactionScheduled = false;
        member.react();
        if (node.pace.onReaction(member)) this.#tick(node, generation, TICK_MS);
      });
    });
  }

  #identity(node: SimMember): MemberIdentity {
    return {
      clusterId: this.options.clusterId ?? 'c',
      cluster: 'sim',
      shard: this.name,
      name: node.name,
      memberId: node.id,
      kind: node.kind,
      logMembers: this.#logMembers,
      formatLevels: this.formatLevels,
      version: '0.0.0',
    };
  }

  #note(node: SimMember, event: string): void {
    node.events.push(`${this.world.nowMs.toFixed(1)} ${node.name}: ${event}`);
    this.observer.note(node, event);
  }
}
