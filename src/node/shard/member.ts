/**
 * Implements a shard member without any I/O. It assembles Raft, the keyspace and the client-serving side, and runs the
 * write path between them (rules W1 to W10 in docs/internals/write-path.md). The server feeds it input, ticks and disk
 * completions. It calls {@link Member.turn} after client input and {@link Member.react} after peer or disk input. All
 * output goes through the interfaces in `ports.ts`.
 *
 * One iteration: propose the open batch (the effects collected so far) if it is due → pass Raft's messages and entries
 * to peers and disk → apply committed entries → update the role → check the lease and send replies.
 *
 * Invariants:
 * - A reply is sent only when every batch that it depends on is committed (W1, W2), unless `durability: async` allows
 *   it earlier (`replication/loss-bound.ts`). A primary's reply also needs the lease, checked against clocks read after
 *   the last command ran (W5).
 * - After a step-down, nothing that the member computed from the keyspace as primary is sent (W6). role.ts handles the
 *   other consequences of a role change.
 */
import type { UserTable } from '#protocol/acl/users.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { MembershipChange, MembershipRefusal } from '#node/raft/membership.ts';
import { Raft, type Recovered } from '#node/raft/raft.ts';
import { VectorStore } from '#engine/vectors/store.ts';
import { withCaptureOrigins } from './capture/origins.ts';
import { CaptureService } from './capture/service.ts';
import type { ClientSide } from './clients/client-side.ts';
import { ServingHost } from './clients/serving.ts';
import { type RefusedUser, usersOf } from './clients/users.ts';
import { ClockGuard, clockToleranceMs } from './clock-guard.ts';
import { electionDelayOf } from './configure.ts';
import { cleanUp, compactIfUrgent } from './compaction.ts';
import { evictOver } from './eviction.ts';
import { Expiry } from './expiry.ts';
import { FollowingRequests } from './following/requests.ts';
import { ReturnWatch } from './info/presence.ts';
import type { MemberState } from './member-state.ts';
import type { MemberOptions, MemberPorts, ServingState } from './options.ts';
import { routeFrame } from './peer-frames.ts';
import { PEER_FRAME_OUTDATED } from './ports.ts';
import { BatchCloser } from './replication/batch-closer.ts';
import { Batches } from './replication/batches.ts';
import { Convergence } from './replication/convergence.ts';
import { EntryApplier, type EntryApplierEvents, durableLog } from './replication/entry-applier.ts';
import { FormatEntries } from './replication/format-level.ts';
import { FormatNegotiation } from './replication/format-negotiation.ts';
import { Generations } from './replication/generations.ts';
import { HeartbeatWatch } from './replication/heartbeat-watch.ts';
import { IDLE_ENTRY_DISK_BYTES, IdleEntries } from './replication/idle-entries.ts';
import { Lags } from './replication/lags.ts';
import { encodeSettings, KIND_SETTINGS, type Settings } from '#storage/feed/payload.ts';
import { Proposals } from './replication/proposals.ts';
import { RaftFrames } from './replication/raft-frames.ts';
import type { SwitchoverRequest, SwitchoverResult } from './replication/switchover.ts';
import { Role } from './role.ts';
import { SlotMigration } from './slots/migration.ts';
import type { Ownership } from './slots/ownership.ts';
import { Checkpoints } from './snapshots/checkpoints.ts';
import type { Snapshots } from './snapshots/snapshots.ts';
import { keyspaceOf, Tiering } from './tiering.ts';
import { ShardTime, withRewind } from './time/shard-time.ts';
import type { WriteGate } from './write-gate.ts';

/** The reason why a membership change was refused, or `Unknown` if its outcome is unknown. */
export type ChangeRefusal = MembershipRefusal | 'StaleTerm' | 'Unknown';

export class Member implements MemberState {
  readonly raft: Raft;
  readonly batches: Batches;
  readonly applier: EntryApplier;
  readonly keyspace: Keyspace;
  /** Null without data tiering. */
  readonly tiering: Tiering | null;
  readonly vectors: VectorStore;
  readonly snapshots: Snapshots;
  /** For the server's listeners and the admin API. The member itself uses only `#clients`. */
  readonly host: ServingHost;
  readonly gate: WriteGate;
  readonly followingRequests: FollowingRequests;
  readonly captures: CaptureService;
  readonly role: Role;
  readonly lags: Lags;
  readonly time: ShardTime;
  readonly slotMigration: SlotMigration;
  readonly generations: Generations;
  readonly convergence: Convergence;
  users: UserTable;
  /** The users in the settings that were skipped as invalid. */
  refusedUsers: readonly RefusedUser[] = [];
  /** The newest settings applied; null before the first. */
  settings: Settings | null = null;
  /** The member has reached its leader's commit index at least once since startup. Readiness requires this. */
  caughtUpOnce = false;
  /** The format level that log entries may use, because every member reads it. */
  formatLevel = 0;
  /** Monotonic time of the last message from the leader; 0 when there was none. */
  leaderContactMs = 0;
  /** The last tick left memory to free or to compact. */
  hasCleanupWork = false;
  /** Active expiry is on. Otherwise keys expire only when they are accessed (DEBUG SET-ACTIVE-EXPIRE). */
  activeExpire = true;
  /** The parameter `log-retention-bytes`; 0 if the change feed has no reader. */
  logRetentionBytes = 0;
  readonly #idleEntries = new IdleEntries(this);
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  readonly #clients: ClientSide;
  readonly #batchCloser: BatchCloser;
  readonly #returns: ReturnWatch;
  readonly #frames: RaftFrames;
  readonly #proposals = new Proposals();
  readonly #clockGuard: ClockGuard;
  readonly #checkpoints: Checkpoints;
  readonly #expiry: Expiry;
  readonly #formatEntries: FormatEntries;
  readonly #heartbeat: HeartbeatWatch;
  readonly #lastIndexAtStart: number;
  /** The commit index in the leader's last append. A heartbeat names only entries that this member has. */
  #leaderCommitIndex = Infinity;
  /** Monotonic time of the last tick. */
  #tickedMs = 0;

  constructor(options: MemberOptions, ports: MemberPorts, recovered: Recovered) {
    this.#options = options;
    this.#ports = ports;
    this.#returns = new ReturnWatch(options);
    const now = ports.clock.monotonicMs();
    const { identity, limits } = options;
    this.users = usersOf(0, [], options.commands.catalog).table;
    const votePort = ports.heartbeat ?? options.raft.votePort;
    const standDelayMs = electionDelayOf(options, recovered.snapshot !== null);
    // Replicas are never deferred: they serve reads, count for WAIT, and need the longest log to win an election.
    const deferrable = identity.logMembers;
    this.raft = new Raft({ ...options.raft, votePort, standDelayMs, deferrable }, recovered, now);
    this.generations = new Generations(this.raft, options, ports);
    const formatNegotiation = new FormatNegotiation(identity.formatLevels, (id) =>
      ports.events.memberTooOld(id),
    );
    this.#frames = new RaftFrames(identity.memberId, ports.peers, formatNegotiation);
    this.#heartbeat = new HeartbeatWatch(this.raft, ports.heartbeat ?? null, ports.clock);
    this.keyspace = keyspaceOf(options, ports);
    this.tiering = Tiering.of(this, options, ports);
    this.vectors = new VectorStore(ports.vectors);
    this.convergence = new Convergence(this, ports.peers, ports.events);
    this.keyspace.conflicts.listener = (conflict) => this.convergence.conflict(conflict);
    this.#expiry = new Expiry(this.keyspace, ports.clock);
    this.#lastIndexAtStart = recovered.lastIndex;
    this.batches = new Batches(limits.maxEntryBytes);
    this.#batchCloser = new BatchCloser(this, ports.clock);
    this.lags = new Lags(this.batches, ports.clock);
    const keyspace = identity.kind === 'data' ? this.keyspace : null;
    this.slotMigration = new SlotMigration(this, options, ports, this.#proposals);
    this.applier = new EntryApplier(
      recovered.membership,
      durableLog(ports.disk, this.raft),
      keyspace,
      this.batches,
      this.#applierEvents(),
    );
    const { raft, applier, ownership, convergence } = this;
    const parts = {
      raft,
      applier,
      keyspace,
      identity,
      limits,
      ports,
      ownership,
      formatNegotiation,
      convergence,
    };
    this.#checkpoints = new Checkpoints(this, parts);
    this.#formatEntries = new FormatEntries(this, formatNegotiation, this.#proposals);
    this.snapshots = this.#checkpoints.snapshots;
    if (recovered.snapshot !== null) {
      this.applier.begin(recovered.snapshot.index, this.#checkpoints.restore());
    }
    const { electionTimeoutMs, leaseFraction } = options.raft;
    this.#clockGuard = new ClockGuard(
      ports.clock,
      clockToleranceMs(limits.clockJumpMs, electionTimeoutMs, leaseFraction),
    );
    this.time = new ShardTime(this, options, ports, this.#proposals);
    this.role = new Role(this, options, ports, this.#checkpoints, this.#formatEntries);
    this.host = new ServingHost(this, options, ports);
    this.#clients = this.host;
    this.gate = this.host.gate;
    this.followingRequests = new FollowingRequests(this, this.host, () => ports.wake());
    this.captures = new CaptureService(this, options, ports);
  }

  /**
   * Runs the periodic work. Call it every few milliseconds while the member is busy; {@link TickInterval} gives the
   * interval.
   */
  tick(): void {
    this.#heartbeat.tick(this.leaderContactMs);
    const now = this.#ports.clock.monotonicMs();
    this.#guardClock();
    this.time.tick(now);
    // Disk completions that arrived while this thread was busy are processed after this tick, so only a write that was
    // already late at the previous tick counts.
    const unsyncedMs = this.#ports.disk.oldestUnsyncedMs(this.#tickedMs);
    const { diskStallMs } = this.#options.limits;
    const { tiering } = this;
    this.#batchCloser.diskIsStalled = unsyncedMs > diskStallMs;
    const stalled =
      Math.max(unsyncedMs, tiering?.oldestRequestMs(this.#tickedMs) ?? 0) > diskStallMs;
    tiering?.tick(now, stalled);
    this.#tickedMs = now;
    this.raft.setMayCampaign(!stalled && !this.generations.isOver);
    const isBehind = this.rebuilding || this.convergence.differs || tiering?.isLagging === true;
    this.raft.setStandDelay(electionDelayOf(this.#options, isBehind));
    this.raft.tick(now);
    if (!this.#ports.peers.isUp(this.raft.leaderId)) this.raft.leaderIsDisconnected();
    this.role.switchOverIfUnfit(now, stalled);
    if (this.#mayDelete(now)) {
      this.keyspace.nowMs = this.shardTimeMs();
      if (this.activeExpire) {
        this.#expiry.tick(now, this.#clients.settings.number('active-expire-effort'));
      }
      evictOver(this.keyspace, this.#clients.node.memory.dataLimitBytes, this.#ports.clock);
    }
    this.#formatEntries.tick(now);
    this.#checkpoints.tick(now);
    this.convergence.tick(now);
    this.#clients.tick(now);
    this.#idleEntries.tick(now);
    this.lags.tick(now, this.raft, this.#throttled);
    this.gate.lossBound?.check(now, this.applier.committedIndex, this.gate.isLocked);
    this.hasCleanupWork = cleanUp(this.keyspace) || tiering?.isBusy === true;
    this.turn();
  }

  /** Takes the place of a tick on a resting member: exchanges the latest times with the heartbeat thread. */
  checkHeartbeats(): void {
    this.#heartbeat.tick(this.leaderContactMs);
  }

  /** Returns the time until this member must expire the next key or field; Infinity for never. */
  expiresInMs(nowMs: number): number {
    if (!this.gate.allows('deletion', nowMs)) return Infinity;
    return this.keyspace.nextExpiryMs - this.shardTimeMs();
  }

  /** Handles a frame from an authenticated member. `bytes` is valid only during the call. */
  receive(fromMemberId: string, frameType: number, bytes: Uint8Array): void {
    const now = this.#ports.clock.monotonicMs();
    if (routeFrame(this, this.#ports, fromMemberId, frameType, bytes, now)) return;
    const message = this.#frames.read(fromMemberId, frameType, bytes);
    if (frameType === PEER_FRAME_OUTDATED) this.generations.onOutdated(fromMemberId);
    if (message === null || !this.generations.admits(message)) return;
    this.raft.step(message, now);
    if (message.from === this.raft.leaderId) {
      this.leaderContactMs = now;
      if (this.#options.identity.kind === 'data') this.time.freshness.leaderSeen(now);
      if (message.type === 'append') this.#leaderCommitIndex = message.commit;
      if (message.type === 'heartbeat' && this.#leaderCommitIndex === Infinity)
        this.raft.requestAppend();
    }
    const hasReturned =
      message.type === 'heartbeat-reply' && this.#returns.heartbeatAnswered(message.from, now);
    if (message.type === 'append-reply' || hasReturned) this.#clients.logAdvanced();
    this.#ports.wakeAtOnce();
  }

  /** The disk requests up to `seq` are durable. */
  persisted(seq: number): void {
    this.raft.persisted(seq, this.#ports.clock.monotonicMs());
    this.#clients.logAdvanced();
    this.#ports.wakeAtOnce();
  }

  /** The log has loaded entries that a follower needs, or a snapshot file has been read or written further. */
  entriesLoaded(): void {
    this.raft.entriesLoaded();
    this.#ports.wake();
  }

  /**
   * Does all the work that is possible now; see the file header. Call it once per event-loop iteration, after input.
   */
  turn(): void {
    if (compactIfUrgent(this.keyspace, this.#ports.clock)) this.#ports.wake();
    if (this.#expiry.hasWork && this.#expiry.turn(this.#mayDelete(this.#tickedMs)))
      this.#ports.wake();
    this.#clients.turnStarted();
    this.applier.turnStarted();
    this.raft.allowCatchUp();
    this.raft.endDeferralIfDue(this.#clients.turnMs);
    this.#batchCloser.closeIfDue();
    this.#advance();
    this.slotMigration.run();
    this.captures.run();
    this.#batchCloser.closeIfDue();
    this.#drainRaft();
    this.#clients.turnEnded();
    if (this.role.advanceSwitchover()) this.#drainRaft();
    if (this.snapshots.turn()) this.#ports.wake();
    if (this.tiering !== null && this.tiering.turn()) this.#ports.wake();
  }

  /**
   * Processes input from peers and the disk. It leaves the batch open until the end of the event-loop iteration, so
   * that commands that have already arrived can join it.
   */
  react(): void {
    this.#advance();
    this.slotMigration.run();
    this.captures.run();
    const notified = this.raft.sendCommitToReaders();
    this.#drainRaft();
    // Notify replicas before replies are sent, so that a client that gets its reply finds its write on a replica.
    if (notified) this.#ports.peers.flush();
    this.#clients.turnEnded();
    if (this.role.advanceSwitchover()) this.#drainRaft();
    if (this.#batchCloser.isDue || this.#clients.needsTurn) this.#ports.wake();
  }

  #advance(): void {
    this.#drainRaft();
    if (this.#applySlices()) this.#ports.wake();
    this.#heartbeat.publish(this.leaderContactMs);
    if (!this.caughtUpOnce) this.#updateCaughtUp();
    if (this.raft.role !== 'leader') this.#proposals.abandon();
    this.time.update();
    this.role.update();
    this.captures.refresh();
    this.followingRequests.poll();
  }

  /**
   * Proposes users and parameters. Resolves to the log index once it is committed and applied, or to null if this
   * member is not the leader.
   */
  propose(settings: Settings): Promise<number | null> {
    const now = this.#ports.clock.monotonicMs();
    // Settings may precede serving: a leader accepts them even before it admits any client.
    const index = this.raft.ownTermCommitted
      ? this.raft.propose(KIND_SETTINGS, encodeSettings(settings), now)
      : 0;
    if (index === 0) return Promise.resolve(null);
    const done = this.#proposals.wait(index, this.raft.term);
    this.#ports.wake();
    return done;
  }

  /**
   * Applies a single-member membership change that was planned at the given config index and term. Resolves to the
   * entry's index once it is committed, or to `Unknown` if this member loses leadership first.
   */
  async changeMembership(
    change: MembershipChange,
    plannedFromConfigIndex: number,
    plannedInTerm: number,
  ): Promise<{ readonly index: number } | { readonly refused: ChangeRefusal }> {
    const { raft } = this;
    if (raft.role === 'leader' && raft.term !== plannedInTerm) return { refused: 'StaleTerm' };
    const now = this.#ports.clock.monotonicMs();
    const outcome = raft.proposeMembership(change, plannedFromConfigIndex, now);
    if ('refused' in outcome) return outcome;
    const done = this.#proposals.wait(outcome.index, raft.term);
    this.#ports.wake();
    const index = await done;
    return index === null ? { refused: 'Unknown' } : { index };
  }

  /** Switches over to a caught-up data member. Commands are parked meanwhile. */
  switchover(request: SwitchoverRequest): Promise<SwitchoverResult> {
    return this.role.switchover(request);
  }

  /**
   * Requests a snapshot from the shard. Any snapshot that covers the returned log index contains every write
   * acknowledged so far. Returns null if this member is not the primary or its lease is invalid.
   */
  checkpoint(): number | null {
    if (this.state !== 'primary') return null;
    // With async durability, an acknowledged write may not be in the log yet.
    this.closeBatch();
    const index = this.raft.lastIndex;
    if (!this.leaseHolds()) return null;
    this.#checkpoints.request(index);
    this.#ports.wake();
    return index;
  }

  /** This shard's slots. */
  get ownership(): Ownership {
    return this.#options.ownership;
  }

  get state(): ServingState {
    return this.role.state;
  }

  /** Commands are parked because a switchover or a reload is in progress, or the primary's time is in doubt. */
  get parking(): boolean {
    return this.role.parking || (this.state === 'primary' && this.time.isInDoubt);
  }

  /**
   * For tests: rebuilds the keyspace from the log once everything executed is committed. Replies are held until then.
   * Returns the batch that the command's reply must wait for, or 0 if this member is not the serving primary.
   */
  reload(): number {
    if (this.state !== 'primary') return 0;
    this.role.reload();
    return this.batches.openNumber;
  }

  /** Whether this primary may send replies. Reads the clocks. */
  leaseHolds(): boolean {
    this.#guardClock();
    if (this.raft.leaseValid(this.#ports.clock.monotonicMs())) return true;
    // This thread may have been busy for longer than a lease, so use the heartbeat thread's acknowledgments.
    this.#heartbeat.collect();
    return this.raft.leaseValid(this.#ports.clock.monotonicMs());
  }

  /** The monotonic time of the heartbeat thread's last contact with a leader; 0 for never. */
  get heartbeatContactMs(): number {
    this.#heartbeat.collect();
    return this.#heartbeat.contactMs;
  }

  /** The keyspace is being rebuilt from the log. */
  get rebuilding(): boolean {
    return this.applier.rebuilding;
  }

  /** This shard's time in milliseconds since the Unix epoch: never behind an entry's (W8). */
  shardTimeMs(): number {
    return this.time.nowMs();
  }

  /**
   * Returns the keyspace digest with its log index, or null while effects are uncommitted or unapplied (retry later).
   */
  digest(): { index: number; digest: string } | null {
    if (this.ahead || !this.applier.caughtUp) return null;
    return { index: this.applier.appliedIndex, digest: this.keyspace.digest() };
  }

  /** The member is the primary and runs commands. */
  get serves(): boolean {
    return this.state === 'primary' && !this.parking;
  }

  /** The member has executed effects that are not committed. */
  get ahead(): boolean {
    const { batches, keyspace, role } = this;
    return batches.inFlightCount > 0 || keyspace.effects.length > 0 || role.keyspaceIsInvalid;
  }

  get permits(): Checkpoints['permits'] {
    return this.#checkpoints.permits;
  }

  get proposing(): boolean {
    return !this.#proposals.empty;
  }

  /** A checkpoint is to be proposed as soon as that is possible. */
  get checkpointIsDue(): boolean {
    return this.#checkpoints.isDue;
  }

  closeBatch(): boolean {
    if (this.keyspace.effects.length > 0) this.#batchCloser.close();
    return this.keyspace.effects.length === 0;
  }

  /** Passes all executed writes to the disk before it is closed. */
  flush(): void {
    this.closeBatch();
    this.#drainRaft();
  }

  /** Closes the open batch now, because it has grown large. */
  closeLargeBatch(): void {
    if (this.keyspace.effects.length < this.#options.limits.maxBatchBytes) return;
    this.#batchCloser.close();
    this.#drainRaft();
  }

  /** The bytes that are uncommitted or the bytes that the local disk has not synced, whichever is larger. */
  get inFlightBytes(): number {
    return Math.max(this.batches.inFlightBytes, this.raft.unsyncedBytes);
  }

  #mayDelete(nowMs: number): boolean {
    return (
      this.gate.allows('deletion', nowMs) && !this.snapshots.isBacklogged && !this.time.isAhead
    );
  }

  /** Client input is throttled because too much data waits for its commit. */
  get #throttled(): boolean {
    return this.#clients.overloaded || (this.gate.lossBound?.isNear(this.#tickedMs) ?? false);
  }

  /** Applies committed entries. Returns true if more remain than one iteration may apply. */
  #applySlices(): boolean {
    if (this.state !== 'primary' && this.gate.isLocked) {
      // A replica applies nothing during a script, which must not block an election or pile up entries.
      const backlogBytes = this.raft.cachedBytes - this.#options.raft.maxCachedBytes;
      const backlog = backlogBytes > this.#clients.limits.writeBytes;
      if (this.raft.role === 'leader' || backlog) this.#clients.endScript();
      return false;
    }
    let more = true;
    for (let slices = 4; more && slices > 0; slices--) more = this.applier.run();
    this.lags.poll();
    this.lags.stages.poll(this.raft.replicatedIndex);
    this.raft.applied(this.applier.releasedIndex);
    this.keyspace.committed(this.batches.committedNumber);
    return more || this.raft.commitIndex > this.applier.committedIndex;
  }

  #drainRaft(): void {
    // The applier reads such entries itself, one slice at a time.
    const isBacklog = this.applier.loading || this.raft.deliversFromDisk;
    if (isBacklog) this.applier.committedIndex = this.raft.skipCommitted();
    for (;;) {
      const ready = this.raft.takeReady();
      if (ready === null) break;
      for (const message of ready.messages) this.#frames.send(message);
      this.applier.committed(ready.committed);
      const { fetch } = ready;
      if (fetch !== null) {
        this.snapshots.want(fetch, fetch.from, this.#ports.clock.monotonicMs());
      }
      if (ready.persist !== null) this.#ports.disk.persist(ready.persist);
    }
    if (this.raft.holdsCatchUp) this.#ports.wake();
    if (this.raft.deferralEndMs < Infinity) this.#ports.wakeAt(this.raft.deferralEndMs);
  }

  #applierEvents(): EntryApplierEvents {
    return {
      settings: (settings) => this.#applySettings(settings),
      rewound: (index) => {
        if (this.settings !== null) this.settings = withRewind(this.settings, index);
      },
      ownership: (slots) => {
        this.ownership.apply(slots);
        // Null means that the log is being replayed, which will set the slots again.
        if (slots !== null) this.#clients.migrationWaiters.slotsLeft();
      },
      migrationState: (state) => {
        if (state === null) this.slotMigration.ledger.forget();
        else this.slotMigration.ledger.load(state);
        this.slotMigration.announceReleases();
      },
      migrationEntry: (payload) => {
        const { ranges } = this.ownership;
        const shardTimeMs = this.slotMigration.ledger.apply(payload);
        this.slotMigration.announceReleases();
        this.slotMigration.migrations.active = true;
        this.#clients.waits.release('migration');
        if (ranges !== this.ownership.ranges) this.#clients.migrationWaiters.slotsLeft();
        return shardTimeMs;
      },
      migrationPiece: (payload) => this.slotMigration.ledger.applyPiece(payload),
      formatLevel: (level) => {
        this.formatLevel = level;
      },
      applied: (index, term) => {
        this.#proposals.applied(index, term);
        this.generations.applied(index);
      },
      checkpoint: (index, term) => this.#checkpoints.applied(index, term),
      digest: (digest) => this.#checkpoints.digestApplied(digest),
      mustWait: () => this.snapshots.isBacklogged || this.#clients.delaysEntries,
      beforeEntry: () => this.#clients.beforeEntry(),
      lost: () => this.role.rebuild(),
    };
  }

  #updateCaughtUp(): void {
    const { raft } = this;
    // A new leader's commit index is outdated until it has committed an entry of its own term.
    const hasReachedLeader =
      raft.role === 'leader'
        ? raft.ownTermCommitted
        : raft.commitIndex >= this.#leaderCommitIndex &&
          raft.termAt(raft.commitIndex) === raft.term;
    // A new member has caught up once it is a voter, which requires the log up to that config entry.
    const votes = raft.membership.voters.includes(raft.id);
    const goal = Math.max(Math.min(this.#lastIndexAtStart, raft.lastIndex), raft.configIndex);
    this.caughtUpOnce =
      hasReachedLeader && votes && raft.commitIndex >= goal && this.applier.caughtUp;
  }

  #guardClock(): void {
    if (this.#clockGuard.jumped()) {
      this.raft.dropLease(this.#ports.clock.monotonicMs());
      this.#ports.events.clockJumped(this.#clockGuard.lastJumpMs);
    }
  }

  #applySettings(settings: Settings): void {
    if (this.settings !== null && settings.revision < this.settings.revision) return;
    const merged = withCaptureOrigins(settings, this.settings, this.host.following.mode);
    this.settings = withRewind(merged, this.settings?.rewindIndex ?? 0);
    const { catalog } = this.#options.commands;
    const { table, refused } = usersOf(settings.revision, settings.users, catalog);
    for (const { message } of refused) this.#ports.events.userRefused(message);
    this.users = table;
    this.refusedUsers = refused;
    this.#clients.settingsApplied(settings, this.#options.parameters(settings.parameters));
    this.logRetentionBytes = this.#clients.settings.number('log-retention-bytes');
    this.applier.emptyEntryBytes = this.logRetentionBytes > 0 ? IDLE_ENTRY_DISK_BYTES : 0;
    this.#ports.events.settingsApplied(settings.revision);
  }
}
