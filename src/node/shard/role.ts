/**
 * What a member is to its clients, and how that changes: it begins to serve when Raft has made it the leader and all
 * is applied, steps down when it leads no more, and hands over when it is told to or had better not lead.
 *
 * Invariants:
 * - the keyspace records effects only while this member is the serving primary of its term;
 * - after a step-down the keyspace is what the log holds, or is being read anew (W6).
 */
import { invariant } from '#base/invariant.ts';
import type { ClientsState } from './clients/clients-state.ts';
import type { MemberState } from './member-state.ts';
import type { Checkpoints } from './snapshots/checkpoints.ts';
import { HandOver, type HandOverRequest, type HandOverResult } from './replication/switchover.ts';
import type { MemberOptions, MemberPorts, ServingState } from './options.ts';

interface RoleMember
  extends Pick<
    MemberState,
    'ahead' | 'applier' | 'batches' | 'keyspace' | 'raft' | 'slotMoves' | 'snapshots'
  > {
  readonly host: Pick<
    ClientsState,
    'othersHaveRoom' | 'readers' | 'steppedDown' | 'withheldReplies'
  >;
}

export class Role {
  state: ServingState = 'replica';
  /** The keyspace is to be, or is being, rebuilt because {@link reload} was asked to: no reply leaves. */
  reloading = false;
  /** The keyspace has changes that are in no batch and could not be undone; a rebuild ends this. */
  keyspaceIsInvalid = false;
  /** Terms in which another member was seen to lead, or this one led. */
  leaderChanges = 0;
  readonly #member: RoleMember;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  readonly #checkpoints: Checkpoints;
  readonly #handOver: HandOver;
  #primaryTerm = 0;
  #lastLeader = '';
  /** Monotonic time since which no leader is known; meaningless while `#lastLeader` is one. */
  #leaderlessSinceMs: number;
  #lastTerm = 0;

  constructor(
    member: RoleMember,
    options: MemberOptions,
    ports: MemberPorts,
    checkpoints: Checkpoints,
  ) {
    this.#member = member;
    this.#options = options;
    this.#ports = ports;
    this.#checkpoints = checkpoints;
    this.#handOver = new HandOver(member.raft, options.identity.logMembers, ports.peers);
    this.#leaderlessSinceMs = ports.clock.monotonicMs();
  }

  /** For how long no leader is known: 0 when Raft has lost it since the last {@link update}. */
  leaderlessMs(nowMs: number): number {
    return this.#lastLeader === '' ? nowMs - this.#leaderlessSinceMs : 0;
  }

  /** Commands are parked because a hand-over or a reload is under way. */
  get parking(): boolean {
    return this.#handOver.active || this.reloading;
  }

  /** Looks at what Raft has made of this member, and at what was asked of it. */
  update(): void {
    if (this.reloading) this.#reloadIfDrained();
    const { raft, applier } = this.#member;
    if (raft.leaderId !== this.#lastLeader || raft.term !== this.#lastTerm) this.#leaderChanged();
    const leads = raft.role === 'leader';
    if (this.state === 'primary' && !(leads && raft.term === this.#primaryTerm)) this.#stepDown();
    if (this.state === 'pending' && !leads) {
      // replies that a reload holds back leave no more
      if (this.reloading) this.#member.host.steppedDown();
      this.reloading = false;
      this.#setState('replica');
    }
    if (this.#options.identity.kind === 'log' || !leads || this.state === 'primary') return;
    const level = applier.appliedIndex === raft.commitIndex;
    if (raft.ownTermCommitted && level) this.#becomePrimary();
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
    this.#member.snapshots.abandon('the keyspace is reloaded');
    this.reload();
  }

  /** W6: what was executed here is not what the log holds: the keyspace is read anew. */
  rebuild(): void {
    const { snapshots, applier } = this.#member;
    snapshots.abandon('the keyspace is read anew');
    this.keyspaceIsInvalid = false;
    applier.rebuild(this.#checkpoints.restore());
    this.#ports.events.keyspaceRebuilding(applier.committedIndex);
  }

  /** See `Member.handOver`. */
  handOver(request: HandOverRequest): Promise<HandOverResult> {
    const done = this.#handOver.start(request, this.#ports.clock.monotonicMs());
    this.#ports.wake();
    return done;
  }

  /**
   * True when a hand-over went on: Raft may have something to do. At the end of a turn, not of a tick, since clients
   * wait; and after what is committed has left, since that ends the lease: who then has a reply withheld is cut off.
   */
  moveHandOver(): boolean {
    if (!this.#handOver.active) return false;
    const { ahead, host } = this.#member;
    this.#handOver.tick(this.#ports.clock.monotonicMs(), !ahead && host.withheldReplies === 0);
    return true;
  }

  /** A leader that should not lead gives the leadership away: a log member, or one whose disk is stuck or full. */
  considerHandOff(nowMs: number, diskStalled: boolean): void {
    const { raft, host } = this.#member;
    if (raft.role !== 'leader' || raft.transferring) return;
    const { identity, limits } = this.#options;
    const unfit = diskStalled || (identity.kind === 'log' && raft.ownTermCommitted);
    const noRoom = this.state === 'primary' && host.othersHaveRoom;
    if (unfit) this.#handOver.leave(nowMs);
    else this.#handOver.leaveForRoom(noRoom, limits.diskReserveBytes, nowMs);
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
    host.readers.look(this.#ports.clock.monotonicMs());
  }

  #becomePrimary(): void {
    const { raft, keyspace, batches } = this.#member;
    invariant(batches.inFlightCount === 0, 'a new primary has executed nothing uncommitted');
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

  /** The keyspace records nothing from now on. */
  #follow(): void {
    const { keyspace } = this.#member;
    keyspace.role = 'replica';
    keyspace.recording = false;
  }

  #setState(state: ServingState): void {
    if (this.state === state) return;
    this.#member.slotMoves.moves.forget();
    this.state = state;
    this.#ports.events.stateChanged(state, this.#member.raft.term);
  }
}
