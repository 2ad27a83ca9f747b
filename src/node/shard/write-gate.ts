/**
 * Decides who may change the keyspace now. Other code asks the gate instead of combining the conditions itself.
 *
 * A command asks {@link WriteGate.admitWrite}, because it needs an error for its client. Every other writer has a row
 * in {@link WAITS_FOR}, asks {@link WriteGate.allows}, and retries later. The gate does not check the lease, which
 * delays replies but no writes (rule W5 in docs/internals/write-path.md).
 */
import { unreachable } from '#base/invariant.ts';
import type { Migrations } from '#node/migration/migrations.ts';
import type { Denial, Refusal, ShardState, WriteRules, Writing } from '#node/session/host.ts';
import type { Runner } from '#node/session/runner.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Pause } from './clients/pause.ts';
import { FOLLOWING, LOSS_BOUND, READ_ONLY } from './clients/refusals.ts';
import type { FollowingView } from './following/view.ts';
import type { MemberOptions, ServingState } from './options.ts';
import type { Batches } from './replication/batches.ts';
import { LossBound } from './replication/loss-bound.ts';
import { PARK } from './slots/routes.ts';
import type { Snapshots } from './snapshots/snapshots.ts';

/** Writes wait at most this long for a snapshot to free disk space. */
const MAX_DISK_WAIT_MS = 60_000;
/** A member keeps the log that a snapshot replaces for 10 s after another member has read the older snapshot. */
const LOG_RELEASE_MS = 15_000;

export interface GateMember {
  readonly state: ServingState;
  /** The member is the primary, and no switchover or reload is in progress. */
  readonly serves: boolean;
  readonly keyspace: Keyspace;
  readonly batches: Batches;
  readonly tiering: { readonly delaysWrites: boolean } | null;
  readonly snapshots: Pick<
    Snapshots,
    'isBacklogged' | 'lastMadeMs' | 'lastTookMs' | 'madeCount' | 'making'
  >;
  readonly checkpointIsDue: boolean;
  readonly raft: { majorityFreeBytes(): number };
  readonly slotMigration: { readonly migrations: Migrations };
}

interface GateHost
  extends Pick<ShardState, 'clientMemory' | 'clock' | 'node' | 'overloaded' | 'search' | 'turnMs'> {
  readonly following: FollowingView;
  readonly defersWoken: boolean;
  readonly runner: Pick<Runner, 'holdsCommands' | 'scripts'>;
}

/** A condition under which some writers must wait, even on a serving primary. */
type Blocker =
  /** See {@link WriteGate.isLocked}. */
  | 'locked'
  /** Commands have held the thread for so long that further ones wait. */
  | 'busy'
  | 'clientPause'
  | 'following'
  /** With async durability, the oldest uncommitted write has reached half the loss bound. */
  | 'lossNear'
  /** With async durability, nothing has been committed for the whole loss bound. */
  | 'lossReached'
  | 'diskFull'
  /** Uncommitted writes or pending replies are at their limit (W9). */
  | 'overloaded'
  /** Search indexes, compaction, a snapshot or the tier are behind the writes. */
  | 'backlog'
  /** Woken commands cannot run yet. */
  | 'woken'
  /** A slot migration needs all keys to stay. */
  | 'keysKept'
  /** A slot migration holds the writes that affect all slots. */
  | 'slotsHeld';

/** The blockers to a write that runs as an execution unit, like a client's command. */
const UNIT = ['locked', 'busy', 'lossNear', 'lossReached'] as const;

/** The blockers of each writer. All writers also need a primary without a switchover or reload in progress. */
const WAITS_FOR = {
  /** The retry of parked commands, which are then routed again. */
  parkedCommands: ['busy', 'lossNear'],
  blockedCommands: ['locked', 'clientPause'],
  /** Expiry and eviction. */
  deletion: ['locked', 'keysKept', 'clientPause', 'following'],
  scriptFlush: [...UNIT, 'following'],
  scriptLoad: [...UNIT, 'following', 'diskFull'],
  indexCatalog: [...UNIT, 'following', 'overloaded', 'clientPause', 'slotsHeld'],
  /** The epoch and the positions of a following shard. */
  followingState: UNIT,
  /** The changes from a followed database. */
  replication: [...UNIT, 'overloaded', 'backlog', 'clientPause', 'woken'],
  /** The relay and the control events of change captures. */
  capture: [...UNIT, 'following', 'clientPause', 'diskFull'],
  migration: ['locked'],
  idleEntry: ['diskFull'],
} as const satisfies Record<string, readonly Blocker[]>;

export type Writer = keyof typeof WAITS_FOR;

export class WriteGate implements WriteRules {
  readonly pause = new Pause();
  /** Null when replies wait for commits anyway. */
  readonly lossBound: LossBound | null;
  /** Writes are refused because disk space is low, as of the last tick. */
  diskFull = false;
  /** Only this primary's disk is full; a majority still has free space. */
  othersHaveSpace = false;
  readonly #member: GateMember;
  readonly #host: GateHost;
  readonly #migrations: Migrations;
  readonly #diskReserveBytes: number;
  #diskFullSinceMs = Infinity;
  /** The disks are full, and a snapshot is about to shorten the log. */
  #awaitsDiskSpace = false;

  constructor(member: GateMember, host: GateHost, { durability, limits }: MemberOptions) {
    this.#member = member;
    this.#host = host;
    this.#migrations = member.slotMigration.migrations;
    this.#diskReserveBytes = limits.diskReserveBytes;
    this.lossBound =
      durability === 'sync' ? null : new LossBound(member.batches, limits.asyncLossBoundMs);
  }

  get isLocked(): boolean {
    return this.#host.runner.scripts.paused;
  }

  get pauseMode(): 'write' | 'all' | null {
    return this.pause.modeAt(this.#host.turnMs);
  }

  /** Clients may only read, so their commands must leave expired keys in place. */
  get isReadOnly(): boolean {
    return this.pause.isOn(this.#host.turnMs) || this.#host.following.mode.isFollowing;
  }

  /** Commands that change keys must wait for compaction, a snapshot's disk writes or the tier. */
  get delaysChanges(): boolean {
    const { keyspace, snapshots, tiering } = this.#member;
    return (
      keyspace.needsCompaction ||
      snapshots.isBacklogged ||
      (tiering !== null && tiering.delaysWrites)
    );
  }

  /**
   * Commands that need memory must wait until flushed keys are freed, which can take until the end of a snapshot. They
   * also wait while a slot import that does not fit is dropped, if its keys would make them fail, and while a snapshot
   * frees disk space.
   */
  get delaysGrowth(): boolean {
    const { keyspace, state } = this.#member;
    if (state !== 'primary') return false;
    if (this.#awaitsDiskSpace || keyspace.awaitsDroppedKeys) return true;
    if (!this.#migrations.holdsExcess || keyspace.eviction.hasCandidates) return false;
    const isOver = keyspace.memoryBytes > this.#host.node.memory.dataLimitBytes;
    return isOver || keyspace.tier?.isExhausted === true;
  }

  allows(writer: Writer, nowMs = this.#host.turnMs): boolean {
    if (!this.#member.serves) return false;
    for (const blocker of WAITS_FOR[writer]) if (this.#has(blocker, nowMs)) return false;
    return true;
  }

  admitWrite(session: Writing): Denial | null {
    if (this.#member.state !== 'primary') return READ_ONLY;
    if (this.#host.following.mode.isFollowing) return FOLLOWING;
    if (this.lossBound === null) return null;
    if (this.lossBound.stuck) return LOSS_BOUND;
    session.acknowledges = true;
    return null;
  }

  /** Like {@link admitWrite}, for a client's own command, which unlike a script's can wait for commits to catch up. */
  admitOrParkWrite(session: Writing): Refusal | null {
    const host = this.#host;
    const waits = this.lossBound?.delaysWrites(host.turnMs) && !host.following.mode.isFollowing;
    return waits ? PARK : this.admitWrite(session);
  }

  holdsWrites(slot: number): boolean {
    return this.#migrations.active && this.#migrations.parks(slot, true);
  }

  findShortage(): string | null {
    if (this.diskFull) return ERRORS.diskFull;
    const { keyspace } = this.#member;
    if (keyspace.tier !== null && keyspace.tier.refusesLoads) return ERRORS.tierFull;
    const { memory } = this.#host.node;
    const limitBytes = memory.dataLimitBytes;
    if (keyspace.isWithin(limitBytes)) return null;
    // A slot migration suspends eviction only briefly.
    if (this.#migrations.keepsKeys && !keyspace.eviction.isOff) return null;
    return this.allows('deletion') && keyspace.evictFor(limitBytes) ? null : memory.shortageError;
  }

  /** W7: checks the free space on this member's disk and on the disks of a majority of the voters. */
  measureDisks(ownFreeBytes: number): void {
    const short = ownFreeBytes < this.#diskReserveBytes;
    const othersShort = this.#member.raft.majorityFreeBytes() < this.#diskReserveBytes;
    this.diskFull = short || othersShort;
    this.othersHaveSpace = short && !othersShort;
    const { turnMs } = this.#host;
    this.#diskFullSinceMs = this.diskFull ? Math.min(this.#diskFullSinceMs, turnMs) : Infinity;
    this.#awaitsDiskSpace =
      this.diskFull && turnMs - this.#diskFullSinceMs < MAX_DISK_WAIT_MS && this.#isCompactingLog;
  }

  get #isCompactingLog(): boolean {
    const { checkpointIsDue, snapshots } = this.#member;
    if (checkpointIsDue || snapshots.making) return true;
    // The other members may need as long again to write or fetch their files.
    const doneMs = snapshots.lastMadeMs + snapshots.lastTookMs + LOG_RELEASE_MS;
    return snapshots.madeCount > 0 && this.#host.turnMs < doneMs;
  }

  #has(blocker: Blocker, nowMs: number): boolean {
    const host = this.#host;
    switch (blocker) {
      case 'locked':
        return this.isLocked;
      case 'busy':
        return host.runner.holdsCommands;
      case 'clientPause':
        return this.pause.isOn(nowMs);
      case 'following':
        return host.following.mode.isFollowing;
      case 'lossNear':
        return this.lossBound?.delaysWrites(host.clock.monotonicMs()) ?? false;
      case 'lossReached':
        return this.lossBound?.stuck ?? false;
      case 'diskFull':
        return this.diskFull;
      case 'overloaded':
        return host.overloaded;
      case 'backlog':
        return host.search.isBacklogged || this.delaysChanges;
      case 'woken':
        return host.defersWoken;
      case 'keysKept':
        return this.#migrations.keepsKeys;
      case 'slotsHeld':
        return this.holdsWrites(-1);
      default:
        return unreachable(blocker);
    }
  }
}
