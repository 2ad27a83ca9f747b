/**
 * Runs a member's data tier (`#storage/keyspace/tier/tier.ts`): its background work, and the reactions to a tier that
 * is slow. A replica with a slow tier still acknowledges entries, but applies them ever later, which would prolong a
 * failover. Such a replica delays its elections and notifies the primary. If all replicas do, the primary delays
 * writes.
 */
import type { Clock } from '#base/clock.ts';
import type { Raft } from '#node/raft/raft.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { TierFile } from '#storage/keyspace/tier/file.ts';
import type { Tier } from '#storage/keyspace/tier/tier.ts';
import type { MemberIdentity } from './identity.ts';
import type { MemberOptions, MemberPorts } from './options.ts';
import { PEER_FRAME_LAGGING, type Peers } from './ports.ts';
import type { EntryApplier } from './replication/entry-applier.ts';

const MAX_APPLY_LAG_MS = 2000;
const NOTIFY_EVERY_MS = 100;
/** The primary believes a notification for this long. */
const LAGGING_FOR_MS = 300;
const RETRY_GROWTH_MS = 1000;
const RETRY_SPILLS_MS = 10_000;
/** One event-loop iteration spills for this long, or for the second time if commands wait for it. */
const WORK_MS = 1;
const URGENT_WORK_MS = 4;
/** Bounds the work if the clock stands still, as in the simulator. */
const MAX_SLICES = 16;
const NO_PAYLOAD = new Uint8Array(0);

/** Creates the empty keyspace of a member, with its tier if it has one. */
export function keyspaceOf({ hashSeed, limits }: MemberOptions, ports: MemberPorts): Keyspace {
  const { maxmemoryBytes } = limits;
  const tier = ports.tier && { ...ports.tier, onProgress: () => ports.wake() };
  const keyspace = new Keyspace({ hashSeed, maxmemoryBytes, tier });
  keyspace.role = 'replica';
  keyspace.recording = false;
  return keyspace;
}

interface TieringMember {
  readonly keyspace: Keyspace;
  readonly raft: Raft;
  readonly applier: EntryApplier;
  readonly caughtUpOnce: boolean;
}

interface TieringParts {
  readonly tier: Tier;
  readonly file: TierFile;
  readonly identity: MemberIdentity;
  readonly clock: Clock;
  readonly peers: Peers;
}

export class Tiering {
  /** How long committed entries wait until this replica applies them. */
  applyLagMs = 0;
  readonly #member: TieringMember;
  readonly #parts: TieringParts;
  /** A commit index and its time. The lag is measured when that index is applied. */
  #awaitedIndex = 0;
  #awaitedSinceMs = 0;
  #lastLagMs = 0;
  #notifyAtMs = 0;
  #growAtMs = 0;
  #spillAtMs = 0;
  /** By memberId, on the primary. */
  readonly #laggingUntilMs = new Map<string, number>();
  #allReplicasLag = false;

  /** Returns null without data tiering. */
  static of(
    member: TieringMember,
    { identity }: MemberOptions,
    ports: MemberPorts,
  ): Tiering | null {
    const { tier } = member.keyspace;
    if (tier === null || ports.tier === undefined) return null;
    const { clock, peers } = ports;
    return new Tiering(member, { tier, file: ports.tier.file, identity, clock, peers });
  }

  private constructor(member: TieringMember, parts: TieringParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** Commands that change keys must wait, for spills or for the replicas. */
  get delaysWrites(): boolean {
    return this.#allReplicasLag || this.#parts.tier.mustWait;
  }

  get isLagging(): boolean {
    return this.applyLagMs > MAX_APPLY_LAG_MS;
  }

  /** Ticks must continue at full rate. */
  get isBusy(): boolean {
    return this.#laggingUntilMs.size > 0 || this.#parts.tier.isBusy;
  }

  /** The time since the slowest request to the tier file made progress. */
  oldestRequestMs(nowMs: number): number {
    return this.#parts.file.oldestRequestMs(nowMs);
  }

  /** Call it at the end of each event-loop iteration. Returns true if another iteration should follow. */
  turn(): boolean {
    const { tier, clock } = this.#parts;
    // An entry that uses the same values many times would otherwise load them again after each pause.
    if (this.#member.applier.isMidEntry || !tier.work()) return false;
    const endMs = clock.monotonicMs() + (tier.mustWait ? URGENT_WORK_MS : WORK_MS);
    for (let left = MAX_SLICES; left > 0 && clock.monotonicMs() < endMs && tier.work(); left--);
    return true;
  }

  /** @param isStalled a disk of this member has stopped responding. */
  tick(nowMs: number, isStalled: boolean): void {
    const { tier } = this.#parts;
    if (nowMs >= this.#growAtMs) {
      this.#growAtMs = nowMs + RETRY_GROWTH_MS;
      tier.retryGrowth();
    }
    if (nowMs >= this.#spillAtMs) {
      this.#spillAtMs = nowMs + RETRY_SPILLS_MS;
      tier.retrySpills();
    }
    this.#measureLag(nowMs);
    // Delaying writes would not help a replica that makes no progress.
    if (this.isLagging && !isStalled && !tier.refusesLoads) this.#notifyLeader(nowMs);
    if (this.#laggingUntilMs.size > 0) this.#checkReplicas(nowMs);
  }

  /** Handles a {@link PEER_FRAME_LAGGING}. */
  replicaLags(memberId: string, nowMs: number): void {
    this.#laggingUntilMs.set(memberId, nowMs + LAGGING_FOR_MS);
  }

  #measureLag(nowMs: number): void {
    const { applier, caughtUpOnce } = this.#member;
    const isMeasured = caughtUpOnce && !applier.caughtUp && !applier.rebuilding;
    if (!isMeasured || applier.appliedIndex >= this.#awaitedIndex) {
      // A resting member has not ticked for a while, but it was caught up.
      const wasBehind = this.#awaitedIndex > 0 && isMeasured;
      this.#lastLagMs = wasBehind ? nowMs - this.#awaitedSinceMs : 0;
      this.#awaitedIndex = isMeasured ? applier.committedIndex : 0;
      this.#awaitedSinceMs = nowMs;
    }
    this.applyLagMs = Math.max(this.#lastLagMs, nowMs - this.#awaitedSinceMs);
  }

  #notifyLeader(nowMs: number): void {
    const { id, leaderId } = this.#member.raft;
    if (nowMs < this.#notifyAtMs || leaderId === '' || leaderId === id) return;
    this.#notifyAtMs = nowMs + NOTIFY_EVERY_MS;
    this.#parts.peers.send(leaderId, PEER_FRAME_LAGGING, NO_PAYLOAD);
  }

  #checkReplicas(nowMs: number): void {
    const { identity, peers } = this.#parts;
    const { id, membership, role } = this.#member.raft;
    const lagging = this.#laggingUntilMs;
    for (const [memberId, untilMs] of lagging) if (nowMs >= untilMs) lagging.delete(memberId);
    const replicas = membership.voters.filter(
      (voter) => voter !== id && !identity.logMembers.has(voter) && peers.isUp(voter),
    );
    this.#allReplicasLag =
      role === 'leader' && replicas.length > 0 && replicas.every((voter) => lagging.has(voter));
  }
}
