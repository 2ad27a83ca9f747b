/**
 * Simulates a whole shard in one process: members with simulated disks, links and clocks, and client connections. A
 * crash ends a member's process. Its disk remains until it is lost or found to be damaged.
 *
 * Every event reaches a member through {@link SimShard.deliver}. A paused member receives the event when it resumes,
 * and a member that has crashed meanwhile never receives it.
 */
import { invariant } from '#base/invariant.ts';
import { Prng } from '#base/prng.ts';
import { CommandIndex } from '#node/commands/command-index.ts';
import { engineOf } from '#node/commands/server/version.ts';
import { COMMANDS } from '#node/commands/table.ts';
import type { ShardDescriptor } from '#node/cluster/descriptor.ts';
import { SlotMap } from '#node/cluster/slot-map.ts';
import { FORMAT_LEVEL } from '#node/raft/entry.ts';
import { NO_PULSE } from '#node/raft/options.ts';
import type { MemberIdentity } from '#node/shard/identity.ts';
import type { Membership } from '#node/raft/membership.ts';
import { luaParts } from '#node/session/testing/lua-parts.ts';
import { Member } from '#node/shard/member.ts';
import type { MemberLimits } from '#node/shard/options.ts';
import { Ownership } from '#node/shard/slots/ownership.ts';
import type { Settings } from '#node/shard/replication/payload.ts';
import { TICK_MS } from '#node/shard/missed-ticks.ts';
import { PEER_FRAME_MESSAGE, type Peers } from '#node/shard/ports.ts';
import { SimConnection } from '../clients/client.ts';
import { SimDiskError } from './disk-error.ts';
import { type Kind, SimMember } from './member.ts';
import { describe, newId } from '../naming.ts';
import { SimNetwork } from './network.ts';
import { openByPorter } from './io-thread.ts';
import { SimPulses } from './heartbeat.ts';
import { LIMITS, PROCESS, SESSION_LIMITS } from './settings.ts';
import { NO_OBSERVER, type Observer } from '../observer.ts';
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

export interface ShardOptions {
  readonly seed: number;
  /** The kinds of the first voters. Defaults to two data members and a log member. */
  readonly kinds?: readonly Kind[];
  readonly limits?: Partial<MemberLimits>;
  readonly electionTimeoutMs?: number;
  /** Defaults to `sync`. */
  readonly durability?: 'sync' | 'async';
  /** Defaults to `lease`. */
  readonly reads?: 'lease' | 'log';
  /** False for standalone mode. Defaults to true. */
  readonly clusterMode?: boolean;
  /** The command table. Defaults to that of engine version 7.2, with the test commands. */
  readonly commands?: CommandIndex;
  /** The database that every connection starts in. */
  readonly database?: number;
  /** If true, clients connect through a simulated I/O thread (io-thread.ts). */
  readonly porters?: boolean;
  /** The maximum rate error of a monotonic clock, as a fraction. Defaults to 0.01. */
  readonly drift?: number;
  /** The maximum error of a wall clock. */
  readonly wallErrorMs?: number;
  /** The maximum bytes of entries in one disk write. */
  readonly maxBatchBytes?: number;
  /** The format level that members can read at first. Defaults to the newest. */
  readonly formatLevel?: number;
  /** If set, members have a heartbeat thread that covers stalls of up to this length. */
  readonly maxStallMs?: number;
  /** Returns the initial snapshot for these voters, at index 1 and term 1. By default the shard starts empty. */
  readonly begin?: (voters: readonly string[]) => Uint8Array;
  /** The shard's part in a cluster of several shards. By default it is the only shard. */
  readonly part?: ClusterPart;
}

/** The settings of a shard that shares its simulated world with other shards. */
export interface ClusterPart {
  readonly shard: string;
  readonly slots: readonly (readonly [number, number])[];
  readonly world: World;
  readonly network: SimNetwork;
  /** The number of members in the shards that were created before this one. */
  readonly before: number;
}

const ALL_SLOTS: ClusterPart['slots'] = [[0, 16383]];

export class SimShard {
  readonly world: World;
  readonly network: SimNetwork;
  /** Null if members have no heartbeat thread. */
  readonly pulses: SimPulses | null;
  /** Every member that the shard ever had, in the order of joining. */
  readonly members: SimMember[] = [];
  /** Called when a member stops itself. */
  onStopped: (place: SimMember) => void = () => {};
  /** Called when a member skips committed data that does not fit. A correct primary never logs such data. */
  onConflict: (place: SimMember, index: number, reason: string) => void = (
    place,
    index,
    reason,
  ) => {
    throw new Error(`every entry fits the keyspace: {${place.name} at ${index}: ${reason}}`);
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
    this.pulses = SimPulses.of(this.world, this.network, options);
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
    for (const [map, { hearsGossip }] of this.#maps) if (hearsGossip) map.apply(descriptor);
  }

  /** Adds a member with an empty disk and a new memberId. Does not start it. */
  add(
    kind: Kind,
    id = newId(this.members.length + 1 + (this.options.part?.before ?? 0)),
  ): SimMember {
    const name = `${kind === 'log' ? 'L' : 'D'}${this.members.length + 1}`;
    const place = new SimMember(id, name, kind, this.world, this.#electionTimeoutMs);
    place.disk.maxBatchBytes = this.options.maxBatchBytes ?? place.disk.maxBatchBytes;
    const { wallErrorMs = 0 } = this.options;
    place.clock.wallOffsetMs += this.world.between(-wallErrorMs, wallErrorMs);
    this.members.push(place);
    this.formatLevels.set(place.id, this.options.formatLevel ?? FORMAT_LEVEL);
    if (kind === 'log') this.#logMembers.add(place.id);
    const { version, members } = this.#descriptor;
    this.#descriptor = {
      ...this.#descriptor,
      version: version + 1,
      members: [...members, describe(place)],
    };
    this.learn(this.#descriptor);
    return place;
  }

  /** Starts the member from its disk. Returns false if the disk is found to be damaged. */
  start(place: SimMember): boolean {
    invariant(place.member === null, 'a member is started once');
    invariant(!place.lost && !place.retired, 'what is lost does not come back');
    const { world } = this;
    const { drift = 0.01 } = this.options;
    const generation = ++place.generation;
    place.clock.restart(world.between(1 - drift, 1 + drift));
    try {
      place.member = this.#member(place, generation);
    } catch (error) {
      if (!(error instanceof SimDiskError)) throw error;
      place.lost = true;
      this.observer.note(place, `does not start: ${error.message}`);
      return false;
    }
    place.disk.onPersisted = (seq) =>
      this.deliver(place, generation, (member) => {
        place.disk.heard(seq);
        member.persisted(seq);
      });
    place.disk.snapshots.deliver = (run) => this.deliver(place, generation, run);
    place.disk.onFailed = () => {
      if (generation === place.generation) this.#stop(place, 'a sync failed');
    };
    this.network.attach(place.id, (from, type, bytes) =>
      this.deliver(place, generation, (member) => member.receive(from, type, bytes)),
    );
    this.observer.started(place);
    place.pace.stir();
    this.#tick(place, generation, world.between(0, TICK_MS));
    return true;
  }

  /** Kills the process, or cuts the machine's power if `power` is true. Unsynced data may be lost. */
  crash(place: SimMember, power = true): void {
    if (place.member !== null) this.observer.note(place, power ? 'loses power' : 'is killed');
    this.#end(place);
    place.disk.crash(power);
  }

  /** Freezes the whole process for `durationMs`. Events for the member are queued. */
  pause(place: SimMember, durationMs: number): void {
    if (place.member === null) return;
    place.frozenUntilMs = Math.max(place.frozenUntilMs, this.world.nowMs + durationMs);
    this.pulses?.freeze(place.id, durationMs);
    this.stall(place, durationMs);
  }

  /** Stalls the member's command thread for `durationMs` and queues its events. Its heartbeat thread keeps running. */
  stall(place: SimMember, durationMs: number): void {
    if (place.member === null) return;
    place.pausedUntilMs = Math.max(place.pausedUntilMs, this.world.nowMs + durationMs);
    const { generation } = place;
    this.world.after(place.pausedUntilMs - this.world.nowMs, () => {
      if (generation === place.generation) this.#goOn(place);
    });
  }

  /** Ends a stall, unless the whole process is frozen. */
  endStall(place: SimMember): void {
    place.pausedUntilMs = place.frozenUntilMs;
    this.#goOn(place);
  }

  /**
   * Suspends the whole machine for `durationMs`, including its monotonic clock. With `wallStands` the wall clock stops
   * too, so the member cannot detect the suspension.
   */
  suspend(place: SimMember, durationMs: number, wallStands = false): void {
    if (place.member === null) return;
    const { generation } = place;
    place.clockInDoubt = true;
    place.stoodUnseen ||= wallStands;
    this.world.after(durationMs, () => {
      if (wallStands) place.clock.wallOffsetMs -= durationMs;
      if (generation === place.generation) place.clock.suspendedMs += durationMs;
    });
    this.pause(place, durationMs);
  }

  /** Runs `run` on the member, now or when its pause ends. Does nothing if the process has exited by then. */
  deliver(
    place: SimMember,
    generation: number,
    run: (member: Member) => void,
    timer = false,
  ): void {
    if (generation !== place.generation || place.member === null) return;
    if (place.pausedUntilMs > this.world.nowMs || place.backlog.length > 0) {
      place.backlog.push({ run: () => this.#run(place, generation, run), timer });
    } else {
      this.#run(place, generation, run);
    }
  }

  /** Calls `run` on the member immediately, as the admin API would. Returns null if the member is down or paused. */
  ask<T>(place: SimMember, run: (member: Member) => T): T | null {
    if (place.member === null || place.pausedUntilMs > this.world.nowMs) return null;
    let result: T | null = null;
    this.#run(place, place.generation, (member) => {
      result = run(member);
      member.turn();
    });
    return result;
  }

  /** Returns the display name for a memberId. */
  nameOf(id: string): string {
    return this.members.find((place) => place.id === id)?.name ?? '-';
  }

  /** The serving primary, if there is one. */
  get primary(): SimMember | undefined {
    return this.members.find(({ member }) => member?.state === 'primary');
  }

  /** Runs the simulation until a primary is serving and accepts users. */
  ready(limitMs = 5000): SimMember {
    const leads = (): SimMember | undefined =>
      this.members.find(({ member }) => member?.raft.ownTermCommitted === true);
    // If a log member is elected first, it transfers leadership and the proposal may be lost. Propose again in each
    // term.
    let proposedTerm = 0;
    const done = this.world.runWhile(() => {
      if (this.members.every(({ member }) => (member?.settings ?? null) === null)) {
        const leader = leads()?.member;
        if (leader && leader.raft.term !== proposedTerm) {
          proposedTerm = leader.raft.term;
          void leader.propose(OPEN_ACCESS);
        }
      }
      return (this.primary?.member?.settings ?? null) !== null;
    }, limitMs);
    invariant(done && this.primary !== undefined, 'the shard gets a primary');
    return this.primary;
  }

  connect(place: SimMember): SimConnection {
    invariant(place.member !== null, 'clients connect to a running member');
    const { generation } = place;
    const deliver = (run: () => void): void => this.deliver(place, generation, run);
    const connection = new SimConnection(++this.#connections, deliver);
    connection.handler = this.options.porters
      ? openByPorter(this.world, place.member.host, connection, deliver)
      : place.member.host.open(connection);
    place.member.host.sessions.get(connection.id)?.select(this.options.database ?? 0);
    place.connections.add(connection);
    this.observer.connected(place, connection);
    return connection;
  }

  /** Returns the memberships used by all members that are running or can restart, except `without`. */
  memberships(without: SimMember | null = null): Membership[] {
    const found: Membership[] = [];
    for (const place of this.members) {
      const { member, disk, lost, retired } = place;
      if (lost || retired || place === without) continue;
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

  #member(place: SimMember, generation: number): Member {
    const { world } = this;
    const limits = { ...LIMITS, ...this.options.limits };
    const map = new SlotMap();
    map.apply(this.#descriptor);
    this.#maps.set(map, place);
    return new Member(
      {
        identity: this.#identity(place),
        limits,
        durability: this.options.durability ?? 'sync',
        reads: this.options.reads ?? 'lease',
        clusterMode: this.options.clusterMode ?? true,
        sessionLimits: SESSION_LIMITS,
        parameters: (logged) => new Map(Object.entries(logged)),
        engine: engineOf('redis', '7.2'),
        raft: {
          id: place.id,
          random: new Prng(world.random.uint32()),
          electionTimeoutMs: this.#electionTimeoutMs,
          heartbeatMs: this.#electionTimeoutMs / 8,
          leaseFraction: 0.8,
          standDelayMs: 100,
          maxAppendBytes: 1 << 18,
          maxInFlightBytes: 4 << 20,
          // The cache is small, so that entry memory is reused many times.
          maxCachedBytes: 1 << 10,
          reader: place.disk,
          freeBytes: () => place.disk.freeBytes,
          votePort: NO_PULSE,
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
        clock: place.clock,
        disk: place.disk,
        snapshots: place.disk.snapshots,
        peers: this.#peers(place, generation),
        events: {
          leaderChanged: (term, leader) =>
            this.#note(place, `sees leader ${this.nameOf(leader)} of ${term}`),
          stateChanged: (state, term) => {
            this.#note(place, `${state} in ${term}`);
            this.observer.stateChanged(place, state, term);
          },
          keyspaceRebuilding: (index) => this.#note(place, `rebuilding to ${index}`),
          clockJumped: (byMs) => this.#note(place, `clock jumped by ${byMs.toFixed(0)}`),
          settingsApplied: (revision) => this.#note(place, `settings ${revision}`),
          snapshotStarted: (index) => {
            place.disk.snapshots.isOwn();
            this.#note(place, `snapshot of ${index} started`);
          },
          snapshotPublished: (index, size) => this.#note(place, `snapshot of ${index}: ${size} B`),
          snapshotDiscarded: (index, why) => this.#note(place, `no snapshot of ${index}: ${why}`),
          snapshotDiffers: (index) => this.observer.differs(place, index),
          conflict: (index, _key, reason) => this.onConflict(place, index, reason),
          snapshotInstalled: (index) => this.#note(place, `snapshot of ${index} installed`),
          memberTooOld: (id) => this.#note(place, `${this.nameOf(id)} is too old`),
          webRequestRefused: (address) => this.#note(place, `web request from ${address}`),
          outdated: () => this.#note(place, 'is of an earlier generation'),
          userRefused: (message) => this.#note(place, message),
        },
        wake: () => this.#wake(place),
        lua: luaParts((_level, text) => this.#note(place, text)),
        wakeAtOnce: () => this.#wakeAtOnce(place),
        ...this.pulses?.start(place.id, place.clock),
      },
      place.disk.recover(this.#voters),
    );
  }

  #peers(place: SimMember, generation: number): Peers {
    return {
      send: (to, type, bytes) => {
        if (generation === place.generation) this.network.send(place.id, to, type, bytes);
      },
      relaysToSomebody: true,
      isUp: (id) => {
        const other = this.members.find((member) => member.id === id);
        return other !== place && (other?.member ?? null) !== null;
      },
      relay: (bytes) => {
        if (generation !== place.generation) return;
        for (const { id, kind } of this.members) {
          if (id === place.id || kind === 'log') continue;
          this.network.send(place.id, id, PEER_FRAME_MESSAGE, bytes);
        }
      },
      flush: () => {},
    };
  }

  #run(place: SimMember, generation: number, run: (member: Member) => void): void {
    const { member } = place;
    if (generation !== place.generation || member === null) return;
    try {
      run(member);
    } catch (error) {
      if (!(error instanceof SimDiskError)) {
        this.observer.note(place, `fails at entry ${member.applier.appliedIndex + 1}`);
        throw error;
      }
      this.#stop(place, error.message);
      return;
    }
    if (generation === place.generation) this.observer.looked(place, member);
  }

  /** Stops a member that detected a disk fault. It may be restarted later. */
  #stop(place: SimMember, why: string): void {
    this.observer.note(place, `stops: ${why}`);
    this.#end(place);
    // The write queue is lost with the process, but data that a failed sync left in the page cache remains.
    place.disk.crash(false);
    this.onStopped(place);
  }

  #end(place: SimMember): void {
    place.generation++;
    place.member = null;
    place.wakeScheduled = false;
    place.reactionScheduled = false;
    place.clockInDoubt = false;
    place.stoodUnseen = false;
    place.frozenUntilMs = 0;
    place.pausedUntilMs = 0;
    place.backlog.length = 0;
    this.network.detach(place.id);
    this.pulses?.stop(place.id);
    for (const connection of place.connections) connection.destroy();
    place.connections.clear();
  }

  #goOn(place: SimMember): void {
    if (place.pausedUntilMs > this.world.nowMs) return;
    const { generation, backlog } = place;
    // An event loop that was paused while reading input reads the rest before it runs its timers.
    if (this.world.random.chance(0.5)) backlog.sort((a, b) => Number(a.timer) - Number(b.timer));
    while (backlog.length > 0 && generation === place.generation) backlog.shift()?.run();
  }

  #tick(place: SimMember, generation: number, delayMs: number): void {
    const number = ++place.nextTick;
    this.world.after(delayMs, () => {
      const tick = (member: Member): void => {
        member.tick();
        place.clockInDoubt = false;
        if (member.raft.role !== 'leader') place.stoodUnseen = false;
        this.#tick(place, generation, place.pace.next(member, place.clock.monotonicMs()));
      };
      if (number === place.nextTick) this.deliver(place, generation, tick, true);
    });
  }

  #wake(place: SimMember): void {
    if (place.wakeScheduled) return;
    place.wakeScheduled = true;
    const { generation } = place;
    if (place.pace.stir()) this.#tick(place, generation, TICK_MS);
    this.world.after(0.01, () => {
      this.deliver(place, generation, (member) => {
        place.wakeScheduled = false;
        member.turn();
      });
    });
  }

  #wakeAtOnce(place: SimMember): void {
    if (place.reactionScheduled) return;
    place.reactionScheduled = true;
    const { generation } = place;
    this.world.after(0, () => {
      this.deliver(place, generation, (member) => {
        place.reactionScheduled = false;
        member.react();
      });
    });
  }

  #identity(place: SimMember): MemberIdentity {
    return {
      clusterId: 'c',
      cluster: 'sim',
      shard: this.name,
      name: place.name,
      memberId: place.id,
      kind: place.kind,
      logMembers: this.#logMembers,
      formatLevels: this.formatLevels,
      version: '0.0.0',
    };
  }

  #note(place: SimMember, event: string): void {
    place.events.push(`${this.world.nowMs.toFixed(1)} ${place.name}: ${event}`);
    this.observer.note(place, event);
  }
}
