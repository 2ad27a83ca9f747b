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
 * - An entry that loads many cold values is applied over several event-loop iterations. No client may read the keyspace
 *   until `isMidEntry` is false again.
 */
import { invariant } from '#base/invariant.ts';
import { type DecoderEvents, EntryDecoder } from '#storage/feed/decoder.ts';
import {
  decodeSettings,
  EFFECTS_HEADER_BYTES,
  KIND_CHECKPOINT,
  KIND_EFFECTS,
  KIND_REWIND,
  KIND_SETTINGS,
  type Settings,
} from '#storage/feed/payload.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { ENTRY_CONFIG, type Entry, entryBytes } from '#protocol/log/entry.ts';
import { decodeMembership, type Membership } from '#node/raft/membership.ts';
import type { Disk } from '#node/shard/ports.ts';
import type { Restore } from '#node/shard/snapshots/restore.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import type { Batches } from './batches.ts';
import { EntriesAhead } from './entries-ahead.ts';
import { KeyspaceSink } from './keyspace-sink.ts';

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

export interface EntryApplierEvents extends DecoderEvents {
  settings(settings: Settings): void;
  /** The entry at `index` has set the shard time back. */
  rewound(index: number): void;
  /** This checkpoint entry is committed and applied, and the keyspace is in exactly that state. */
  checkpoint(index: number, term: number): void;
  /** Entry `index` of `term` is committed and applied. */
  applied(index: number, term: number): void;
  /** Effects executed here were replaced by another leader's: the owner must call {@link EntryApplier.rebuild}. */
  lost(): void;
  /** The keyspace must not change now. The owner calls {@link EntryApplier.run} again when it may. */
  mustWait(): boolean;
  /** The keyspace is between two entries, and the next one is about to be applied. */
  beforeEntry(): void;
}

/** The most committed entries that are queued in memory. A larger backlog is read from disk again. */
const MAX_BACKLOG_ENTRIES = 10_000;
/** The entry bytes read and applied in one slice (about a millisecond), so that other work can run in between. */
const SLICE_BYTES = 1 << 20;
/** The most entry bytes that stay queued while the applier waits. */
const MAX_WAITING_BYTES = 8 << 20;
/** An entry counts as long after this many slices of loads, which take about 20 ms each. */
const LONG_ENTRY_SLICES = 5;

export class EntryApplier {
  appliedIndex: number;
  /** Everything up to here is known to be committed. */
  committedIndex: number;
  readonly #decoder: EntryDecoder;
  /** Applies effects to the keyspace; null on a log member. */
  readonly #sink: KeyspaceSink | null;
  readonly #log: DurableLog;
  /** Null on a log member. */
  readonly #keyspace: Keyspace | null;
  /** Null without data tiering. */
  readonly #ahead: EntriesAhead | null;
  readonly #batches: Batches;
  readonly #events: EntryApplierEvents;
  /** Committed entries from Raft in ascending order. Those from `#queueAt` on are not applied yet. */
  #queue: Entry[] = [];
  #queueAt = 0;
  #rebuildUpTo = 0;
  /** The partly applied entry, and the number of its slices so far. */
  #paused: { readonly entry: Entry; slices: number } | null = null;
  /** The snapshot that is being loaded. No entry is applied until it is complete. */
  #restore: Restore | null = null;
  /** Bytes of entries applied since the last checkpoint. */
  bytesSinceCheckpoint = 0;
  /** The least that an empty effects entry adds to that, so that idle entries cannot fill a disk. */
  emptyEntryBytes = 0;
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
    const tier = keyspace?.tier ?? null;
    this.#ahead = tier === null ? null : new EntriesAhead(tier);
    this.#batches = batches;
    this.#events = events;
    this.#decoder = new EntryDecoder(events);
    this.#sink = keyspace === null ? null : new KeyspaceSink(keyspace, this.#decoder);
  }

  /** The highest time that an entry has carried since the last rewind, in milliseconds since the Unix epoch (rule W8). */
  get shardTimeMs(): number {
    return this.#decoder.shardTimeMs;
  }

  set shardTimeMs(timeMs: number) {
    this.#decoder.shardTimeMs = timeMs;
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

  /** The keyspace holds only a part of an entry's effects. */
  get isMidEntry(): boolean {
    return this.#paused !== null;
  }

  /** Like {@link isMidEntry}, and readers have waited long enough. */
  get isMidLongEntry(): boolean {
    return this.#paused !== null && this.#paused.slices >= LONG_ENTRY_SLICES;
  }

  /** Allows the next slice of loads. Call it in each event-loop iteration, after parked commands were retried. */
  turnStarted(): void {
    this.#ahead?.startSlice();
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
    if (this.#keyspace?.needsCompaction === true && !this.#keyspace.recording) {
      // The waiting entries are read from disk afterward, so that they take no memory.
      this.#forgetQueue();
      return true;
    }
    if (this.#mustWait) return this.#waitWithQueue();
    if (this.#mustYield) return true;
    if (this.#paused !== null) return this.#resume(this.#paused);
    const next = this.appliedIndex + 1;
    const head = this.#queueAt < this.#queue.length ? this.#queue[this.#queueAt].index : 0;
    return head === next ? this.#runQueue() : this.#runDisk(next, head);
  }

  /** Discards the keyspace. {@link run} then reloads it from `restore`, if given, and replays the log. */
  rebuild(restore: Restore | null): void {
    this.#keyspace?.clear();
    this.#ahead?.reset();
    this.#sink?.reset();
    this.#paused = null;
    this.#batches.abandon();
    this.#forgetQueue();
    this.appliedIndex = 0;
    this.bytesSinceCheckpoint = 0;
    this.#rebuildUpTo = this.committedIndex;
    this.#restore = restore;
    this.#decoder.reset();
  }

  /** Starts from the snapshot at `index`, at startup or after a snapshot from another member was installed. */
  begin(index: number, restore: Restore | null): void {
    this.rebuild(restore);
    this.committedIndex = index;
    this.#rebuildUpTo = index;
  }

  #runRestore(restore: Restore): boolean {
    // Spills leave gaps in the arena even while a snapshot loads.
    if (this.#keyspace?.needsCompaction === true) return true;
    if (this.#ahead?.lacksMemory === true || !restore.isReady()) return false;
    const head = restore.step();
    if (head === null) return true;
    this.#restore = null;
    this.#begins(head);
    return !this.caughtUp;
  }

  #begins(head: SnapshotHead): void {
    const { index, membership, configIndex, settings } = head;
    this.appliedIndex = index;
    this.membership = membership;
    this.configIndex = configIndex;
    if (settings.length > 0) this.#events.settings(decodeSettings(settings));
    this.#decoder.begin(head);
  }

  /** A primary has already executed its entries. */
  get #mustWait(): boolean {
    return this.#keyspace?.recording === false && this.#events.mustWait();
  }

  /** This event-loop iteration has used its slice of loads. A paused entry always has. */
  get #mustYield(): boolean {
    return this.#ahead?.isSliceOver === true && this.#keyspace?.recording === false;
  }

  #resume(paused: { readonly entry: Entry; slices: number }): true {
    paused.slices++;
    // The last slice also ends the iteration, so that parked reads run before the next entry can pause.
    this.#ahead?.endSlice();
    if (this.#sink?.resume() === true) {
      this.#sink.reset();
      this.#paused = null;
      this.#finish(paused.entry, false);
    }
    return true;
  }

  #runQueue(): boolean {
    let bytes = 0;
    while (this.#queueAt < this.#queue.length) {
      if (!this.#isReady(this.#queue, this.#queueAt)) return this.#waitWithQueue();
      const entry = this.#queue[this.#queueAt];
      bytes += entry.payload.length;
      if (!this.#apply(entry)) return true;
      this.#queueAt++;
      if (this.#queueAt === this.#queue.length) break;
      if (bytes > SLICE_BYTES || this.#mustYield) return true;
    }
    this.#forgetQueue();
    return !this.caughtUp;
  }

  /** False if the entry must wait for woken readers, a snapshot or the tier. */
  #isReady(entries: readonly Entry[], at: number): boolean {
    this.#events.beforeEntry();
    if (this.#mustWait) return false;
    if (this.#ahead === null || this.#keyspace?.recording === true) return true;
    return this.#ahead.isReady(entries, at);
  }

  /** Drops a long queue, which is read from disk again. Returns false, because nothing can be applied now. */
  #waitWithQueue(): false {
    let bytes = 0;
    for (let at = this.#queueAt; at < this.#queue.length && bytes <= MAX_WAITING_BYTES; at++) {
      bytes += this.#queue[at].payload.length;
    }
    if (bytes > MAX_WAITING_BYTES) this.#forgetQueue();
    return false;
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
    if (this.#ahead?.isWaiting === true && this.#keyspace?.recording === false) {
      return this.#waitWithQueue();
    }
    const entries = this.#log.read(next, last + 1, SLICE_BYTES);
    invariant(entries.length > 0 && entries[0].index === next, 'a committed entry can be read');
    for (let at = 0; at < entries.length; at++) {
      if (!this.#isReady(entries, at)) return this.#waitWithQueue();
      if (!this.#apply(entries[at]) || this.#mustYield) return true;
    }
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
    this.#decoder.decode(entry, outcome === 'foreign' ? this.#sink : null);
    if (this.#sink?.isPaused === true) {
      const { index, term, kind } = entry;
      const payload = new Uint8Array(entry.payload);
      this.#sink.move(entry.payload, payload);
      this.#paused = { entry: { index, term, kind, payload }, slices: 1 };
    } else {
      this.#finish(entry, outcome === 'executed');
    }
    return true;
  }

  #finish(entry: Entry, wasExecuted: boolean): void {
    this.#ahead?.countLoads(entry);
    this.#applyMemberState(entry);
    this.appliedIndex = entry.index;
    this.bytesSinceCheckpoint =
      entry.kind === KIND_CHECKPOINT ? 0 : this.bytesSinceCheckpoint + this.#countedBytes(entry);
    if (entry.kind === KIND_CHECKPOINT) this.#events.checkpoint(entry.index, entry.term);
    if (wasExecuted) this.#batches.advance(entry.index);
    this.#events.applied(entry.index, entry.term);
  }

  #countedBytes(entry: Entry): number {
    const isEmpty = entry.kind === KIND_EFFECTS && entry.payload.length === EFFECTS_HEADER_BYTES;
    return Math.max(entryBytes(entry), isEmpty ? this.emptyEntryBytes : 0);
  }

  /** Applies the entries that concern only members, and that the decoder therefore ignores. */
  #applyMemberState({ index, kind, payload }: Entry): void {
    if (kind === KIND_SETTINGS) {
      this.#events.settings(decodeSettings(payload));
    } else if (kind === KIND_REWIND) {
      this.#events.rewound(index);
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
}
