/**
 * Hosts a member's sessions: it creates them, gives them what `#node/session/host.ts` defines, and resumes them in each
 * event-loop iteration. It leaves the decisions to its parts: where a command runs (routing.ts), who may write
 * (../write-gate.ts), and when replies are sent (reply-release.ts).
 *
 * The member drives it through {@link ClientSide}, and it uses the member through {@link ServedMember}. Rule numbers
 * such as W6 refer to docs/internals/write-path.md.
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
import type { Settings } from '#storage/feed/payload.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { SearchService } from '#engine/search/distributed/service.ts';
import { ClientMemory } from '#node/session/connection/client-memory.ts';
import { Logins } from '#node/session/connection/logins.ts';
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
import { NodeView, type ViewedMember } from '#node/shard/info/node-view.ts';
import { RateSampler } from '#node/shard/info/rates.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberLimits, MemberOptions, MemberPorts } from '#node/shard/options.ts';
import type { ClientConnection, ClientHandler, Clients } from '#node/shard/ports.ts';
import { Readers } from '#node/shard/replication/readers.ts';
import { MemberSearchHost, type SearchMember } from '#node/shard/search-host.ts';
import { MigrationWaiters } from '#node/shard/slots/migration-waiters.ts';
import type { Ownership } from '#node/shard/slots/ownership.ts';
import { Routes } from '#node/shard/slots/routes.ts';
import { type GateMember, WriteGate } from '#node/shard/write-gate.ts';
import { BlockedSessions } from './blocked.ts';
import type { ClientSide } from './client-side.ts';
import { ClientTimeouts } from './client-timeouts.ts';
import { Deadlocks } from './deadlocks.ts';
import type { ServingView } from './serving-view.ts';
import { clientMemoryLimitsOf, updateMemoryLimits, applySettings } from './host-settings.ts';
import { Proxying } from './proxying.ts';
import { PubSubRelay } from './pubsub-relay.ts';
import { RateLimit } from './rate-limit.ts';
import { type ReleaseMember, ReplyRelease } from './reply-release.ts';
import { Routing, type RoutingMember } from './routing.ts';
import { Waits } from '#node/session/connection/waits.ts';

/** The part of the member that the host and its parts use. */
type ServedMember = GateMember &
  ReleaseMember &
  RoutingMember &
  SearchMember &
  ViewedMember &
  Pick<
    MemberState,
    | 'captures'
    | 'caughtUpOnce'
    | 'closeLargeBatch'
    | 'formatLevel'
    | 'inFlightBytes'
    | 'time'
    | 'turn'
  >;

/** A reply buffer larger than this is freed when it becomes empty. */
const KEPT_REPLY_BYTES = 1024 * 1024;
/** An iteration ends early after this many reply bytes, so that they are sent while they are still in the CPU cache. */
const MANY_REPLY_BYTES = 256 * 1024;

export class ServingHost implements ClientSide, ServingView, Clients {
  readonly keyspace: Keyspace;
  readonly following: FollowingView;
  readonly clock: Clock;
  limits: ServingView['limits'];
  readonly settings: ServerSettings;
  readonly slowCommands = new SlowCommands();
  readonly statistics: CommandStatistics;
  readonly aclLog = new AclLog();
  readonly logins: Logins;
  readonly sessions = new Map<number, Session>();
  readonly replies: ReplyWriter;
  /** The limits that follow from the member's memory and its parameters. */
  budget: MemoryBudget;
  readonly waits = new Waits(() => this.#ports.wake());
  readonly clientMemory = new ClientMemory(() => clientMemoryLimitsOf(this), this.waits);
  readonly pushes = new Pushes(this);
  readonly relays: PubSubRelay;
  readonly publisher: Publisher;
  readonly clientTracking = new ClientTracking(this);
  readonly monitors = new Monitors(this);
  readonly clusterMode: boolean;
  readonly waitsForCommit: boolean;
  readonly gate: WriteGate;
  turnMs: number;
  overloaded = false;
  readonly blocked = new BlockedSessions(this);
  readonly readers: Readers;
  readonly rateSampler = new RateSampler();
  readonly proxying: Proxying;
  /** The node as INFO and CLUSTER show it. */
  readonly node: NodePort;
  readonly runner: Runner;
  readonly scripts: ScriptCache;
  readonly migrationWaiters: MigrationWaiters;
  readonly functions: FunctionTable;
  readonly search: SearchService;
  readonly lua: LuaParts;
  readonly #member: ServedMember;
  /** `reads: log`: the primary's replies wait for an entry proposed after the command ran, regardless of clocks. */
  readonly #readsByLog: boolean;
  readonly #limits: MemberLimits;
  readonly #ports: MemberPorts;
  readonly #ownership: Ownership;
  readonly #routing: Routing;
  readonly #release: ReplyRelease;
  /** Clocks are read once per iteration. If true, `turnMs` and the keyspace's time are current. */
  #clocksRead = false;
  /** Refused HTTP requests are logged once a minute at most. */
  readonly #webRequestLog = new RateLimit(60_000);
  readonly #evictionLog = new RateLimit(1000);
  #loggedEvictions = 0;
  /** The replies of the commands that were woken in this event-loop iteration. */
  #wokenBytes = 0;
  readonly #clientTimeouts = new ClientTimeouts();
  readonly #deadlocks = new Deadlocks(({ connection }) => {
    this.statistics.queryCuts++;
    this.#ports.events.pipelineRefused(connection.remoteAddress);
  });

  constructor(member: ServedMember, options: MemberOptions, ports: MemberPorts) {
    this.#member = member;
    this.#readsByLog = options.reads === 'log';
    this.#limits = options.limits;
    this.#ports = ports;
    this.keyspace = member.keyspace;
    this.following = new FollowingView(this.keyspace.following);
    this.clock = member.time.clock;
    this.logins = new Logins({ ...ports, clock: this.clock }, this.waits);
    this.turnMs = ports.clock.monotonicMs();
    this.clusterMode = options.clusterMode;
    this.waitsForCommit = options.durability === 'sync';
    this.gate = new WriteGate(member, this, options);
    this.#release = new ReplyRelease(member, this);
    this.keyspace.notesHazards = this.waitsForCommit;
    this.settings = settingsOf(options, this.keyspace.limits);
    this.budget = memberBudget(options.limits, this.settings);
    this.limits = { ...commandLimitsOf(this.budget), ...options.sessionLimits };
    this.replies = new ReplyWriter(this.budget.replyBytes, KEPT_REPLY_BYTES);
    this.statistics = new CommandStatistics(options.commands.size);
    this.#ownership = options.ownership;
    const routes = new Routes({
      shard: options.identity.shard,
      memberId: options.identity.memberId,
      map: options.map,
      leader: () => member.raft.leaderId,
      isInformed: () => this.#member.caughtUpOnce,
    });
    this.migrationWaiters = new MigrationWaiters(this, member.slotMigration.migrations, routes);
    this.#routing = new Routing(member, this, routes);
    this.readers = new Readers(member.raft, ports.peers, this.sessions);
    this.proxying = new Proxying(member, this, ports, options.limits.leaderlessParkMs);
    this.node = new NodeView(member, this, options);
    this.relays = new PubSubRelay(this.pushes, ports.peers, this.clusterMode);
    this.publisher = new Publisher(
      this.pushes,
      (channel, payload, scope, awaited) => this.relays.relay(channel, payload, scope, awaited),
      this.limits.subscriptionBytes,
    );
    this.lua = ports.lua;
    this.runner = new Runner(this);
    this.scripts = new ScriptCache(this, this.runner);
    this.functions = new FunctionTable(this, this.runner);
    this.search = new SearchService(new MemberSearchHost(member, this, options, ports));
    publishKeyEvents(this);
  }

  get pendingReplies(): number {
    return this.#release.pending.all.length;
  }

  /** Replies that wait for a commit or a lease, in bytes. */
  get pendingBytes(): number {
    return this.#release.pending.bytes;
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

  get awaitsCopies(): boolean {
    return this.blocked.awaitsCopies;
  }

  get needsTurn(): boolean {
    return this.#routing.parkedMayGo || this.search.isBusy;
  }

  tick(nowMs: number): void {
    this.runner.ticked();
    this.runner.coldKeys?.tick(nowMs);
    this.scripts.tick();
    if (this.clientMemory.isContended) this.clientMemory.enforce(nowMs);
    this.#logEvictions(nowMs);
    updateMemoryLimits(this);
    if (!this.gate.delaysGrowth) this.waits.release('memory');
    this.pushes.tick(nowMs);
    this.proxying.tick(nowMs);
    this.gate.measureDisks(this.#ports.disk.freeBytes);
    this.#clientTimeouts.check(nowMs, this.sessions.values());
    this.#deadlocks.check(nowMs, this.sessions);
    this.logins.closeExpired(nowMs, this.sessions);
    this.rateSampler.sample(nowMs, this.statistics, this.keyspace.memoryBytes);
    this.readers.tick(nowMs);
  }

  receiveSearch(fromMemberId: string, bytes: Uint8Array): void {
    this.search.receive(fromMemberId, bytes);
  }

  receiveMessage(bytes: Uint8Array): void {
    this.relays.receive(bytes, this.publisher);
  }

  logAdvanced(): void {
    this.blocked.hasProgress = true;
  }

  leaderChanged(): void {
    this.readers.check(this.clock.monotonicMs());
  }

  endScript(): void {
    this.runner.scripts.end(ERRORS.scriptOutdated);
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
    if (this.keyspace.captures.isInUse) this.#member.captures.betweenUnits();
    this.keyspace.keepsExpired = this.gate.isReadOnly;
    this.keyspace.beginCommand();
    if (this.#readsByLog && this.#member.state === 'primary') {
      const { batches } = this.#member;
      this.keyspace.awaitedBatch = batches.openNumber;
      batches.awaited = true;
    }
  }

  endUnit(awaitedBatch: number): void {
    const { captures, effects } = this.keyspace;
    if (captures.isInUse) this.#member.captures.betweenUnits();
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
    this.#release.awaitTurn(session);
  }

  awaitWake(session: Session, command: BlockedCommand): void {
    this.blocked.add(session, command);
  }

  awaitNoWake(session: Session): void {
    this.blocked.delete(session);
  }

  get servesWaiting(): boolean {
    if (this.clientMemory.isOver || this.overloaded || this.isBatchFull) return false;
    return this.#member.state === 'replica' || this.gate.allows('blockedCommands');
  }

  /** Woken commands wait, for example for client memory. */
  get defersWoken(): boolean {
    const { keyspace } = this;
    return (
      keyspace.awaitedHaveChanged && !this.servesWaiting && keyspace.firstChanged() !== undefined
    );
  }

  get delaysEntries(): boolean {
    return this.#hasWokenOnReplica && this.defersWoken;
  }

  beforeEntry(): void {
    if (this.#hasWokenOnReplica) this.runner.waker.serveAll();
  }

  get #hasWokenOnReplica(): boolean {
    if (!this.keyspace.awaitedHaveChanged) return false;
    const { applier, rebuilding, state } = this.#member;
    return state === 'replica' && !rebuilding && !applier.isMidEntry;
  }

  get isBatchFull(): boolean {
    return this.keyspace.effects.length >= this.#limits.maxBatchBytes;
  }

  countWokenReply(bytes: number): void {
    this.clientMemory.measureIfGrown();
    this.#wokenBytes += bytes;
    if (this.pendingBytes + this.#wokenBytes > this.#limits.maxPendingBytes) this.overloaded = true;
  }

  replicaRead(): void {
    this.readers.seen();
  }

  resumeLater(session: Session): void {
    this.waits.add(session, 'turn');
  }

  webRequestRefused(address: string): void {
    if (this.#webRequestLog.allows(this.turnMs)) this.#ports.events.webRequestRefused(address);
  }

  ended(session: Session): void {
    this.sessions.delete(session.id);
    this.proxying.forget(session);
    this.#release.pending.delete(session);
  }

  turnStarted(): void {
    this.#readClocks();
    this.runner.resumeScript();
    if (this.#routing.parkedMayGo) {
      this.waits.resume('shard');
      this.#ports.wake();
    }
    this.clientMemory.resumeWaiting();
    this.logins.turnStarted();
    if (!this.gate.isLocked) this.search.run();
    if (!this.search.isBacklogged) this.waits.release('indexing');
    this.waits.resume('turn');
  }

  turnEnded(): void {
    this.#pollBlocked();
    this.#release.turnEnded();
    this.#wokenBytes = 0;
    this.proxying.turnEnded();
    this.replies.clear();
    if (this.#clocksRead && this.statistics.countTurn()) {
      this.statistics.observeTurn(this.clock.monotonicMs() - this.turnMs);
    }
    this.#clocksRead = false;
    this.#updateOverload();
    if (this.clientMemory.mayResume) this.#ports.wake();
  }

  steppedDown(): void {
    this.runner.abandonScript();
    // These subscribers would miss the messages that are discarded.
    for (const session of this.sessions.values())
      if (session.pushes?.empty === false && !session.subscribed.empty) session.abort();
    this.pushes.discard();
    this.relays.discard();
    this.gate.pause.end();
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
    this.#release.invalidateCaches();
    this.blocked.unblock();
  }

  /** Applies changed parameters to the client-serving side. */
  settingsChanged(): void {
    applySettings(this, this.#clientTimeouts, this.#limits);
    for (const session of this.sessions.values()) session.limitsChanged();
  }

  settingsApplied({ tokenTrust }: Settings, parameters: ReadonlyMap<string, string>): void {
    this.#ports.tokens?.trust(tokenTrust);
    for (const session of this.sessions.values()) session.usersChanged();
    this.settings.applyParameters(parameters);
    this.settingsChanged();
  }

  /** This member can serve replica reads: its data is recent and has no uncommitted changes. */
  get freshReplica(): boolean {
    const { batches, caughtUpOnce, raft, rebuilding, time } = this.#member;
    if (batches.inFlightCount > 0 || !caughtUpOnce || raft.leaderId === '' || rebuilding)
      return false;
    return !time.isInDoubt && time.freshness.isFresh(this.clock.monotonicMs());
  }

  /** No leader is known, and that has been so for less than `leaderlessParkMs`. */
  get electing(): boolean {
    if (this.#member.raft.leaderId !== '') return false;
    const leaderlessMs = this.#member.role.leaderlessMs(this.clock.monotonicMs());
    return leaderlessMs < this.#limits.leaderlessParkMs;
  }

  #logEvictions(nowMs: number): void {
    const count = this.clientMemory.evictedCount - this.#loggedEvictions;
    if (count === 0 || !this.#evictionLog.allows(nowMs)) return;
    this.#loggedEvictions += count;
    this.#ports.events.clientsEvicted(count);
  }

  #pollBlocked(): void {
    if (this.blocked.count === 0 || this.gate.isLocked) return;
    if (!this.#member.applier.isMidEntry) this.runner.waker.serve();
    this.blocked.poll(this.turnMs);
    // A chain of moves that waits for a commit may still reach any blocked command.
    if (!this.overloaded || !this.keyspace.awaitedHaveChanged) this.blocked.expire(this.turnMs);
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
      // Blocked commands go first, because a later command could take their element.
      this.#pollBlocked();
      for (const session of this.sessions.values()) session.resume();
      this.#ports.wake();
    }
  }
}
