/**
 * Manages a member's snapshot files. It creates them from the keyspace at the shard's checkpoints or fetches them from
 * another member, and it deletes the older files and log entries that they replace
 * (docs/internals/snapshots-and-backups.md). A file is published when it durably gets its final name.
 *
 * - At a checkpoint entry, a data member scans its keyspace in small steps into a temporary file. It publishes the file
 *   if its digest equals the one that the primary commits to the log.
 * - A log member waits for that committed digest, and then fetches, verifies and publishes another member's file. So
 *   does a data member whose keyspace differs from the primary's.
 * - Any member fetches a file if the leader has compacted entries that it lacks.
 *
 * Invariants:
 * - A file covers only committed entries. A file that this member creates is published only when the checkpoint entry
 *   is on its own disk. A fetched file is deleted if it is known to differ from the committed digest.
 * - A member keeps two files and the log after the older one, or only one file if disk space is low. A file that
 *   another member is reading is kept, together with the log after it.
 * - A scan is abandoned when the keyspace may no longer match the log: at a step-down, and when the keyspace is
 *   rebuilt.
 */
import type { Clock } from '#base/clock.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { SnapshotMeta } from '#node/raft/snapshot.ts';
import { TimeSlices } from '#node/shard/time-slices.ts';
import type { Peers, SnapshotFile, SnapshotFiles, SnapshotSink } from '#node/shard/ports.ts';
import type { FormatNegotiation } from '#node/shard/replication/format-negotiation.ts';
import type { CheckpointDigest } from '#storage/feed/payload.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { SnapshotWriter } from '#storage/snapshot/writer.ts';
import type { VectorStore } from '#engine/vectors/store.ts';
import { type Fetched, SnapshotFetch } from './fetch.ts';
import { decodeSnapshotFrame } from './frames.ts';
import { type Load, SnapshotPace } from './pace.ts';
import { SnapshotServer } from './serve.ts';

/** The records between two checks of the time. */
const SCAN_RECORDS = 128;
/** A scan does not yield while more deleted data than this waits to be freed. */
const MAX_DEAD_BYTES = 1 << 20;
/** The scan pauses while more than this is encoded but not written. */
const MAX_PENDING_BYTES = 4 << 20;
/** A change to a key that the scan has not reached encodes the old value at once, so changes pause above this. */
const BACKLOG_BYTES = 8 << 20;
/** How long a file is kept for a reader outside the cluster, such as a backup job. It does not need the log. */
const HELD_MS = 60_000;
/** A fetch without progress for this long can be replaced by a fetch of another file. */
const FETCH_STUCK_MS = 5000;
/** How long a log member waits for others to publish a file, and before it retries a failed fetch. */
const FETCH_PAUSE_MS = 500;
const KEPT_FILES = 2;

/** The header fields that describe the state at a checkpoint. */
export type CheckpointHead = Omit<SnapshotHead, 'clusterId' | 'shard' | 'libraries' | 'scripts'>;

export interface SnapshotsOptions extends Load {
  readonly clusterId: string;
  readonly shard: string;
  /** Null on a log member: it fetches its files. */
  readonly keyspace: Keyspace | null;
  readonly vectors: VectorStore;
  readonly clock: Clock;
  readonly files: SnapshotFiles;
  readonly peers: Peers;
  readonly formatNegotiation: FormatNegotiation;
  /** Entries up to this index are on this member's disk, as is the term in which they are known to be committed. */
  readonly settledIndex: () => number;
  /** Disk space is low, so no files are kept for readers outside the cluster. */
  readonly spaceIsShort: () => boolean;
  /** The disk has no space for a third file. */
  readonly holdsTwo: () => boolean;
  /** The log will soon run out of space, so less of it is kept. */
  readonly logIsShort: () => boolean;
  /** The least free disk space of any voter that this member knows about. */
  readonly freeBytes: () => number;
  /** The process cannot afford this much more memory. */
  readonly lacksMemory: (bytes: number) => boolean;
  /** The keyspace differs from the primary's, so the next file is fetched instead of created. */
  readonly keyspaceDiffers: () => boolean;
}

export interface SnapshotsEvents {
  /** Members that hold files, the likeliest first. */
  sources(): readonly string[];
  /** A new file is durable, the newest of this member's. */
  taken(meta: SnapshotMeta): void;
  /** The snapshot that the leader offered is available, and the log can restart after it. */
  fetched(meta: SnapshotMeta): void;
  /**
   * The index up to which the log is needed neither by Raft, which has a newer snapshot, nor to update the keyspace.
   */
  droppable(): number;
  /** Entries up to `index` are to be dropped. */
  compact(index: number): void;
  started(index: number): void;
  published(file: SnapshotFile, tookMs: number): void;
  discarded(index: number, reason: string): void;
  /** The snapshot is discarded for lack of memory, and should be repeated. */
  overflowed(index: number): void;
  /** A local file became unreadable and was deleted. */
  damaged(): void;
  /** This member's keyspace, or a fetched file, differs from the primary's data at the same entry. */
  differs(index: number): void;
  /** The digest of this member's own keyspace at a checkpoint was compared with the committed one. */
  compared(index: number, isEqual: boolean): void;
}

/** A snapshot that is being created from this member's keyspace. */
interface Making {
  readonly head: CheckpointHead;
  readonly writer: SnapshotWriter;
  readonly sink: SnapshotSink;
  readonly startedMs: number;
  readonly sizeBytes: () => number;
  state: 'scanning' | 'scanned' | 'publishing';
  /** One command or entry has encoded more than fits in memory, so the file was discarded. */
  hasOverflowed: boolean;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #slices: TimeSlices;
  readonly #pace: SnapshotPace;
  readonly #events: SnapshotsEvents;
  readonly #server: SnapshotServer;
  #making: Making | null = null;
  /** The scan itself is encoding, which a repeated snapshot would have to do again. */
  #isInStep = false;
  /** The newest digest that was committed. */
  #digest: CheckpointDigest = { index: 0, digest: '' };
  #fetch: SnapshotFetch | null = null;
  /** The earliest time at which a log member may fetch the file for that digest. */
  #fetchAtMs = -Infinity;
  /** By snapshot index: the time until which the file is kept for a reader outside the cluster. */
  readonly #heldUntilMs = new Map<number, number>();
  /** The wall-clock time of the last snapshot created since startup, in seconds since the epoch; 0 for none. */
  lastMadeSeconds = 0;
  /** The same in monotonic milliseconds, and the duration of that snapshot. */
  lastMadeMs = 0;
  lastTookMs = 0;
  /** The number of snapshots created since startup. */
  madeCount = 0;
  /** The number of created or fetched snapshots whose digest differed from the primary's. */
  mismatches = 0;

  constructor(options: SnapshotsOptions, events: SnapshotsEvents) {
    this.#options = options;
    this.#events = events;
    this.#pace = new SnapshotPace(options);
    this.#slices = new TimeSlices(options.clock, () => this.#scanStep());
    this.#server = new SnapshotServer(options, {
      released: () => this.#retain(),
      unreadable: (index, reason) => this.lose(index, reason),
    });
  }

  /** The file that is being created from the keyspace, with its size so far; null if there is none. */
  get running(): SnapshotFile | null {
    if (this.#making === null) return null;
    const { index, term } = this.#making.head;
    return { index, term, sizeBytes: this.#making.sizeBytes() };
  }

  /** A scan is in progress, or has finished and waits for its digest. */
  get making(): boolean {
    return this.#making !== null;
  }

  /** The monotonic time at which the running snapshot started; null if none is running. */
  get makingSinceMs(): number | null {
    return this.#making?.startedMs ?? null;
  }

  /** A scan is in progress. */
  get scanning(): boolean {
    return this.#making?.state === 'scanning';
  }

  /** The keyspace must not change until the disk has caught up with the scan. */
  get isBacklogged(): boolean {
    return this.#making !== null && this.#making.sink.pendingBytes > BACKLOG_BYTES;
  }

  /** A fetch is in progress; ticks request its chunks. */
  get fetching(): boolean {
    return this.#fetch !== null;
  }

  /** The published files, in ascending order of index. */
  get files(): readonly SnapshotFile[] {
    return this.#options.files.files;
  }

  /** The index of the newest checkpoint whose digest is committed. */
  get confirmedIndex(): number {
    return this.#digest.index;
  }

  get newest(): SnapshotFile | null {
    return this.#options.files.files.at(-1) ?? null;
  }

  /** The total size of all files except the newest, which can be deleted to make space for the next. */
  get olderBytes(): number {
    return this.files.slice(0, -1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** The current size of the file that is being created. */
  get madeBytes(): number {
    return this.#making?.sizeBytes() ?? 0;
  }

  /** The digest of a finished scan, which the leader must log; null if no scan waits for confirmation. */
  get unconfirmed(): CheckpointDigest | null {
    const making = this.#making;
    if (making?.state !== 'scanned') return null;
    return { index: making.head.index, digest: making.writer.digest };
  }

  /** Starts a snapshot. The keyspace must be exactly as of the checkpoint entry `head.index`. */
  begin(head: CheckpointHead): void {
    const { keyspace, files, clock, clusterId, shard } = this.#options;
    if (keyspace === null || this.#making?.head.index === head.index) return;
    if (this.#options.keyspaceDiffers()) return;
    // A snapshot that is being scanned or published continues. One that was never confirmed is replaced.
    if (this.#making !== null && this.#making.state !== 'scanned') return;
    this.#abandonMaking('superseded by a later checkpoint');
    this.#freeSpace();
    const sink = files.create(head.index, head.term);
    let sizeBytes = 0;
    const whole = {
      ...head,
      clusterId,
      shard,
      libraries: keyspace.libraries.all,
      scripts: keyspace.scripts.all,
      indexCatalog: keyspace.indexCatalog.all,
      following: keyspace.following.all,
    };
    const writer = new SnapshotWriter(whole, (bytes) => {
      sink.write(bytes);
      sizeBytes += bytes.length;
      if (!this.#isInStep) this.#checkMemory();
    });
    const making: Making = {
      head,
      writer,
      sink,
      startedMs: clock.monotonicMs(),
      sizeBytes: () => sizeBytes,
      state: 'scanning',
      hasOverflowed: false,
    };
    this.#making = making;
    this.#slices.allow(0);
    writer.begin(keyspace, this.#options.vectors.save());
    this.#events.started(head.index);
  }

  /** A digest entry is committed. */
  confirmed(digest: CheckpointDigest): void {
    if (digest.index < this.#digest.index) return;
    // Only the first missing file sets the delay. Otherwise frequent checkpoints could postpone the fetch forever.
    if (!this.#lacksFile) this.#fetchAtMs = this.#options.clock.monotonicMs() + FETCH_PAUSE_MS;
    this.#digest = digest;
  }

  /** Keeps the file at `index` for a while, for a reader outside the cluster. Returns null if it no longer exists. */
  hold(index: number): SnapshotFile | null {
    const file = this.files.find((candidate) => candidate.index === index) ?? null;
    const untilMs = this.#options.clock.monotonicMs() + HELD_MS;
    if (file !== null) this.#heldUntilMs.set(index, untilMs);
    return file;
  }

  /** Deletes the file at `index`, which has become unreadable. */
  lose(index: number, reason: string): void {
    if (this.#making?.head.index === index) {
      this.abandon(reason);
      return;
    }
    this.#events.discarded(index, reason);
    this.#options.files.remove(index);
    this.#events.damaged();
  }

  /** Obtains a snapshot that the leader offers because it no longer has the entries that this member needs. */
  want(meta: SnapshotMeta, from: string, nowMs: number): void {
    const own = this.#options.files.files.find(({ index }) => index === meta.index);
    if (own !== undefined && own.term === meta.term) {
      this.#events.fetched({ ...meta, sizeBytes: own.sizeBytes });
      return;
    }
    this.#startFetch(meta.index, from, nowMs);
  }

  /**
   * Records that a backup job waits for a file that covers `index`, unless one exists. The job repeats this while it
   * waits and downloads. The scan then yields less, and a log member postpones its fetch.
   */
  expedite(index: number): void {
    if (index > (this.newest?.index ?? 0)) this.#pace.awaited(this.#options.clock.monotonicMs());
  }

  /** Returns the milliseconds to wait before the next `bytes` are sent to a backup job. */
  downloadPauseMs(bytes: number): number {
    return this.#pace.downloadPauseMs(this.#options.clock.monotonicMs(), bytes);
  }

  /** Continues the work between ticks. Returns true if it needs another event-loop iteration. */
  turn(): boolean {
    if (this.#server.hasWaiting) this.#server.answerLoaded(this.#options.clock.monotonicMs());
    return this.scanning && this.#slices.run();
  }

  tick(nowMs: number): void {
    this.#pace.observe(nowMs);
    if (this.#making?.hasOverflowed === true) {
      this.#events.overflowed(this.#making.head.index);
      this.#abandonMaking('too little memory for the values that one command changed');
    }
    if (this.#making?.state === 'scanning') this.#setPace(this.#making, nowMs);
    if (this.#options.settledIndex() >= this.#digest.index) this.#useDigest(nowMs);
    this.#fetch?.tick(nowMs);
    this.#server.tick(nowMs);
    if (this.#heldUntilMs.size > 0) this.#releaseHolds(nowMs);
  }

  /** A frame from another member arrived. */
  receive(from: string, bytes: Uint8Array, nowMs: number): void {
    const frame = decodeSnapshotFrame(bytes);
    if (frame.type === 'request') this.#server.receive(from, frame, nowMs);
    else this.#fetch?.receive(from, frame, nowMs);
  }

  /** Abandons the snapshot in progress, because the keyspace may no longer match the log. */
  abandon(reason: string): void {
    if (this.#making !== null && this.#making.state !== 'publishing') this.#abandonMaking(reason);
  }

  /** The scan cannot end within a command, so the next tick ends it. */
  #checkMemory(): void {
    if (this.#making === null || !this.isBacklogged) return;
    // The command needs the other half of the free memory for its undo data and its reply.
    if (!this.#options.lacksMemory(this.#making.sink.pendingBytes - BACKLOG_BYTES)) return;
    this.#making.hasOverflowed = true;
    this.#making.sink.abandon();
  }

  #setPace(making: Making, nowMs: number): void {
    if (making.writer.abandoned) {
      this.#abandonMaking('changes in the scanned keys were undone');
      return;
    }
    const dataBytes = this.#options.keyspace?.memoryBytes ?? 0;
    this.#slices.allow(this.#pace.of(nowMs, making.sizeBytes(), dataBytes, this.#needsSpace));
  }

  /** A slower scan could fill a disk with log, or would keep deleted data in memory. */
  get #needsSpace(): boolean {
    const { keyspace, logIsShort, freeBytes } = this.#options;
    if (keyspace === null || logIsShort()) return true;
    const { heldBytes, hotBytes, memoryBytes } = keyspace;
    return freeBytes() < memoryBytes || heldBytes - hotBytes > MAX_DEAD_BYTES;
  }

  /** Returns false if the scan has ended, or waits for the disk or the tier, both of which wake the member. */
  #scanStep(): boolean {
    const making = this.#making;
    if (making === null || making.writer.abandoned || making.hasOverflowed) return false;
    if (making.sink.pendingBytes > MAX_PENDING_BYTES) return false;
    this.#isInStep = true;
    if (making.writer.step(SCAN_RECORDS, false)) making.state = 'scanned';
    this.#isInStep = false;
    return making.state === 'scanning' && !making.writer.isWaiting;
  }

  /** A confirmed snapshot exists that is newer than this member's newest. */
  get #lacksFile(): boolean {
    return this.#digest.index > (this.newest?.index ?? 0);
  }

  /** Publishes or fetches the snapshot for the committed digest. Its checkpoint must be on this member's disk. */
  #useDigest(nowMs: number): void {
    this.#publishIfConfirmed();
    if (this.#making?.state === 'scanned' && this.#making.head.index < this.#digest.index)
      this.#abandonMaking('superseded by a later checkpoint');
    const makesFiles = this.#options.keyspace !== null && !this.#options.keyspaceDiffers();
    if (makesFiles || !this.#lacksFile) return;
    if (this.#fetch !== null || nowMs < this.#fetchAtMs) return;
    const canWait = this.#options.keyspace === null && !this.#options.logIsShort();
    if (canWait && this.#pace.isAwaited(nowMs)) return;
    this.#startFetch(this.#digest.index, null, nowMs);
  }

  #publishIfConfirmed(): void {
    const making = this.#making;
    if (making?.state !== 'scanned' || this.#digest.index !== making.head.index) return;
    if (making.writer.digest !== this.#digest.digest) {
      this.mismatches++;
      this.#events.differs(making.head.index);
      this.#events.compared(making.head.index, false);
      this.#abandonMaking("its digest differs from the primary's");
      return;
    }
    this.#events.compared(making.head.index, true);
    making.state = 'publishing';
    making.sink.publish((error) => {
      this.#making = null;
      if (error === null) this.#made(making);
      else this.#events.discarded(making.head.index, error.message);
    });
  }

  #made(making: Making): void {
    const { clock } = this.#options;
    this.madeCount++;
    this.lastMadeMs = clock.monotonicMs();
    this.lastTookMs = this.lastMadeMs - making.startedMs;
    this.lastMadeSeconds = Math.floor(clock.wallMs() / 1000);
    this.#published(making.head, making.sizeBytes(), this.lastTookMs, false);
  }

  #abandonMaking(reason: string): void {
    const making = this.#making;
    if (making === null) return;
    this.#making = null;
    making.writer.abandon();
    making.sink.abandon();
    this.#events.discarded(making.head.index, reason);
  }

  #startFetch(index: number, from: string | null, nowMs: number): void {
    const { files, peers } = this.#options;
    if (index <= (this.newest?.index ?? 0)) return;
    const running = this.#fetch;
    const paced = from === null;
    if (running !== null) {
      if (running.index === index) running.paced &&= paced;
      if (running.index === index || nowMs - running.progressMs < FETCH_STUCK_MS) return;
      running.abandon();
    }
    const sources = (): readonly string[] => {
      const known = this.#events.sources();
      return from === null ? known : [from, ...known.filter((id) => id !== from)];
    };
    this.#freeSpace();
    const ports = { files, peers, isIdle: (atMs: number) => this.#pace.isIdle(atMs) };
    const fetch = new SnapshotFetch(index, sources, ports, paced, nowMs, (fetched, reason) => {
      this.#fetch = null;
      if (fetched === null) {
        this.#fetchAtMs = this.#options.clock.monotonicMs() + FETCH_PAUSE_MS;
        this.#events.discarded(index, reason);
      } else this.#fetched(fetched, !paced, nowMs);
    });
    this.#fetch = fetch;
    fetch.tick(nowMs);
  }

  #fetched({ head, sizeBytes, digest }: Fetched, offered: boolean, startedMs: number): void {
    if (this.#digest.index === head.index && this.#digest.digest !== digest) {
      this.#options.files.remove(head.index);
      this.mismatches++;
      this.#events.differs(head.index);
      return;
    }
    const tookMs = this.#options.clock.monotonicMs() - startedMs;
    this.#published(head, sizeBytes, tookMs, offered);
  }

  #published(head: CheckpointHead, sizeBytes: number, tookMs: number, offered: boolean): void {
    const { index, term, configIndex, membership } = head;
    const meta = { index, term, configIndex, membership, sizeBytes };
    this.#events.published({ index, term, sizeBytes }, tookMs);
    if (offered) this.#events.fetched(meta);
    else this.#events.taken(meta);
    this.#retain();
  }

  /** On a small volume, deletes the older file before the next one is created. */
  #freeSpace(): void {
    if (this.#options.holdsTwo()) this.#retain(1);
  }

  /** Deletes the files and log entries that the newest `count` files make unnecessary. */
  #retain(count = this.#options.logIsShort() ? 1 : KEPT_FILES): void {
    const { files } = this.#options;
    const all = files.files;
    if (all.length < count) return;
    const { oldestReadIndex } = this.#server;
    const kept = Math.min(all[all.length - count].index, this.#events.droppable(), oldestReadIndex);
    for (const { index } of all) {
      if (index < kept && !this.#heldUntilMs.has(index)) files.remove(index);
    }
    this.#events.compact(kept);
  }

  /** Releases the expired holds of readers outside the cluster, or all holds if disk space is low. */
  #releaseHolds(nowMs: number): void {
    const all = this.#options.spaceIsShort();
    for (const [index, untilMs] of this.#heldUntilMs) {
      if (!all && nowMs <= untilMs) continue;
      this.#heldUntilMs.delete(index);
      this.#retain();
    }
  }
}
