/** Decides when the primary closes its open batch, and proposes it (docs/internals/write-path.md#batches). */
import type { Clock } from '#base/clock.ts';
import type { ClientSide } from '#node/shard/clients/client-side.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { CommitStages } from './commit-stages.ts';

interface BatchingMember
  extends Pick<
    MemberState,
    | 'applier'
    | 'batches'
    | 'gate'
    | 'keyspace'
    | 'parking'
    | 'raft'
    | 'shardTimeMs'
    | 'slotMigration'
    | 'state'
  > {
  readonly lags: { readonly stages: CommitStages };
  readonly followingRequests: { readonly hasPending: boolean };
  readonly host: Pick<ClientSide, 'awaitsCopies' | 'turnMs'>;
}

export class BatchCloser {
  /** The local disk has made no progress for `diskStallMs`, as of the last tick. */
  diskIsStalled = false;
  readonly #member: BatchingMember;
  readonly #clock: Clock;

  constructor(member: BatchingMember, clock: Clock) {
    this.#member = member;
    this.#clock = clock;
  }

  /** A batch stays open until the previous one is on the local disk or committed, whichever happens first. */
  get isDue(): boolean {
    const { keyspace, batches, gate, raft } = this.#member;
    const wanted = keyspace.effects.length > 0 || batches.awaited;
    if (!wanted || gate.isLocked) return false;
    const othersAreDone = batches.inFlightCount === 0 && !this.diskIsStalled;
    return (raft.unsyncedBytes === 0 || othersAreDone) && !this.#collects;
  }

  /** The open batch should keep collecting, because nothing waits for its commit, not even a reader on a replica. */
  get #collects(): boolean {
    const member = this.#member;
    const { host } = member;
    if (!member.gate.lossBound?.collects(host.turnMs, member.keyspace.effects.length)) return false;
    if (member.followingRequests.hasPending) return false;
    return !member.parking && !host.awaitsCopies && !member.raft.hasReaders(host.turnMs);
  }

  closeIfDue(): void {
    if (this.isDue) this.close();
    else if (this.#member.keyspace.effects.length > 0) this.#member.lags.stages.waits();
  }

  close(): void {
    const member = this.#member;
    const nowMs = this.#clock.monotonicMs();
    if (member.state !== 'primary' || member.gate.isLocked) return;
    const { keyspace, batches } = member;
    const { migrations } = member.slotMigration;
    const timeMs = member.shardTimeMs();
    if (keyspace.captures.isInUse) keyspace.captures.flush(false);
    migrations.pass();
    if (!batches.close(member.raft, keyspace.effects, timeMs, nowMs)) return;
    member.lags.stages.closed();
    migrations.batchClosed();
    member.applier.shardTimeMs = timeMs;
    keyspace.openBatch = batches.openNumber;
  }
}
