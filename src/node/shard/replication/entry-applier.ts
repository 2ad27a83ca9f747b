/**
 * Applies committed log entries to this member's state: the keyspace (on data members), settings, membership, slots and
 * shard time. It starts from a snapshot if there is one.
 *
 * Invariants (rules W4 and W6 in docs/internals/write-path.md):
 * - Entries are applied in order and only when committed. Each is applied once, unless the keyspace is rebuilt.
 *   `appliedIndex` never exceeds the commit index.
 * - Effects that this member executed as primary are not applied again. If another leader's entry replaced them, they
 *   are undone; if that is impossible, the keyspace is rebuilt from the snapshot and the log (W6).
 * - An execution unit that spans several entries is applied when its last entry is committed, or not at all (W4).
 * - No entry is applied to a partially loaded snapshot: `appliedIndex` stays 0 until loading ends.
 */
import { ByteWriter } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { SlotRange } from '#node/cluster/descriptor.ts';
import type { Keyspace } from '#node/keyspace/keyspace.ts';
import { ENTRY_CONFIG, type Entry, entryBytes, levelOf } from '#node/raft/entry.ts';
import { decodeMembership, type Membership } from '#node/raft/membership.ts';
import type { Disk } from '#node/shard/ports.ts';
import type { Restore } from '#node/shard/snapshots/restore.ts';
import type { SnapshotHead } from '#node/snapshot/format.ts';
import type { Batches } from './batches.ts';
import {
  type CheckpointDigest,
  decodeDigest,
  decodeEffectsHeader,
  decodeOwnership,
  decodeSettings,
  EFFECTS_HEADER_BYTES,
  FIRST_PART,
  KIND_CHECKPOINT,
  KIND_DIGEST,
  KIND_EFFECTS,
  KIND_GENERATION,
  KIND_LEVEL_2,
  KIND_LEVEL_3,
  KIND_LEVEL_4,
  KIND_LEVEL_5,
  KIND_LEVEL_6,
  KIND_MIGRATION,
  KIND_MIGRATION_PIECE,
  KIND_OWNERSHIP,
  KIND_SETTINGS,
  LAST_PART,
  type Settings,
} from './payload.ts';

/** The log on disk, from which the keyspace can be rebuilt. */
export interface DurableLog {
  /** Entries up to here can be read. */
  readonly durableIndex: number;
  /** Entries [from, toExclusive), at least one, then as many as fit `maxBytes`. */
  read(from: number, toExclusive: number, maxBytes: number): readonly Entry[];
}

export function durableLog(disk: Disk, raft: { readonly durableIndex: number }): DurableLog {
  return {
    get durableIndex(): number {
      return raft.durableIndex;
    },
    read: (from, toExclusive, maxBytes) => disk.read(from, toExclusive, maxBytes),
  };
}

export interface EntryApplierEvents {
  settings(settings: Settings): void;
  /** The slots that the shard owns; null if no applied entry has set them yet. */
  ownership(slots: readonly SlotRange[] | null): void;
  /** The slot migration state of a snapshot (`#node/migration`); null resets it. */
  migrationState(state: Uint8Array | null): void;
  /** Applies a slot migration entry. Returns a lower bound for the shard time, or 0. */
  migrationEntry(payload: Uint8Array): number;
  migrationPiece(payload: Uint8Array): void;
  /** Later entries may use this format level; 0 if no applied entry has announced one. */
  formatLevel(level: number): void;
  /** This checkpoint entry is committed and applied, and the keyspace is in exactly that state. */
  checkpoint(index: number, term: number): void;
  digest(digest: CheckpointDigest): void;
  /** Entry `index` of `term` is committed and applied. */
  applied(index: number, term: number): void;
  /** Effects executed here were replaced by another leader's: the owner must call {@link EntryApplier.rebuild}. */
  lost(): void;
}

/** The entry kinds that announce a format level. */
const ANNOUNCEMENTS = new Set([
  KIND_LEVEL_2,
  KIND_LEVEL_3,
  KIND_LEVEL_4,
  KIND_LEVEL_5,
  KIND_LEVEL_6,
]);
/** The most committed entries that are queued in memory. A larger backlog is read from disk again. */
const MAX_BACKLOG_ENTRIES = 10_000;
/** The entry bytes read and applied in one slice (about a millisecond), so that other work can run in between. */
const SLICE_BYTES = 1 << 20;

export class EntryApplier {
  appliedIndex: number;
  /** Everything up to here is known to be committed. */
  committedIndex: number;
  /** The highest time that an entry carried, in milliseconds since the Unix epoch (rule W8). */
  shardTimeMs = 0;
  readonly #log: DurableLog;
  /** Null on a log member. */
  readonly #keyspace: Keyspace | null;
  readonly #batches: Batches;
  readonly #events: EntryApplierEvents;
  /** Committed entries from Raft in ascending order. Those from `#queueAt` on are not applied yet. */
  #queue: Entry[] = [];
  #queueAt = 0;
  #parts: ByteWriter | null = null;
  #rebuildUpTo = 0;
  /** The snapshot that is being loaded. No entry is applied until it is complete. */
  #restore: Restore | null = null;
  /** Bytes of entries applied since the last checkpoint. */
  bytesSinceCheckpoint = 0;
  /** The membership as of the last applied entry, and the index of its config entry (0 for the initial membership). */
  membership: Membership;
  configIndex = 0;

  /** @param initial the membership before the first entry. */
  constructor(
    initial: Membership,
    log: DurableLog,
    keyspace: Keyspace | null,
    batches: Batches,
    events: EntryApplierEvents,
  ) {
    this.membership = initial;
    this.appliedIndex = 0;
    this.committedIndex = 0;
    this.#log = log;
    this.#keyspace = keyspace;
    this.#batches = batches;
    this.#events = events;
  }

  /** All that is known to be committed is applied. */
  get caughtUp(): boolean {
    return this.appliedIndex === this.committedIndex && this.#restore === null;
  }

  /** The keyspace has not yet reached the index that was committed when {@link rebuild} was called. */
  get rebuilding(): boolean {
    return this.appliedIndex < this.#rebuildUpTo || this.#restore !== null;
  }

  /** A snapshot is being loaded. Entries that are committed meanwhile are read from disk afterward. */
  get loading(): boolean {
    return this.#restore !== null;
  }

  /** The payloads of entries up to this index are no longer needed. */
  get releasedIndex(): number {
    const kept = this.#queueAt < this.#queue.length;
    return kept ? this.#queue[this.#queueAt].index - 1 : this.committedIndex;
  }

  /** Receives newly committed entries from Raft, in order and once each. */
  committed(entries: readonly Entry[]): void {
    for (const entry of entries) {
      invariant(entry.index === this.committedIndex + 1, 'entries are committed in order');
      this.committedIndex = entry.index;
      // While a snapshot is loading, the queue would grow without bound.
      if (this.#restore === null) this.#queue.push(entry);
    }
    if (this.#queue.length - this.#queueAt > MAX_BACKLOG_ENTRIES) this.#forgetQueue();
  }

  /** Applies one slice of what is committed. True when there is more to do. */
  run(): boolean {
    if (this.#restore !== null) return this.#runRestore(this.#restore);
    if (this.caughtUp) return false;
    const next = this.appliedIndex + 1;
    const head = this.#queueAt < this.#queue.length ? this.#queue[this.#queueAt].index : 0;
    return head === next ? this.#runQueue() : this.#runDisk(next, head);
  }

  /** Discards the keyspace. {@link run} then reloads it from `restore`, if given, and replays the log. */
  rebuild(restore: Restore | null): void {
    this.#keyspace?.clear();
    this.#batches.abandon();
    this.#parts = null;
    this.#forgetQueue();
    this.appliedIndex = 0;
    this.bytesSinceCheckpoint = 0;
    this.#rebuildUpTo = this.committedIndex;
    this.#restore = restore;
    this.#events.ownership(null);
    this.#events.migrationState(null);
    this.#events.formatLevel(0);
  }

  /** Starts from the snapshot at `index`, at startup or after a snapshot from another member was installed. */
  begin(index: number, restore: Restore | null): void {
    this.rebuild(restore);
    this.committedIndex = index;
    this.#rebuildUpTo = index;
  }

  #runRestore(restore: Restore): boolean {
    const head = restore.step();
    if (head === null) return true;
    this.#restore = null;
    this.#begins(head);
    return !this.caughtUp;
  }

  #begins(head: SnapshotHead): void {
    const { index, shardTimeMs, membership, configIndex, settings, ownership, formatLevel } = head;
    this.appliedIndex = index;
    if (shardTimeMs > this.shardTimeMs) this.shardTimeMs = shardTimeMs;
    this.membership = membership;
    this.configIndex = configIndex;
    if (settings.length > 0) this.#events.settings(decodeSettings(settings));
    if (ownership.length > 0) this.#events.ownership(decodeOwnership(ownership));
    this.#events.migrationState(head.migrations);
    this.#events.formatLevel(formatLevel);
  }

  #runQueue(): boolean {
    let bytes = 0;
    while (this.#queueAt < this.#queue.length) {
      const entry = this.#queue[this.#queueAt];
      bytes += entry.payload.length;
      if (!this.#apply(entry)) return true;
      this.#queueAt++;
      if (bytes > SLICE_BYTES) return true;
    }
    this.#forgetQueue();
    return !this.caughtUp;
  }

  #forgetQueue(): void {
    this.#queue = [];
    this.#queueAt = 0;
  }

  /**
   * Applies committed entries from disk, up to the queue's first index `head` (0: to the end). Returns true if there is
   * more to do, and false if the entries are not on disk yet.
   */
  #runDisk(next: number, head: number): boolean {
    const committed = head === 0 ? this.committedIndex : head - 1;
    const last = Math.min(committed, this.#log.durableIndex);
    if (last < next) return false;
    const entries = this.#log.read(next, last + 1, SLICE_BYTES);
    invariant(entries.length > 0 && entries[0].index === next, 'a committed entry can be read');
    for (const entry of entries) if (!this.#apply(entry)) return true;
    return !this.caughtUp;
  }

  /** Returns false, without applying the entry, if the keyspace must be rebuilt first. */
  #apply(entry: Entry): boolean {
    let outcome = this.#batches.classify(entry.index, entry.term);
    if (outcome === 'lost') {
      if (!this.#undoLost()) {
        this.#events.lost();
        return false;
      }
      outcome = 'foreign';
    }
    if (entry.kind === KIND_EFFECTS) {
      this.#applyEffectsEntry(entry.payload, outcome === 'foreign');
    } else {
      this.#parts = null; // Discard a unit whose leader failed before its last part.
      this.#applyOther(entry);
    }
    this.appliedIndex = entry.index;
    this.bytesSinceCheckpoint =
      entry.kind === KIND_CHECKPOINT ? 0 : this.bytesSinceCheckpoint + entryBytes(entry);
    if (entry.kind === KIND_CHECKPOINT) this.#events.checkpoint(entry.index, entry.term);
    if (outcome === 'executed') this.#batches.advance(entry.index);
    this.#events.applied(entry.index, entry.term);
    return true;
  }

  #applyEffectsEntry(payload: Uint8Array, isForeign: boolean): void {
    if (payload.length < EFFECTS_HEADER_BYTES) {
      this.#keyspace?.conflicts.report(null, 'entry skipped: the effects header is missing');
      return;
    }
    const { shardTimeMs, flags } = decodeEffectsHeader(payload);
    if (shardTimeMs > this.shardTimeMs) this.shardTimeMs = shardTimeMs;
    if (isForeign) this.#applyEffects(payload, flags);
  }

  #applyOther({ index, kind, payload }: Entry): void {
    if (kind === KIND_SETTINGS) {
      this.#events.settings(decodeSettings(payload));
    } else if (kind === KIND_OWNERSHIP) {
      this.#events.ownership(decodeOwnership(payload));
    } else if (ANNOUNCEMENTS.has(kind)) {
      this.#events.formatLevel(levelOf(kind));
    } else if (kind === KIND_MIGRATION || kind === KIND_GENERATION) {
      this.shardTimeMs = Math.max(this.shardTimeMs, this.#events.migrationEntry(payload));
    } else if (kind === KIND_MIGRATION_PIECE) {
      this.#events.migrationPiece(payload);
    } else if (kind === KIND_DIGEST) {
      this.#events.digest(decodeDigest(payload));
    } else if (kind === ENTRY_CONFIG) {
      this.membership = decodeMembership(payload);
      this.configIndex = index;
    }
  }

  /**
   * Undoes all uncommitted effects that this member executed. Returns false if the keyspace must be rebuilt instead.
   */
  #undoLost(): boolean {
    const undone = this.#keyspace?.undo(this.#batches.numberBeforeInFlight) ?? false;
    if (undone) this.#batches.abandon();
    return undone;
  }

  #applyEffects(payload: Uint8Array, flags: number): void {
    const keyspace = this.#keyspace;
    if (keyspace === null) return;
    keyspace.nowMs = this.shardTimeMs;
    if (flags === (FIRST_PART | LAST_PART)) {
      this.#parts = null;
      keyspace.apply(payload, EFFECTS_HEADER_BYTES, payload.length);
      return;
    }
    if ((flags & FIRST_PART) !== 0) this.#parts = new ByteWriter(payload.length * 2);
    if (this.#parts === null) {
      keyspace.conflicts.report(
        null,
        'entry skipped: the first part of its execution unit is missing',
      );
      return;
    }
    this.#parts.raw(payload, EFFECTS_HEADER_BYTES, payload.length);
    if ((flags & LAST_PART) === 0) return;
    keyspace.apply(this.#parts.bytes, 0, this.#parts.length);
    this.#parts.clear();
    this.#parts = null;
  }
}
