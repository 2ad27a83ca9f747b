/**
 * Implements the client-serving side of a member. It creates sessions, has their commands routed (routing.ts), applies
 * the member's limits, and decides when replies are released, which means sent to the client.
 *
 * During an event-loop iteration (a turn), sessions write replies into one shared buffer, `replies`, and are listed in
 * `#turn`. At the end of the iteration, a primary checks its lease, and each listed session sends the replies that
 * depend only on committed batches. Sessions with remaining replies join the pending sessions, which send them after
 * later commits or when the lease is renewed. A reply therefore needs no timer and no closure, and is copied out of the
 * shared buffer only if it waits.
 *
 * Rule numbers such as W7 refer to docs/internals/write-path.md.
 */
import type { Clock } from '#base/clock.ts';
import { AclLog } from '#protocol/acl/log.ts';
import type { UserTable } from '#protocol/acl/users.ts';
import type { BlockedCommand } from '#engine/commands/blocked-command.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { NodePort } from '#engine/commands/node-port.ts';
import type { ServerSettings } from '#engine/commands/server/settings.ts';
import { SlowCommands } from '#engine/commands/server/slow-commands.ts';
import type { MemoryBudget } from '#protocol/config/budget.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { Migrations } from '#node/migration/migrations.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { SearchService } from '#engine/search/distributed/service.ts';
import { ClientMemory } from '#node/session/connection/client-memory.ts';
import { Logins } from '#node/session/connection/logins.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { LuaParts, Refusal } from '#node/session/host.ts';
import { ClientTracking } from '#node/session/push/client-tracking.ts';
import { publishKeyEvents } from '#node/session/push/keyspace-notifications.ts';
import { Monitors } from '#node/session/push/monitors.ts';
import { Publisher } from '#node/session/push/publisher.ts';
import { Pushes } from '#node/session/push/pushes.ts';
import { Runner } from '#node/session/runner.ts';
import { FunctionTable } from '#node/session/scripting/function-table.ts';
import { ScriptCache } from '#node/session/scripting/script-cache.ts';
import { Session } from '#node/session/session.ts';
import { CommandStatistics } from '#node/session/statistics.ts';
import { commandLimitsOf, memberBudget, settingsOf } from '#node/shard/configure.ts';
import { FollowingView } from '#node/shard/following/view.ts';
import { NodeView } from '#node/shard/info/node-view.ts';
import { RateSampler } from '#node/shard/info/rates.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberLimits, MemberOptions, MemberPorts } from '#node/shard/options.ts';
import type { ClientConnection, ClientHandler, Clients } from '#node/shard/ports.ts';
import { LossBound } from '#node/shard/replication/loss-bound.ts';
import { Readers } from '#node/shard/replication/readers.ts';
import { MemberSearchHost } from '#node/shard/search-host.ts';
import { MigrationWaiters } from '#node/shard/slots/migration-waiters.ts';
import type { Ownership } from '#node/shard/slots/ownership.ts';
import { Routes } from '#node/shard/slots/routes.ts';
import { BlockedSessions } from './blocked.ts';
import { ClientTimeouts } from './client-timeouts.ts';
import type { ServingView } from './serving-view.ts';
import { clientMemoryLimitsOf, updateMemoryLimits, applySettings } from './host-settings.ts';
import { Pause } from './pause.ts';
import { PendingSessions } from './pending-sessions.ts';
import { Proxying } from './proxying.ts';
import { PubSubRelay } from './pubsub-relay.ts';
import { RateLimit } from './rate-limit.ts';
import { Routing } from './routing.ts';

/** A reply buffer larger than this is freed when it becomes empty. */
const KEPT_REPLY_BYTES = 1024 * 1024;
/** An iteration ends early after this many reply bytes, so that they are sent while they are still in the CPU cache. */
const MANY_REPLY_BYTES = 256 * 1024;

export class ServingHost implements ServingView, Clients {
  readonly keyspace: Keyspace;
  readonly following: FollowingView;
  readonly clock: Clock;
  limits: ServingView['limits'];
  readonly settings: ServerSettings;
  readonly slowCommands = new SlowCommands();
  /** `maxmemory` in bytes; 0 for none. */
  maxmemoryBytes: number;
  readonly statistics: CommandStatistics;
  readonly aclLog = new AclLog();
  readonly logins: Logins;
  readonly sessions = new Map<number, Session>();
  readonly replies: ReplyWriter;
  /** The limits that follow from the member's memory and its parameters. */
  budget: MemoryBudget;
  readonly clientMemory = new ClientMemory(() => clientMemoryLimitsOf(this));
  readonly pushes = new Pushes(this);
  readonly relays: PubSubRelay;
  readonly publisher: Publisher;
  readonly clientTracking = new ClientTracking(this);
  readonly monitors = new Monitors(this);
  readonly clusterMode: boolean;
  readonly waitsForCommit: boolean;
  /** Null when replies wait for commits anyway. */
  readonly lossBound: LossBound | null;
  turnMs: number;
  overloaded = false;
  /** Writes are refused because disk space is low, as of the last tick. */
  diskFull = false;
  /** Only this primary's disk is full; a majority still has free space. */
  othersHaveSpace = false;
  readonly blocked = new BlockedSessions(this);
  readonly readers: Readers;
  readonly rateSampler = new RateSampler();
  readonly proxying: Proxying;
  readonly pause = new Pause();
  /** The node as INFO and CLUSTER show it. */
  readonly node: NodePort;
  readonly runner: Runner;
  readonly scripts: ScriptCache;
  readonly migrationWaiters: MigrationWaiters;
  readonly functions: FunctionTable;
  readonly search: SearchService;
  readonly lua: LuaParts;
  readonly #member: MemberState;
  /** `reads: log`: the primary's replies wait for an entry proposed after the command ran, regardless of clocks. */
  readonly #readsByLog: boolean;
  readonly #limits: MemberLimits;
  readonly #ports: MemberPorts;
  readonly #ownership: Ownership;
  readonly #routing: Routing;
  /** Clocks are read once per iteration. If true, `turnMs` and the keyspace's time are current. */
  #clocksRead = false;
  /** The first #turnCount elements are the sessions to release when this iteration ends. The array is reused. */
  readonly #turn: (Session | null)[] = [];
  #turnCount = 0;
  /** Sessions whose replies wait for a commit or, with `#heldBack`, for a lease. */
  readonly #pending = new PendingSessions();
  /** The newest batch up to which the pending sessions were released. */
  #releasedUpTo = 0;
  #heldBack = false;
  /** At the end of the last iteration, this member was able to report all key changes to tracking clients. */
  #knewChanges = false;
  /** Refused HTTP requests are logged once a minute at most. */
  readonly #webRequestLog = new RateLimit(60_000);
  /** With async durability: replies to uncommitted writes may be sent, as of the last release. */
  #acknowledgesAll = true;
  readonly #migrations: Migrations;
  readonly #clientTimeouts = new ClientTimeouts();
  /** Sessions that stopped at their own limit and resume in the next iteration. */
  #later = new Set<Session>();

  constructor(member: MemberState, options: MemberOptions, ports: MemberPorts) {
    this.#member = member;
    this.#readsByLog = options.reads === 'log';
    this.#limits = options.limits;
    this.#ports = ports;
    this.keyspace = member.keyspace;
    this.following = new FollowingView(this.keyspace.following);
    this.clock = ports.clock;
    this.logins = new Logins(ports);
    this.turnMs = ports.clock.monotonicMs();
    this.clusterMode = options.clusterMode;
    this.waitsForCommit = options.durability === 'sync';
    const { asyncLossBoundMs } = options.limits;
    this.lossBound = this.waitsForCommit ? null : new LossBound(member.batches, asyncLossBoundMs);
    this.keyspace.notesHazards = this.waitsForCommit;
    this.maxmemoryBytes = options.limits.maxmemoryBytes;
    this.settings = settingsOf(options, this.keyspace.limits);
    this.budget = memberBudget(options.limits, this.settings);
    this.limits = { ...commandLimitsOf(this.budget), ...options.sessionLimits };
    this.replies = new ReplyWriter(this.budget.replyBytes, KEPT_REPLY_BYTES);
    this.statistics = new CommandStatistics(options.commands.size);
    this.#ownership = options.ownership;
    this.#migrations = member.slotMigration.migrations;
    const routes = new Routes({
      shard: options.identity.shard,
      memberId: options.identity.memberId,
      map: options.map,
      leader: () => member.raft.leaderId,
      isInformed: () => this.#member.caughtUpOnce,
    });
    this.migrationWaiters = new MigrationWaiters(this, this.#migrations, routes);
    this.#routing = new Routing(member, this, routes);
    this.readers = new Readers(member.raft, ports.peers, this.sessions);
    this.proxying = new Proxying(member, this, ports, options.limits.leaderlessParkMs);
    this.node = new NodeView(member, this, options);
    this.relays = new PubSubRelay(this.pushes, ports.peers);
    this.publisher = new Publisher(
      this.pushes,
      (channel, payload, ofShard) => this.relays.relay(channel, payload, ofShard),
      this.limits.subscriptionBytes,
    );
    this.lua = ports.lua;
    this.runner = new Runner(this);
    this.scripts = new ScriptCache(this, this.runner);
    this.functions = new FunctionTable(this, this.runner);
    this.search = new SearchService(new MemberSearchHost(member, this, options, ports));
    publishKeyEvents(this);
  }

  /** The number of connections with pending replies. */
  get pendingReplies(): number {
    return this.#pending.all.length;
  }

  /** Replies that wait for a commit or a lease, in bytes. */
  get pendingBytes(): number {
    return this.#pending.bytes;
  }

  get users(): UserTable {
    return this.#member.users;
  }

  get loaded(): boolean {
    return this.#member.settings !== null && this.#member.caughtUpOnce;
  }

  get formatLevel(): number {
    return this.#member.formatLevel;
  }

  get pauseMode(): 'write' | 'all' | null {
    return this.pause.modeAt(this.turnMs);
  }

  get mayWriteNow(): boolean {
    return this.mayRecord && !this.following.mode.isFollowing;
  }

  /** A unit that records effects may run now. */
  get mayRecord(): boolean {
    return (
      this.keyspace.recording &&
      !this.runner.scripts.paused &&
      !this.lossBound?.stuck &&
      !this.#routing.mustPark
    );
  }

  get outOfMemory(): boolean {
    if (this.diskFull) return true;
    const takenBytes = this.clientMemory.borrowedBytes + this.keyspace.strandedBytes;
    const limitBytes = (this.maxmemoryBytes || Infinity) - takenBytes;
    if (this.keyspace.isWithin(limitBytes)) return false;
    // A slot migration suspends eviction only briefly.
    if (this.#migrations.keepsKeys && !this.keyspace.eviction.isOff) return false;
    return !this.#member.deletesByItself(this.turnMs) || !this.keyspace.evictFor(limitBytes);
  }

  /** Runs the periodic checks and takes metric samples. Call it once per tick. */
  measure(nowMs: number): void {
    this.runner.ticked();
    this.scripts.tick();
    updateMemoryLimits(this);
    this.pushes.tick(nowMs);
    this.proxying.tick(nowMs);
    this.#measureDisks();
    this.#clientTimeouts.check(nowMs, this.sessions.values());
    this.logins.closeExpired(nowMs, this.sessions);
    this.rateSampler.sample(nowMs, this.statistics, this.keyspace.memoryBytes);
  }

  /** W7: checks the free space on this member's disk and on the disks of a majority of the voters. */
  #measureDisks(): void {
    const { diskReserveBytes } = this.#limits;
    const short = this.#ports.disk.freeBytes < diskReserveBytes;
    const othersShort = this.#member.raft.majorityFreeBytes() < diskReserveBytes;
    this.diskFull = short || othersShort;
    this.othersHaveSpace = short && !othersShort;
  }

  get newestBatch(): number {
    return this.#member.batches.newestNumber(this.keyspace.effects.length);
  }

  open(connection: ClientConnection): ClientHandler {
    return this.serve(new Session(connection, this));
  }

  serve(session: Session): ClientHandler {
    this.sessions.set(session.id, session);
    return {
      data: (bytes, start, end) => {
        if (!this.#clocksRead) this.#readClocks();
        session.feed(bytes, start, end);
        if (this.replies.length > MANY_REPLY_BYTES) this.#member.turn();
        else this.#ports.wake();
      },
      drained: () => {
        if (!this.#clocksRead) this.#readClocks();
        session.drained();
        this.#ports.wake();
      },
      ended: () => {
        session.endInput();
        this.awaitTurn(session);
        this.#ports.wake();
      },
      closed: () => {
        session.closed();
        if (this.clientMemory.mayResume) this.#ports.wake();
      },
    };
  }

  route(slot: number, write: boolean, session: Session, entry: CommandEntry): Refusal | null {
    return this.#routing.route(slot, write, session, entry);
  }

  routeToPrimary(session: Session, entry: CommandEntry): Refusal | null {
    return this.#routing.routeToPrimary(session, entry);
  }

  owns(slot: number): boolean {
    return this.#ownership.owns(slot);
  }

  holdsWrites(slot: number): boolean {
    return this.#migrations.active && this.#migrations.parks(slot, true);
  }

  refusalOfWrite(session: Session): string | null {
    if (this.#member.state !== 'primary') return ERRORS.readOnlyReplica;
    if (this.following.mode.isFollowing) return ERRORS.following;
    if (this.lossBound === null) return null;
    if (this.lossBound.stuck) return ERRORS.lossBound;
    session.acknowledges = true;
    return null;
  }

  scriptPaused(): void {
    this.#ports.wake();
  }

  reloadKeyspace(): void {
    this.#member.role.discardKeyspace();
  }

  refreshTime(): void {
    this.keyspace.nowMs = this.#member.shardTimeMs();
  }

  beginUnit(): void {
    // During a pause or on a following shard, a client only reads, so its unit can leave expired keys in place.
    this.keyspace.keepsExpired = this.pause.isOn(this.turnMs) || this.following.mode.isFollowing;
    this.keyspace.beginCommand();
    if (this.#readsByLog && this.#member.state === 'primary') {
      const { batches } = this.#member;
      this.keyspace.awaitedBatch = batches.openNumber;
      batches.awaited = true;
    }
  }

  endUnit(awaitedBatch: number): void {
    const { effects } = this.keyspace;
    this.keyspace.keepsExpired = false;
    // The keys that a killed script wrote remain hazards until its batch is committed, even if that batch is now empty.
    if (awaitedBatch === this.#member.batches.openNumber) this.#member.batches.awaited = true;
    if (effects.length === 0) return;
    if (!this.waitsForCommit) this.#member.batches.noteEffects(this.turnMs);
    this.#member.closeLargeBatch();
    // A large batch was just closed, so this iteration may have taken a long time.
    if (effects.length === 0 && !this.waitsForCommit) this.turnMs = this.clock.monotonicMs();
    const { inFlightBytes } = this.#member;
    if (inFlightBytes > this.#limits.maxInFlightBytes) this.overloaded = true;
  }

  awaitTurn(session: Session): void {
    if (session.awaited) return;
    session.awaited = true;
    this.#turn[this.#turnCount++] = session;
  }

  awaitWake(session: Session, command: BlockedCommand): void {
    this.blocked.add(session, command);
  }

  awaitUnpause(session: Session): void {
    this.blocked.held.add(session);
  }

  awaitNoWake(session: Session): void {
    this.blocked.delete(session);
  }

  get servesWaiting(): boolean {
    const { state, parking } = this.#member;
    if (this.clientMemory.isOver) return false;
    if (state !== 'primary') return state === 'replica';
    return !parking && !this.pause.isOn(this.turnMs);
  }

  replicaRead(): void {
    this.readers.seen();
  }

  resumeLater(session: Session): void {
    this.#later.add(session);
    this.#ports.wake();
  }

  webRequestRefused(address: string): void {
    if (this.#webRequestLog.allows(this.turnMs)) this.#ports.events.webRequestRefused(address);
  }

  ended(session: Session): void {
    this.#later.delete(session);
    this.sessions.delete(session.id);
    this.#routing.forget(session);
    this.blocked.held.delete(session);
    this.migrationWaiters.forget(session);
    this.proxying.forget(session);
    this.#pending.delete(session);
  }

  /** Starts an event-loop iteration: resumes the sessions that may continue. */
  turnStarted(): void {
    this.#readClocks();
    this.runner.resumeScript();
    if (this.parkedMayGo) {
      this.#routing.resumeParked();
      this.#ports.wake();
    }
    this.clientMemory.resumeWaiting();
    this.logins.turnStarted();
    if (!this.runner.scripts.paused) this.search.run();
    if (this.#later.size === 0) return;
    const later = this.#later;
    this.#later = new Set();
    for (const session of later) session.resume();
  }

  /** Parked commands can be run or redirected in the next iteration. */
  get parkedMayGo(): boolean {
    return this.#routing.parkedMayGo;
  }

  /** Ends an event-loop iteration: sends the replies and pushes that may be sent. */
  turnEnded(): void {
    if (this.blocked.count > 0 && !this.runner.scripts.paused) this.#pollBlocked();
    if (this.#turnCount > 0 || this.pendingReplies > 0) this.#release();
    if (this.clientTracking.size > 0) this.#updateClientTracking();
    if (this.pushes.waiting || this.relays.waiting) this.#releasePushes();
    this.proxying.turnEnded();
    this.replies.clear();
    if (this.#clocksRead && this.statistics.countTurn()) {
      this.statistics.observeTurn(this.clock.monotonicMs() - this.turnMs);
    }
    this.#clocksRead = false;
    this.#updateOverload();
    if (this.clientMemory.isOver) this.clientMemory.enforce(this.clock.monotonicMs());
    if (this.clientMemory.mayResume) this.#ports.wake();
  }

  /** Handles a step-down (W6): the outcome of uncommitted work is unknown, so none of its output is sent. */
  steppedDown(): void {
    this.runner.abandonScript();
    this.pushes.discard();
    this.relays.discard();
    this.pause.end();
    this.keyspace.keepsExpired = false;
    const { committedNumber } = this.#member.batches;
    for (const session of this.sessions.values()) {
      // With async durability an acknowledged write may be lost. WAIT must not count the entry that replaces it.
      const isOpen = session.dependsOnRole || session.lastWrite > committedNumber;
      // In standalone mode, the events that a client listens to or is blocked on occur only on the primary. A closed
      // client reconnects as after a server restart, whereas most treat UNBLOCKED as fatal (Celery workers exit).
      const waits = session.listens || session.blocked;
      if (isOpen || (waits && !this.clusterMode)) session.abort();
    }
    this.proxying.closeInbound();
    this.clientTracking.invalidateAll(committedNumber);
    this.#knewChanges = false;
    this.blocked.unblock();
  }

  /** Applies changed parameters to the client-serving side. */
  settingsChanged(): void {
    applySettings(this, this.#clientTimeouts, this.#limits);
    for (const session of this.sessions.values()) session.limitsChanged();
  }

  usersChanged(): void {
    this.#ports.tokens?.trust(this.#member.settings?.tokenTrust);
    for (const session of this.sessions.values()) session.usersChanged();
  }

  /** This member can serve replica reads: it has recent contact with its leader and no uncommitted changes. */
  get freshReplica(): boolean {
    const { batches, caughtUpOnce, raft, rebuilding, leaderContactMs } = this.#member;
    if (batches.inFlightCount > 0 || !caughtUpOnce || raft.leaderId === '' || rebuilding)
      return false;
    return this.clock.monotonicMs() - leaderContactMs <= this.#limits.replicaMaxStalenessMs;
  }

  /** No leader is known, and that has been so for less than `leaderlessParkMs`. */
  get electing(): boolean {
    if (this.#member.raft.leaderId !== '') return false;
    const leaderlessMs = this.#member.role.leaderlessMs(this.clock.monotonicMs());
    return leaderlessMs < this.#limits.leaderlessParkMs;
  }

  #pollBlocked(): void {
    this.blocked.poll(this.turnMs);
    if (this.servesWaiting) this.runner.waker.serve();
  }

  /** A primary replies only within its lease. A replica can always reply, because its data is committed. */
  #mayRelease(): boolean {
    if (this.#member.role.reloading) return false;
    return this.#member.state === 'primary' ? this.#member.leaseHolds() : true;
  }

  #release(): void {
    const upTo = this.#member.batches.committedNumber;
    const hasProgress = this.#heldBack || upTo !== this.#releasedUpTo;
    if (this.#turnCount === 0 && !hasProgress) return;
    const may = this.#mayRelease();
    this.#acknowledgesAll = !(this.lossBound?.isReached(this.clock.monotonicMs()) ?? false);
    const turn = this.#turn;
    const count = this.#turnCount;
    this.#turnCount = 0;
    for (let at = 0; at < count; at++) {
      const session = turn[at];
      turn[at] = null;
      if (session !== null) this.#releaseOne(session, may ? upTo : LEAVES_AT_ONCE);
    }
    this.#heldBack = !may;
    if (!may || !hasProgress) return;
    this.#releasedUpTo = upTo;
    this.#releasePending(upTo);
  }

  /**
   * Sends BCAST invalidations, and invalidates all client-side caches when the primary loses its lease or the replica
   * becomes stale.
   */
  #updateClientTracking(): void {
    this.clientTracking.broadcast();
    const { state } = this.#member;
    if (state === 'pending') return;
    const knows = state === 'primary' ? this.#member.leaseHolds() : this.freshReplica;
    if (!knows && this.#knewChanges)
      this.clientTracking.invalidateAll(this.#member.batches.committedNumber);
    this.#knewChanges = knows;
  }

  /** Must run after the replies of the same commit have been released. */
  #releasePushes(): void {
    const upTo = this.#mayRelease() ? this.#member.batches.committedNumber : LEAVES_AT_ONCE;
    this.pushes.release(upTo);
    this.relays.release(upTo);
  }

  #releaseOne(session: Session, upTo: number): void {
    session.awaited = false;
    this.#releaseUpTo(session, upTo);
    if (!session.ended) this.#pending.update(session);
  }

  #releaseUpTo(session: Session, upTo: number): void {
    if (!this.#acknowledgesAll && session.acknowledges && session.lastWrite > upTo) {
      session.release(LEAVES_AT_ONCE);
      return;
    }
    session.release(upTo);
    if (upTo !== LEAVES_AT_ONCE) session.acknowledges = false;
  }

  #releasePending(upTo: number): void {
    const pending = this.#pending.all;
    for (let at = pending.length - 1; at >= 0; at--) {
      const session = pending[at];
      this.#releaseUpTo(session, upTo);
      if (!session.ended) this.#pending.update(session);
    }
  }

  #readClocks(): void {
    this.#clocksRead = true;
    this.turnMs = this.clock.monotonicMs();
    this.refreshTime();
  }

  #updateOverload(): void {
    const { maxInFlightBytes, maxPendingBytes } = this.#limits;
    const { inFlightBytes } = this.#member;
    if (inFlightBytes > maxInFlightBytes || this.pendingBytes > maxPendingBytes) {
      this.overloaded = true;
    } else if (
      this.overloaded &&
      inFlightBytes <= maxInFlightBytes / 2 &&
      this.pendingBytes <= maxPendingBytes / 2
    ) {
      this.overloaded = false;
      this.#readClocks();
      for (const session of this.sessions.values()) session.resume();
      this.#ports.wake();
    }
  }
}
