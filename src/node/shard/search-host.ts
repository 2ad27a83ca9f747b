/** Connects search (`#engine/search`) to this member's role, log, slots and peers. */
import type { Clock } from '#base/clock.ts';
import type { Coverage, SlotMap } from '#node/cluster/slot-map.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { SearchHost } from '#engine/search/distributed/host.ts';
import type { SlotSet } from '#engine/search/distributed/slot-set.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import type { ServingView } from './clients/serving-view.ts';
import type { MemberState } from './member-state.ts';
import type { MemberOptions, MemberPorts } from './options.ts';
import { PEER_FRAME_SEARCH } from './ports.ts';

export type SearchMember = Pick<
  MemberState,
  | 'applier'
  | 'batches'
  | 'keyspace'
  | 'leaseHolds'
  | 'ownership'
  | 'raft'
  | 'rebuilding'
  | 'serves'
  | 'slotMigration'
  | 'state'
  | 'vectors'
>;

/** Several results exist at a time, on the JavaScript heap, so each gets only a part of the limit on a reply. */
const RESULT_SHARE = 1 / 3;
const MAX_RESULT_BYTES = 128 * 1024 * 1024;

export class MemberSearchHost implements SearchHost {
  readonly memberId: string;
  readonly keyspace: Keyspace;
  readonly vectors: VectorStore;
  readonly clock: Clock;
  readonly waitsForCommit: boolean;
  readonly stepUnits: number | undefined;
  readonly #member: SearchMember;
  readonly #serving: ServingView;
  readonly #ports: MemberPorts;
  readonly #map: SlotMap;
  #primaries = new Map<string, SlotSet>();
  /** The slot map replaces this object at each change, so it shows whether {@link #primaries} is current. */
  #coverage: Coverage | null = null;

  constructor(
    member: SearchMember,
    serving: ServingView,
    options: MemberOptions,
    ports: MemberPorts,
  ) {
    this.memberId = options.identity.memberId;
    this.keyspace = member.keyspace;
    this.vectors = member.vectors;
    this.clock = ports.clock;
    this.waitsForCommit = serving.waitsForCommit;
    this.stepUnits = options.limits.searchStepUnits;
    this.#member = member;
    this.#serving = serving;
    this.#ports = ports;
    this.#map = options.map;
  }

  get residentLimitBytes(): number {
    return this.#serving.settings.residentLimitBytes;
  }

  get resultBytes(): number {
    return Math.min(MAX_RESULT_BYTES, Math.floor(this.#serving.limits.replyBytes * RESULT_SHARE));
  }

  get leaderId(): string {
    return this.#member.raft.leaderId;
  }

  get role(): SearchHost['role'] {
    if (this.#member.serves) return 'primary';
    return this.#member.state === 'replica' && this.#serving.freshReplica ? 'replica' : 'none';
  }

  get epoch(): number {
    return this.#member.raft.term + this.keyspace.rewinds;
  }

  get isLoading(): boolean {
    return this.#member.rebuilding;
  }

  get ownedSlots(): SlotSet {
    return this.#member.ownership.spans;
  }

  get primaries(): ReadonlyMap<string, SlotSet> {
    if (this.#coverage !== this.#map.coverage()) {
      this.#coverage = this.#map.coverage();
      this.#primaries = this.#map.rangesBy('primary');
    }
    return this.#primaries;
  }

  get holdsReads(): boolean {
    return this.#member.slotMigration.migrations.keepsKeys || this.#member.applier.isMidEntry;
  }

  get mayWrite(): boolean {
    return this.#serving.gate.allows('indexCatalog');
  }

  get newestBatch(): number {
    return this.#serving.newestBatch;
  }

  inUnit(change?: () => void): number {
    const serving = this.#serving;
    serving.beginUnit();
    change?.();
    const batch = Math.max(this.keyspace.awaitedBatch, serving.newestBatch);
    serving.endUnit(batch);
    return batch;
  }

  mayRelease(batch: number): boolean {
    return batch <= this.#member.batches.committedNumber && this.#member.leaseHolds();
  }

  send(memberId: string, frame: Uint8Array): void {
    this.#ports.peers.send(memberId, PEER_FRAME_SEARCH, frame);
  }

  wake(): void {
    this.#ports.wake();
  }
}
