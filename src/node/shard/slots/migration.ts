/** Connects slot migration (`#node/migration`) to this member's Raft core, keyspace, clients and gossip. */
import type { Steps } from '#base/steps.ts';
import { toleratedExcessBytes } from '#node/shard/eviction.ts';
import type { SlotMap } from '#node/cluster/slot-map.ts';
import { installCatalog } from '#storage/keyspace/index-catalog.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { decodeLibraries, encodeLibraries } from '#storage/keyspace/libraries.ts';
import { mergeScripts } from '#storage/keyspace/stored-scripts.ts';
import { encodeMigrationEntry, type Span } from '#protocol/slots/entries.ts';
import { encodeFrame, type MigrationFrame } from '#node/migration/frames.ts';
import type { IndexSize, MigrationHost } from '#node/migration/host.ts';
import { Ledger } from '#protocol/slots/ledger.ts';
import { Migrations } from '#node/migration/migrations.ts';
import type { MigrationStatus } from '#protocol/admin/wire.ts';
import type { ServingView } from '#node/shard/clients/serving-view.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberOptions, MemberPorts } from '#node/shard/options.ts';
import { PEER_FRAME_MIGRATION, type Peers } from '#node/shard/ports.ts';
import { KIND_MIGRATION, KIND_MIGRATION_PIECE } from '#storage/feed/payload.ts';
import type { Proposals } from '#node/shard/replication/proposals.ts';

interface MigratingMember
  extends Pick<
    MemberState,
    | 'applier'
    | 'batches'
    | 'captures'
    | 'checkpointIsDue'
    | 'closeBatch'
    | 'formatLevel'
    | 'gate'
    | 'keyspace'
    | 'leaseHolds'
    | 'ownership'
    | 'raft'
    | 'shardTimeMs'
  > {
  readonly host: Pick<
    ServingView,
    | 'beginUnit'
    | 'endUnit'
    | 'following'
    | 'node'
    | 'migrationWaiters'
    | 'waits'
    | 'search'
    | 'statistics'
    | 'newestBatch'
  >;
}

const NO_LIBRARIES = new Uint8Array(0);

export class SlotMigration implements MigrationHost {
  readonly shard: string;
  readonly ledger: Ledger;
  readonly keys: Keyspace;
  readonly migrations: Migrations;
  readonly maxEntryBytes: number;
  readonly wake: () => void;
  readonly #member: MigratingMember;
  readonly #map: SlotMap;
  readonly #peers: Peers;
  readonly #proposals: Proposals;
  readonly #monotonicMs: () => number;

  constructor(
    member: MigratingMember,
    { identity, limits, map, ownership }: MemberOptions,
    ports: MemberPorts,
    proposals: Proposals,
  ) {
    const { clock, peers } = ports;
    this.#member = member;
    this.shard = identity.shard;
    this.maxEntryBytes = limits.maxEntryBytes;
    this.wake = () => ports.wake();
    this.#map = map;
    this.#peers = peers;
    this.#proposals = proposals;
    this.#monotonicMs = () => clock.monotonicMs();
    this.keys = member.keyspace;
    this.ledger = new Ledger(ownership, identity.kind === 'data' ? member.keyspace : null);
    this.migrations = new Migrations(this);
  }

  /** Call between units, after what is committed has been applied. */
  run(): void {
    if (!this.migrations.active || !this.#member.gate.allows('migration')) return;
    this.migrations.run(this.#monotonicMs());
  }

  receive(fromMemberId: string, bytes: Uint8Array): void {
    // The sender repeats a dropped frame.
    if (!this.#member.gate.allows('migration')) return;
    this.migrations.receive(fromMemberId, bytes, this.#monotonicMs());
  }

  /** Records the targets of released slots in the slot map, before their own claims arrive. */
  announceReleases(): void {
    for (const { outcome, to, first, last, epoch } of this.ledger.leaving.values())
      if (outcome === 'released') this.#map.expect(to, { first, last, epoch: epoch + 1 });
  }

  /** True while a slice is imported or exported, and between slices. */
  get isMigrating(): boolean {
    return this.migrations.isMigrating(this.#monotonicMs());
  }

  status(): MigrationStatus {
    return this.migrations.status(this.#monotonicMs());
  }

  /**
   * Retires the shard, so that it accepts no more slots. Returns false if it still owns slots or a migration is in
   * progress.
   */
  async retire(): Promise<boolean> {
    const { ledger } = this;
    if (ledger.retired) return true;
    const isBusy = ledger.coming.size > 0 || ledger.leaving.size > 0;
    if (isBusy || this.#member.ownership.ranges.length > 0 || this.isFollowing) return false;
    const index = this.propose(encodeMigrationEntry({ op: 'retire' }));
    if (index === 0) return false;
    await this.#proposals.wait(index, this.#member.raft.term);
    return ledger.retired;
  }

  get appliedIndex(): number {
    return this.#member.applier.appliedIndex;
  }

  get newestBatch(): number {
    return this.#member.host.newestBatch;
  }

  get committedBatch(): number {
    return this.#member.batches.committedNumber;
  }

  get shardTimeMs(): number {
    return this.#member.shardTimeMs();
  }

  get commandCount(): number {
    return this.#member.host.statistics.processed;
  }

  get isFollowing(): boolean {
    return this.#member.host.following.mode.isFollowing;
  }

  get formatLevel(): number {
    return this.#member.formatLevel;
  }

  get holdsSlots(): boolean {
    return this.#member.host.search.holdsSlots || this.keys.tier?.pinsTooMuch === true;
  }

  get checkpointIsDue(): boolean {
    return this.#member.checkpointIsDue;
  }

  get hasCapacity(): boolean {
    if (this.#member.gate.diskFull || this.keys.tier?.refusesLoads === true) return false;
    const { dataLimitBytes } = this.#member.host.node.memory;
    return this.keys.isWithin(dataLimitBytes + toleratedExcessBytes(this.keys));
  }

  exceeds(share: number): boolean {
    return this.keys.exceeds(Math.floor(this.#member.host.node.memory.dataLimitBytes * share));
  }

  get isSizeEstimated(): boolean {
    return this.keys.eviction.isDeferred;
  }

  fitsIndexGrowth(bytes: number, share: number): boolean {
    const { hotBytes, memoryBytes, tier } = this.keys;
    if (memoryBytes + bytes > this.#member.host.node.memory.dataLimitBytes * share) return false;
    return tier === null || hotBytes + bytes <= tier.limitBytes * share;
  }

  reserveResident(bytes: number, share: number): boolean {
    const { hotBytes, searchIndexBytes, tier } = this.keys;
    if (tier === null) return false;
    const maxHotBytes = Math.floor(tier.limitBytes * share) - bytes;
    // Indexes never spill.
    if (searchIndexBytes > maxHotBytes) return false;
    tier.reservedBytes = Math.max(tier.reservedBytes, tier.limitBytes - maxHotBytes);
    return hotBytes > maxHotBytes && !tier.isExhausted && !tier.isFull;
  }

  releaseResident(): void {
    if (this.keys.tier !== null) this.keys.tier.reservedBytes = 0;
  }

  get indexState(): MigrationHost['indexState'] {
    const { search } = this.#member.host;
    if (search.catalog.indexes.length === 0) return 'none';
    if (search.isBuildingIndexes) return 'building';
    return search.isBackfilling ? 'behind' : 'current';
  }

  get canEvict(): boolean {
    return this.keys.eviction.hasCandidates;
  }

  *measureIndexes({ first, last }: Span): Steps<IndexSize> {
    let bytes = 0;
    const add = (_: number, more: number): void => {
      bytes += more;
    };
    const { search } = this.#member.host;
    const isComplete = yield* search.measureSlots({ first, last, shared: 'whole', add });
    return { bytes: Math.ceil(bytes), isComplete };
  }

  isConfirmedLeader(): boolean {
    return this.#member.applier.caughtUp && this.#member.leaseHolds();
  }

  propose(payload: Uint8Array): number {
    return this.#propose(KIND_MIGRATION, payload);
  }

  proposePiece(payload: Uint8Array): number {
    return this.#propose(KIND_MIGRATION_PIECE, payload);
  }

  codeFor(shard: string): { libraries: Uint8Array; scripts: Uint8Array } {
    const isNew = this.#map.shard(shard)?.slots.length === 0;
    if (!isNew) return { libraries: NO_LIBRARIES, scripts: NO_LIBRARIES };
    const { libraries, scripts } = this.keys;
    return { libraries: encodeLibraries(libraries.all), scripts: encodeLibraries(scripts.all) };
  }

  takeLibraries(libraries: Uint8Array): void {
    const { ownership, host } = this.#member;
    const isNew = ownership.ranges.length === 0 && this.keys.libraries.all.size === 0;
    if (libraries.length === 0 || !isNew) return;
    // Run as a unit, so that the libraries are logged with the open batch.
    host.beginUnit();
    for (const library of decodeLibraries(libraries).values()) this.keys.libraries.put(library);
    host.endUnit(0);
  }

  takeScripts(encoded: Uint8Array): void {
    const { ownership, host } = this.#member;
    if (encoded.length === 0 || ownership.ranges.length > 0) return;
    const { scripts } = this.keys;
    host.beginUnit();
    for (const script of mergeScripts([scripts.all, decodeLibraries(encoded)]).values()) {
      if (!scripts.all.has(script.name)) scripts.put(script);
    }
    host.endUnit(0);
  }

  committedCatalog(): Uint8Array | null {
    const { all, uncommittedBatch } = this.keys.indexCatalog;
    return uncommittedBatch === 0 ? encodeLibraries(all) : null;
  }

  get captureSignature(): string {
    return this.#member.captures.signature;
  }

  takeCatalog(encoded: Uint8Array): void {
    const { host } = this.#member;
    if (encoded.length === 0) return;
    host.beginUnit();
    installCatalog(this.keys.indexCatalog, decodeLibraries(encoded));
    host.endUnit(0);
  }

  send(shard: string, frame: MigrationFrame): boolean {
    const primary = this.#map.shard(shard)?.primary ?? '';
    if (primary === '') return false;
    this.answer(primary, frame);
    return true;
  }

  answer(memberId: string, frame: MigrationFrame): void {
    this.#peers.send(memberId, PEER_FRAME_MIGRATION, encodeFrame(frame));
  }

  ownerOf(slot: number): string {
    return this.#map.ownerOf(slot)?.shard ?? '';
  }

  owns(slot: number): boolean {
    return this.#member.ownership.owns(slot);
  }

  retryWaiters(): void {
    this.#member.host.waits.release('migration');
  }

  moved(first: number, last: number): void {
    this.#member.host.migrationWaiters.redirectBlocked(first, last);
  }

  #propose(kind: number, payload: Uint8Array): number {
    const { raft } = this.#member;
    // Earlier effects must precede this entry in the log, because a replica empties and fills slots in log order.
    if (raft.transferring || !this.#member.closeBatch()) return 0;
    const index = raft.propose(kind, payload, this.#monotonicMs());
    // Registering the proposal makes checkpoints wait until it is applied.
    if (index !== 0) void this.#proposals.wait(index, raft.term);
    return index;
  }
}
