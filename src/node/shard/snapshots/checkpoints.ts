/**
 * Decides when the shard takes snapshots, and connects snapshots to the log and the keyspace. The primary logs a
 * checkpoint entry, which fixes the snapshot's index, and then a digest entry with the hash of its keyspace at that
 * index. All members therefore take snapshots at the same indexes, and each data member can detect that its data
 * differs from the primary's.
 *
 * Invariant: when a member starts to scan its keyspace for a snapshot, the keyspace is exactly as of the checkpoint
 * entry. So are the settings and the membership in the file's header.
 */
import { invariant } from '#base/invariant.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { SnapshotMeta } from '#node/raft/snapshot.ts';
import type { MemberIdentity } from '#node/shard/identity.ts';
import type { MemberLimits, MemberPorts } from '#node/shard/options.ts';
import type { Convergence } from '#node/shard/replication/convergence.ts';
import type { EntryApplier } from '#node/shard/replication/entry-applier.ts';
import type { FormatNegotiation } from '#node/shard/replication/format-negotiation.ts';
import {
  type CheckpointDigest,
  encodeDigest,
  encodeOwnership,
  encodeSettings,
  KIND_CHECKPOINT,
  KIND_DIGEST,
  type Settings,
} from '#storage/feed/payload.ts';
import type { SlotMigration } from '#node/shard/slots/migration.ts';
import type { Ownership } from '#node/shard/slots/ownership.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import { newestSnapshot, Restore } from './restore.ts';
import { Snapshots, type SnapshotsEvents } from './snapshots.ts';
import { PEER_FRAME_COMPARE } from '#node/shard/ports.ts';
import { BulkPermits } from './bulk-permits.ts';

const NO_PAYLOAD = new Uint8Array(0);
/**
 * The free space needed for the log that grows while a snapshot is written: this multiple of the minimum checkpoint
 * interval (in log bytes), but at most this fraction of the disk.
 */
const HEADROOM_LOGS = 4;
const MAX_HEADROOM_FRACTION = 1 / 8;
/**
 * The pause between snapshots ends early when the log reaches this multiple of the minimum checkpoint interval, or this
 * fraction of the free space on the fullest voter.
 */
const RESTED_LOGS = 8;
const RESTED_FREE_FRACTION = 1 / 8;

/** Fillers take disk space but need no replay, so they count less than entries toward the next checkpoint. */
const FILLER_WEIGHT = 1 / 4;
const ASK_EVERY_MS = 1000;

/** The part of the member that checkpoints use. */
export interface CheckpointOwner {
  readonly settings: Settings | null;
  readonly vectors: VectorStore;
  readonly host: {
    readonly statistics: { readonly processed: number };
    readonly clientMemory: { lacksFree(bytes: number): boolean };
  };
  /** The format level that the log, and therefore a snapshot, may use. */
  readonly formatLevel: number;
  /** The member is the primary and runs commands. */
  readonly serves: boolean;
  /** The member has caught up with its leader at least once since startup. */
  readonly caughtUpOnce: boolean;
  /** The member has executed effects that are not committed. */
  readonly ahead: boolean;
  /** An entry other than an effects entry is proposed but not applied. */
  readonly proposing: boolean;
  readonly slotMigration: Pick<SlotMigration, 'isMigrating' | 'ledger' | 'migrations'>;
  /** The parameter `log-retention-bytes`. */
  readonly logRetentionBytes: number;
  /** Proposes the open batch. Returns false if some effects were not accepted. */
  closeBatch(): boolean;
}

export interface CheckpointParts {
  readonly raft: Raft;
  readonly applier: EntryApplier;
  /** Null on a log member. */
  readonly keyspace: Keyspace | null;
  readonly identity: MemberIdentity;
  readonly limits: MemberLimits;
  readonly ports: MemberPorts;
  readonly ownership: Ownership;
  readonly formatNegotiation: FormatNegotiation;
  readonly convergence: Convergence;
}

export class Checkpoints {
  readonly snapshots: Snapshots;
  readonly permits: BulkPermits;
  readonly #owner: CheckpointOwner;
  readonly #parts: CheckpointParts;
  /** A snapshot that covers this log index has been requested. */
  #requestedIndex = 0;
  /** The index and the term of the last applied checkpoint entry. */
  /** The last checkpoint that was skipped at startup. */
  #replayedIndex = 0;
  #checkpointIndex = 0;
  #checkpointTerm = 0;
  /** The checkpoint index and the term of the last digest proposal. */
  #digestIndex = 0;
  #digestTerm = 0;
  /** The tier's replay cost at the last checkpoint. */
  #loadBytesAtCheckpoint = 0;
  #askAtMs = 0;
  /** 0 on a new member and on a log member, which have no data of an earlier primary. */
  readonly #termAtStart: number;

  constructor(owner: CheckpointOwner, parts: CheckpointParts) {
    this.#owner = owner;
    this.#parts = parts;
    const { keyspace, ports, raft, identity, formatNegotiation } = parts;
    const { clusterId, shard } = identity;
    const { clock, peers, snapshots: files } = ports;
    const settledIndex = (): number => Math.min(raft.settledIndex, raft.durableIndex);
    const spaceIsShort = (): boolean => ports.disk.freeBytes < 2 * parts.limits.diskReserveBytes;
    const holdsTwo = (): boolean => this.#holdsTwo;
    const logIsShort = (): boolean => this.#logIsShort;
    const keyspaceDiffers = (): boolean => parts.convergence.differs;
    const ends = { settledIndex, spaceIsShort, holdsTwo, logIsShort, keyspaceDiffers };
    const sizes = {
      logBytes: () => parts.applier.bytesSinceCheckpoint,
      commandCount: () => owner.host.statistics.processed,
      lacksMemory: (bytes: number) => owner.host.clientMemory.lacksFree(bytes),
      isLeader: () => raft.role === 'leader',
      requestPermit: (nowMs: number) => this.permits.request(nowMs),
      freeBytes: () => Math.min(ports.disk.freeBytes, raft.minFreeBytes()),
    };
    this.#termAtStart = keyspace === null ? 0 : raft.term;
    this.permits = new BulkPermits(raft, peers);
    this.snapshots = new Snapshots(
      {
        clusterId,
        shard,
        keyspace,
        vectors: owner.vectors,
        clock,
        files,
        peers,
        formatNegotiation,
        ...ends,
        ...sizes,
      },
      this.#events(),
    );
  }

  tick(nowMs: number): void {
    this.#parts.ports.disk.holdFree(this.#heldBytes);
    this.#retainLog();
    this.snapshots.tick(nowMs);
    if (!this.#owner.serves) {
      this.#askIfFilled(nowMs);
      return;
    }
    this.#proposeDigest(nowMs);
    // A backfill writes no log, so nothing else would cause the snapshot that saves its graph.
    if (!this.snapshots.making && this.#owner.vectors.takeSnapshotRequest())
      this.request(Math.max(this.#requestedIndex, this.snapshots.confirmedIndex + 1));
    this.#proposeCheckpoint(nowMs);
  }

  /**
   * Requests a snapshot that covers the entry at `index`, however short the log is. The request does not survive a
   * failover, so the caller must repeat it if no snapshot appears.
   */
  request(index: number): void {
    this.#requestedIndex = index;
  }

  /** Called when the checkpoint entry at `index` is the last applied entry. */
  applied(index: number, term: number): void {
    const { caughtUpOnce, ahead } = this.#owner;
    this.#checkpointIndex = index;
    this.#checkpointTerm = term;
    this.#loadBytesAtCheckpoint = this.#parts.keyspace?.tier?.costs.replayBytes ?? 0;
    if (!caughtUpOnce && this.#termAtStart > 0 && term > this.#termAtStart)
      this.#parts.convergence.missedComparison(index);
    // Skip checkpoints that are replayed at startup, and those that the keyspace has already passed because this member
    // executed later commands as primary.
    if (!caughtUpOnce) this.#replayedIndex = index;
    if (!caughtUpOnce || ahead) return;
    const { shardTimeMs, membership, configIndex } = this.#parts.applier;
    this.#begin(index, term, shardTimeMs, configIndex, membership);
  }

  /** Called when the entry after the applied index, which has the digest of a checkpoint, is being applied. */
  digestApplied(digest: CheckpointDigest): void {
    const { applier, convergence, raft } = this.#parts;
    // A new primary may have logged the digest of its predecessor's checkpoint while this member was down.
    if (digest.index === this.#replayedIndex && this.#termAtStart > 0) {
      const term = raft.termAt(Math.max(applier.appliedIndex + 1, raft.firstIndex - 1));
      if (term > this.#termAtStart) convergence.missedComparison(digest.index);
    }
    this.snapshots.confirmed(digest);
  }

  /**
   * Returns a loader for the snapshot at `index` (by default the newest); null if there is none and the log is
   * complete.
   */
  restore(index = this.snapshots.newest?.index ?? 0): Restore | null {
    const { keyspace, ports } = this.#parts;
    const file = ports.snapshots.files.find((candidate) => candidate.index === index) ?? null;
    invariant(file !== null || index === 0, 'the snapshot that precedes the log exists');
    return file === null ? null : new Restore(ports.snapshots, file, keyspace, this.#owner.vectors);
  }

  /** Keeps compacted log for the change feed in the space that neither the log nor the next snapshot needs soon. */
  #retainLog(): void {
    const { disk } = this.#parts.ports;
    const { logRetentionBytes, caughtUpOnce } = this.#owner;
    // During startup the parameter is unknown or outdated, so it must not delete anything.
    const wantedBytes = Math.max(logRetentionBytes, caughtUpOnce ? 0 : disk.retainedBytes);
    disk.retain(wantedBytes, this.#nextBytes + this.#headroomBytes);
  }

  #events(): SnapshotsEvents {
    const { raft, ports } = this.#parts;
    const { events } = ports;
    return {
      sources: () => this.#holders(),
      taken: (meta) => raft.snapshotTaken(meta),
      fetched: (meta) => this.#install(meta),
      droppable: () => Math.min(raft.snapshotIndex, this.#parts.applier.appliedIndex),
      compact: (index) => {
        raft.compact(index);
        ports.disk.dropBefore(raft.firstIndex);
      },
      started: (index) => events.snapshotStarted(index),
      published: ({ index, sizeBytes }, tookMs) =>
        events.snapshotPublished(index, sizeBytes, tookMs),
      discarded: (index, reason) => events.snapshotDiscarded(index, reason),
      overflowed: (index) => this.request(Math.max(this.#requestedIndex, index)),
      damaged: () => this.#fallBack(),
      differs: (index) => events.snapshotDiffers(index),
      compared: (index, isEqual) => this.#parts.convergence.compared(index, isEqual),
    };
  }

  /** After a snapshot is lost, makes Raft offer the newest remaining readable one. */
  #fallBack(): void {
    const { raft, ports } = this.#parts;
    const { snapshots: files, events } = ports;
    for (let file = files.files.at(-1); file !== undefined; file = files.files.at(-1)) {
      try {
        const older = newestSnapshot(files);
        if (older !== null) raft.snapshotLost(older);
        return;
      } catch (error) {
        events.snapshotDiscarded(file.index, (error as Error).message);
        files.remove(file.index);
      }
    }
  }

  /** Returns the other voters in the order in which to ask for a snapshot: data followers, the leader, log members. */
  #holders(): readonly string[] {
    const { raft, identity } = this.#parts;
    const { id, leaderId, membership } = raft;
    const rank = (voter: string): number => {
      if (identity.logMembers.has(voter)) return 2;
      return voter === leaderId ? 1 : 0;
    };
    const others = membership.voters.filter((voter) => voter !== id);
    return others.sort((a, b) => rank(a) - rank(b));
  }

  /** Restarts the log and the keyspace from a fetched snapshot. */
  #install(meta: SnapshotMeta): void {
    const { raft, applier, ports } = this.#parts;
    if (!raft.install(meta, ports.clock.monotonicMs())) {
      // The log has passed this snapshot in the meantime, so treat it like a local one.
      if (meta.index <= raft.commitIndex) raft.snapshotTaken(meta);
      return;
    }
    this.snapshots.abandon('a snapshot from another member was installed');
    applier.begin(meta.index, this.restore(meta.index));
    ports.events.snapshotInstalled(meta.index);
    ports.wakeAtOnce();
  }

  /**
   * The disk space to reserve for the next snapshot, less what deleting older ones frees. Without a new snapshot the
   * log could not be compacted, and writes would be refused permanently.
   */
  get #heldBytes(): number {
    return Math.max(0, this.#nextBytes - this.snapshots.olderBytes);
  }

  /** An upper bound for the bytes that the next snapshot still needs. */
  get #nextBytes(): number {
    const { applier, keyspace } = this.#parts;
    const { newest, madeBytes } = this.snapshots;
    const grownBytes = (newest?.sizeBytes ?? 0) + applier.bytesSinceCheckpoint;
    return Math.max(0, Math.min(grownBytes, keyspace?.memoryBytes ?? Infinity) - madeBytes);
  }

  get #holdsTwo(): boolean {
    const { freeBytes } = this.#parts.ports.disk;
    return freeBytes + this.#heldBytes < this.#nextBytes + this.#headroomBytes;
  }

  /** Free space is low, so checkpoints come earlier, while the log can still grow until the snapshot is complete. */
  get #isShort(): boolean {
    return this.#logIsShort || this.#parts.raft.majorityFreeBytes() < this.#headroomBytes;
  }

  /** Free space is low on this member's own disk. */
  get #logIsShort(): boolean {
    return this.#parts.ports.disk.freeBytes < this.#headroomBytes;
  }

  get #headroomBytes(): number {
    const { totalBytes } = this.#parts.ports.disk;
    return Math.min(
      HEADROOM_LOGS * this.#parts.limits.snapshotLogBytes,
      MAX_HEADROOM_FRACTION * totalBytes,
    );
  }

  /** The next checkpoint should be proposed as soon as possible. */
  get isDue(): boolean {
    if (this.snapshots.making) return false;
    const isRequested = this.#requestedIndex > this.snapshots.confirmedIndex;
    if (isRequested || this.#missedLast) return true;
    const { bytesSinceCheckpoint } = this.#parts.applier;
    const costBytes = Math.max(
      bytesSinceCheckpoint + this.#loadBytes,
      FILLER_WEIGHT * this.#fillerBytes,
    );
    if (costBytes >= this.#dueBytes && !this.#rests) return true;
    return (
      bytesSinceCheckpoint + this.#fillerBytes >= this.#parts.limits.snapshotLogBytes &&
      this.#isShort
    );
  }

  /** An estimate of the disk space that small writes have left unused since the last checkpoint. */
  get #fillerBytes(): number {
    const { applier, ports } = this.#parts;
    const fromIndex = Math.max(this.#checkpointIndex, this.snapshots.newest?.index ?? 0);
    return Math.max(0, applier.appliedIndex - fromIndex) * ports.disk.maxFillerBytes;
  }

  /** A primary with smaller sectors does not know how long this member's log is. */
  #askIfFilled(nowMs: number): void {
    const { raft, ports, limits } = this.#parts;
    if (nowMs < this.#askAtMs || raft.role !== 'follower' || raft.leaderId === '') return;
    this.#askAtMs = nowMs + ASK_EVERY_MS;
    if (
      this.#owner.caughtUpOnce &&
      this.#logIsShort &&
      this.#fillerBytes >= limits.snapshotLogBytes
    )
      ports.peers.send(raft.leaderId, PEER_FRAME_COMPARE, NO_PAYLOAD);
  }

  /**
   * The last checkpoint is from an earlier term, and this member has no file for it. If the next checkpoint waited for
   * a whole interval, each restart during a scan would lengthen the log that the next restart replays.
   */
  get #missedLast(): boolean {
    if (this.#checkpointTerm === this.#parts.raft.term) return false;
    return this.#checkpointIndex > (this.snapshots.newest?.index ?? 0);
  }

  /**
   * The cost of the loads that a replay would repeat, in bytes of log. Small changes to cold values make a short log.
   */
  get #loadBytes(): number {
    return (this.#parts.keyspace?.tier?.costs.replayBytes ?? 0) - this.#loadBytesAtCheckpoint;
  }

  /** Bytes of log after which the next checkpoint is due. */
  get #dueBytes(): number {
    const { snapshotLogBytes, snapshotLogPercent } = this.#parts.limits;
    const shareBytes = ((this.#parts.keyspace?.memoryBytes ?? 0) * snapshotLogPercent) / 100;
    // A snapshot saves little during a migration: imported keys are no smaller than in the log, and others soon leave.
    if (this.#owner.slotMigration.isMigrating) return snapshotLogBytes + 2 * shareBytes;
    return Math.max(snapshotLogBytes, shareBytes);
  }

  /**
   * Whether to delay the next checkpoint. Heavy writes to a small keyspace would otherwise cause back-to-back
   * snapshots. Loads get no such delay, because a few kilobytes of log can repeat them for any length of time.
   */
  get #rests(): boolean {
    if (this.#loadBytes >= this.#dueBytes) return false;
    const { applier, raft, ports, limits } = this.#parts;
    const restMs = (this.snapshots.lastTookMs * limits.snapshotRestPercent) / 100;
    if (ports.clock.monotonicMs() - this.snapshots.lastMadeMs >= restMs) return false;
    const allowedBytes = RESTED_FREE_FRACTION * raft.minFreeBytes();
    return (
      applier.bytesSinceCheckpoint < Math.min(RESTED_LOGS * limits.snapshotLogBytes, allowedBytes)
    );
  }

  #proposeCheckpoint(nowMs: number): void {
    const owner = this.#owner;
    const { raft, applier } = this.#parts;
    if (!this.isDue || owner.proposing || raft.transferring) return;
    // A slot import may have staged keys that must not be in a snapshot.
    if (owner.slotMigration.migrations.holdsCheckpoint || !owner.closeBatch()) return;
    const index = raft.propose(KIND_CHECKPOINT, NO_PAYLOAD, nowMs);
    if (index === 0) return;
    this.#begin(index, raft.term, applier.shardTimeMs, raft.configIndex, raft.membership);
  }

  #begin(
    index: number,
    term: number,
    shardTimeMs: number,
    configIndex: number,
    membership: Raft['membership'],
  ): void {
    const { settings, formatLevel, slotMigration } = this.#owner;
    const { ownership } = this.#parts;
    this.snapshots.begin({
      index,
      term,
      configIndex,
      membership,
      shardTimeMs,
      settings: settings === null ? NO_PAYLOAD : encodeSettings(settings),
      ownership: ownership.logged ? encodeOwnership(ownership.ranges) : NO_PAYLOAD,
      formatLevel,
      migrations: slotMigration.ledger.encode(),
    });
  }

  /** Proposes the digest of a finished scan, including one that a previous primary did not log. */
  #proposeDigest(nowMs: number): void {
    const digest = this.snapshots.unconfirmed;
    if (digest === null) return;
    const { raft } = this.#parts;
    const { term } = raft;
    if (this.#digestIndex === digest.index && this.#digestTerm === term) return;
    if (raft.propose(KIND_DIGEST, encodeDigest(digest), nowMs) === 0) return;
    this.#digestIndex = digest.index;
    this.#digestTerm = term;
  }
}
