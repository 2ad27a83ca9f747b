/**
 * Brings a data member back to the primary's data when the two may differ.
 *
 *   conflict while applying → ask the primary for a checkpoint → compare digests
 *   digests differ          → fetch a snapshot that matches the committed digest → reload it and replay the log
 *
 * The primary's data is authoritative, because clients have seen it.
 */
import { clientNameStart } from '#storage/keyspace/databases.ts';
import type { Conflict } from '#storage/keyspace/effects/conflicts.ts';
import type { MemberEvents } from '#node/shard/info/events.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import { PEER_FRAME_COMPARE, type Peers } from '#node/shard/ports.ts';

interface ConvergingMember
  extends Pick<
    MemberState,
    | 'applier'
    | 'caughtUpOnce'
    | 'checkpoint'
    | 'gate'
    | 'raft'
    | 'rebuilding'
    | 'snapshots'
    | 'state'
  > {
  readonly role: { readonly reloading: boolean; rebuild(): void };
}

/** How often a request for a checkpoint is repeated: it does not survive a failover or a lost frame. */
const REQUEST_EVERY_MS = 5000;
/** The most conflicts that are logged between two comparisons. The metric counts all. */
const MAX_LOGGED = 100;
const NO_PAYLOAD = new Uint8Array(0);

export class Convergence {
  /** Conflicts since the process started. */
  conflicts = 0;
  /** How often the keyspace was reloaded because it differed from the primary's. */
  repairs = 0;
  readonly #member: ConvergingMember;
  readonly #peers: Peers;
  readonly #events: MemberEvents;
  /** The entry of the last conflict or missed checkpoint that no comparison covers yet; 0 for none. */
  #uncheckedIndex = 0;
  /** The checkpoint at which this member's digest differed; 0 if it is not known to differ. */
  #differedIndex = 0;
  #nextRequestMs = 0;
  #logged = 0;

  constructor(member: ConvergingMember, peers: Peers, events: MemberEvents) {
    this.#member = member;
    this.#peers = peers;
    this.#events = events;
  }

  /** The keyspace is known to differ from the primary's, and is not reloaded yet. */
  get differs(): boolean {
    return this.#differedIndex !== 0;
  }

  /** The entry that is being applied, or the snapshot that is being loaded, has a conflict. */
  conflict({ key, reason }: Conflict): void {
    const index = this.#member.applier.appliedIndex + 1;
    this.conflicts++;
    this.#uncheckedIndex = index;
    if (this.#logged++ >= MAX_LOGGED) return;
    this.#events.conflict(
      index,
      key?.subarray(clientNameStart(key, 0, key.length)) ?? null,
      reason,
    );
  }

  /** This member was down when a new primary, whose data may have differed, logged the checkpoint at `index`. */
  missedComparison(index: number): void {
    this.#uncheckedIndex = index;
  }

  /** This member's digest at the checkpoint `index` was compared with the committed one. */
  compared(index: number, isEqual: boolean): void {
    if (index >= this.#uncheckedIndex) this.#uncheckedIndex = 0;
    this.#differedIndex = isEqual ? 0 : index;
    this.#logged = 0;
  }

  tick(nowMs: number): void {
    if (this.differs) this.#repair();
    else if (this.#uncheckedIndex !== 0) this.#requestCheckpoint(nowMs);
  }

  #repair(): void {
    const { state, snapshots, gate, role, applier } = this.#member;
    if (state === 'primary') {
      // Clients have now seen this member's data, so the other members must converge to it.
      this.#differedIndex = 0;
      this.#uncheckedIndex = applier.appliedIndex;
      return;
    }
    const fileIndex = snapshots.newest?.index ?? 0;
    if (fileIndex < this.#differedIndex || fileIndex > applier.committedIndex) return;
    if (state !== 'replica' || gate.isLocked) return;
    this.#differedIndex = 0;
    this.repairs++;
    role.rebuild();
  }

  #requestCheckpoint(nowMs: number): void {
    const { state, raft, caughtUpOnce, rebuilding, snapshots } = this.#member;
    if (nowMs < this.#nextRequestMs || !caughtUpOnce || rebuilding || snapshots.scanning) return;
    this.#nextRequestMs = nowMs + REQUEST_EVERY_MS;
    if (state === 'primary') this.#member.checkpoint();
    else if (raft.leaderId !== '') this.#peers.send(raft.leaderId, PEER_FRAME_COMPARE, NO_PAYLOAD);
  }
}
