/**
 * Manages a member's serving state: replica, pending or primary. A data member that wins an election is pending, and
 * its clients' commands wait, until an entry of its own term is committed, all committed entries are applied, and the
 * log has the baseline format level. It then becomes the primary, and steps down when it loses leadership. A leader
 * starts a switchover on request, or if it is unfit to lead: it is a log member, or its disk is stalled or full.
 *
 * Invariants:
 * - The keyspace records effects only while this member is the serving primary of its term.
 * - After a step-down, changes that the log does not keep are undone, or the keyspace is rebuilt from the log (rule W6
 *   in docs/internals/write-path.md).
 */
import { invariant } from '#base/invariant.ts';
import type { ClientSide } from './clients/client-side.ts';
import type { MemberState } from './member-state.ts';
import type { MemberOptions, MemberPorts, ServingState } from './options.ts';
import type { FormatEntries } from './replication/format-level.ts';
import {
  Switchover,
  type SwitchoverRequest,
  type SwitchoverResult,
} from './replication/switchover.ts';
import type { Checkpoints } from './snapshots/checkpoints.ts';

interface RoleMember
  extends Pick<
    MemberState,
    'ahead' | 'applier' | 'batches' | 'gate' | 'keyspace' | 'raft' | 'slotMigration' | 'snapshots'
  > {
  readonly host: Pick<ClientSide, 'leaderChanged' | 'pendingReplies' | 'steppedDown'>;
}

export class Role {
  state: ServingState = 'replica';
  /** A {@link reload} is requested or in progress, so no reply is sent. */
  reloading = false;
  /** The keyspace has changes that are in no batch and could not be undone; a rebuild ends this. */
  keyspaceIsInvalid = false;
  /** The number of leader changes that this member has observed, including its own elections. */
  leaderChanges = 0;
  readonly #member: RoleMember;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  readonly #checkpoints: Checkpoints;
  readonly #formatEntries: FormatEntries;
  readonly #switchover: Switchover;
  #primaryTerm = 0;
  #lastLeader = '';
  /** The monotonic time since which no leader is known. Valid only while `#lastLeader` is ''. */
  #leaderlessSinceMs: number;
  #lastTerm = 0;

  constructor(
    member: RoleMember,
    options: MemberOptions,
    ports: MemberPorts,
    checkpoints: Checkpoints,
    formatEntries: FormatEntries,
  ) {
    this.#member = member;
    this.#options = options;
    this.#ports = ports;
    this.#checkpoints = checkpoints;
    this.#formatEntries = formatEntries;
    this.#switchover = new Switchover(member.raft, options.identity.logMembers, ports.peers);
    this.#leaderlessSinceMs = ports.clock.monotonicMs();
  }

  /** Returns how long no leader has been known; 0 if the leader was lost after the last {@link update}. */
  leaderlessMs(nowMs: number): number {
    return this.#lastLeader === '' ? nowMs - this.#leaderlessSinceMs : 0;
  }

  /** Commands are parked because a switchover or a reload is in progress. */
  get parking(): boolean {
    return this.#switchover.active || this.reloading;
  }

  /** Updates the serving state from Raft's role and from a requested reload. */
  update(): void {
    if (this.reloading) this.#reloadIfDrained();
    const { raft, applier } = this.#member;
    if (raft.leaderId !== this.#lastLeader || raft.term !== this.#lastTerm) this.#leaderChanged();
    const leads = raft.role === 'leader';
    if (this.state === 'primary' && !(leads && raft.term === this.#primaryTerm)) this.#stepDown();
    if (this.state === 'pending' && !leads) {
      // Replies that the reload held back must not be sent.
      if (this.reloading) this.#member.host.steppedDown();
      this.reloading = false;
      this.#setState('replica');
    }
    if (this.#options.identity.kind === 'log' || !leads || this.state === 'primary') return;
    const isCurrent = raft.ownTermCommitted && applier.appliedIndex === raft.commitIndex;
    if (isCurrent && this.#formatEntries.reachBaseline(this.#ports.clock.monotonicMs()))
      this.#becomePrimary();
    else this.#setState('pending');
  }

  /** See `Member.reload`. */
  reload(): void {
    this.reloading = true;
    this.#ports.wake();
  }

  /** See `UnitBoundaries.reloadKeyspace`. Earlier units are committed first, as for {@link reload}. */
  discardKeyspace(): void {
    this.keyspaceIsInvalid = true;
    this.#follow();
    this.#member.snapshots.abandon('the keyspace is being reloaded');
    this.reload();
  }

  /** W6: rebuilds the keyspace from the snapshot and the log, because it does not match the log. */
  rebuild(): void {
    const { snapshots, applier } = this.#member;
    snapshots.abandon('the keyspace is being rebuilt from the log');
    this.keyspaceIsInvalid = false;
    applier.rebuild(this.#checkpoints.restore());
    this.#ports.events.keyspaceRebuilding(applier.committedIndex);
  }

  /** See `Member.switchover`. */
  switchover(request: SwitchoverRequest): Promise<SwitchoverResult> {
    const done = this.#switchover.start(request, this.#ports.clock.monotonicMs());
    this.#ports.wake();
    return done;
  }

  /**
   * Advances a running switchover. Returns true if there is one, in which case Raft may have output.
   *
   * Call it at the end of each event-loop iteration, not only at ticks, because clients are waiting. Committed replies
   * must be sent first: the transfer ends the lease, and connections with pending replies are then closed.
   */
  advanceSwitchover(): boolean {
    if (!this.#switchover.active) return false;
    const { ahead, host } = this.#member;
    this.#switchover.tick(this.#ports.clock.monotonicMs(), !ahead && host.pendingReplies === 0);
    return true;
  }

  /** Transfers leadership away from a log member, or from a member whose disk is stalled or full. */
  switchOverIfUnfit(nowMs: number, diskStalled: boolean): void {
    const { raft, gate } = this.#member;
    if (raft.role !== 'leader' || raft.transferring) return;
    const { identity, limits } = this.#options;
    const unfit = diskStalled || (identity.kind === 'log' && raft.ownTermCommitted);
    const diskFull = this.state === 'primary' && gate.othersHaveSpace;
    if (unfit) this.#switchover.transferImmediately(nowMs);
    else this.#switchover.startIfDiskFull(diskFull, limits.diskReserveBytes, nowMs);
  }

  #leaderChanged(): void {
    const { raft, host } = this.#member;
    if (raft.leaderId !== '' && raft.leaderId !== this.#lastLeader) this.leaderChanges++;
    if (raft.leaderId === '' && this.#lastLeader !== '') {
      this.#leaderlessSinceMs = this.#ports.clock.monotonicMs();
    }
    this.#lastLeader = raft.leaderId;
    this.#lastTerm = raft.term;
    this.#ports.events.leaderChanged(raft.term, raft.leaderId, raft.role);
    host.leaderChanged();
  }

  #becomePrimary(): void {
    const { raft, keyspace, batches } = this.#member;
    invariant(batches.inFlightCount === 0, 'a new primary has no uncommitted batches');
    invariant(keyspace.effects.length === 0, 'a new primary has no open batch');
    this.#primaryTerm = raft.term;
    keyspace.committed(batches.committedNumber);
    keyspace.role = 'primary';
    keyspace.recording = true;
    keyspace.openBatch = batches.openNumber;
    this.reloading = false;
    this.#setState('primary');
  }

  #reloadIfDrained(): void {
    const { batches, applier, keyspace } = this.#member;
    const drained = batches.inFlightCount === 0 && keyspace.effects.length === 0;
    if (this.state !== 'primary' || !drained || batches.awaited || !applier.caughtUp) return;
    this.#follow();
    this.#setState('pending');
    this.rebuild();
    this.#ports.wake();
  }

  #stepDown(): void {
    const { keyspace, batches, snapshots, host } = this.#member;
    this.reloading = false;
    this.#follow();
    const unproposed = keyspace.effects.length > 0 || batches.awaited;
    keyspace.effects.clear();
    batches.noteNoEffects();
    this.#setState('replica');
    snapshots.abandon('this member is no longer the primary');
    host.steppedDown();
    if (this.keyspaceIsInvalid || (unproposed && !keyspace.undo(batches.openNumber - 1))) {
      this.rebuild();
    }
  }

  /** Stops the keyspace from recording effects. */
  #follow(): void {
    const { keyspace } = this.#member;
    keyspace.role = 'replica';
    keyspace.recording = false;
  }

  #setState(state: ServingState): void {
    if (this.state === state) return;
    this.#member.slotMigration.migrations.forget();
    this.state = state;
    this.#ports.events.stateChanged(state, this.#member.raft.term);
  }
}
