/**
 * The snapshot files of one member: made from its own keyspace at the shard's checkpoints, or fetched from another
 * member; and what may be dropped because of them (docs/internals/snapshots-and-backups.md).
 *
 *   checkpoint entry → walk in slices → written, unnamed → digest entry committed and equal → named, durable
 *   log members:                                           digest entry committed → fetched, checked, named
 *
 * Invariants:
 * - a file gets its name only when the entry that it covers is committed, and on this member's disk, and its
 *   content is what the shard's leader found there;
 * - the log is dropped only up to the older of two durable files of this member's own; what another member
 *   reads from a file keeps it, and the log after it;
 * - a walk ends with the state that it is of: at a step-down, and when the keyspace is read anew.
 */
import { ByteWriter } from '#base/bytes.ts';
import type { Clock } from '#base/clock.ts';
import type { Keyspace } from '#node/keyspace/keyspace.ts';
import type { SnapshotMeta } from '#node/raft/snapshot.ts';
import { readVersion, type SnapshotHead } from '#node/snapshot/format.ts';
import { SnapshotWriter } from '#node/snapshot/writer.ts';
import { MissedTicks } from '#node/shard/missed-ticks.ts';
import type { CheckpointDigest } from '#node/shard/replication/payload.ts';
import { type Peers, PEER_FRAME_SNAPSHOT } from '#node/shard/ports.ts';
import type { SnapshotFile, SnapshotFiles, SnapshotSink } from '#node/shard/ports.ts';
import type { Readership } from '#node/shard/replication/format-negotiation.ts';
import { type Fetched, SnapshotFetch } from './fetch.ts';
import { decodeSnapshotFrame, encodeSnapshotFrame, type SnapshotFrame } from './frames.ts';

/** A walk goes on for so long in one tick, and at most over so many records. */
const WALK_SLICE_MS = 2;
const WALK_RECORDS = 256;
const WALK_RECORDS_IN_TICK = 20_000;
/** Bytes made and not on disk yet, above which the walk waits. */
const MAX_PENDING_BYTES = 4 << 20;
/** How long a file is kept after another member last read from it. */
const READ_LATELY_MS = 10_000;
/** The same for who reads from outside of the cluster; he needs no log, only the file. */
const HELD_MS = 60_000;
/** A fetch that got nothing for so long gives way to that of another file. */
const FETCH_STUCK_MS = 5000;
/** How long a log member waits for others to give a file its name, and before it tries again when none had it. */
const FETCH_PAUSE_MS = 500;
const KEPT_FILES = 2;

/** What a snapshot needs to know of the state that it is of. */
export type CheckpointHead = Omit<SnapshotHead, 'clusterId' | 'shard' | 'libraries'>;

export interface SnapshotsOptions {
  readonly clusterId: string;
  readonly shard: string;
  /** Null on a log member: it fetches its files. */
  readonly keyspace: Keyspace | null;
  readonly clock: Clock;
  readonly files: SnapshotFiles;
  readonly peers: Peers;
  readonly readership: Readership;
  /** Entries up to here are on this member's disk, and so is the term in which they are known to be committed. */
  readonly settledIndex: () => number;
  /** The disk has little room left: files are kept for nobody outside of the cluster. */
  readonly spaceIsShort: () => boolean;
  /** The disk has no room for a third file. */
  readonly holdsTwo: () => boolean;
  /** The log will soon have no room, so that less of it is kept. */
  readonly logIsShort: () => boolean;
  /** The keyspace differs from the primary's: the next file is fetched, not made. */
  readonly keyspaceDiffers: () => boolean;
}

export interface SnapshotsEvents {
  /** Members that hold files, the likeliest first. */
  sources(): readonly string[];
  /** A new file is durable, the newest of this member's. */
  taken(meta: SnapshotMeta): void;
  /** What a leader offered is here: the log may begin anew after it. */
  fetched(meta: SnapshotMeta): void;
  /** Up to here the log is needed neither by Raft, which has a newer file, nor to bring the keyspace up to date. */
  droppable(): number;
  /** Entries up to `index` are to be dropped. */
  compact(index: number): void;
  started(index: number): void;
  published(file: SnapshotFile, tookMs: number): void;
  discarded(index: number, reason: string): void;
  /** A file of this member cannot be read any more, and is gone. */
  damaged(): void;
  /** What this member holds, or was sent, is not what the primary had at the same entry. */
  differs(index: number): void;
  /** The digest of this member's own keyspace at a checkpoint was compared with the committed one. */
  compared(index: number, isEqual: boolean): void;
}

/** A snapshot of the own keyspace in the making. */
interface Making {
  readonly head: CheckpointHead;
  readonly writer: SnapshotWriter;
  readonly sink: SnapshotSink;
  readonly startedMs: number;
  readonly sizeBytes: () => number;
  state: 'walking' | 'walked' | 'publishing';
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #missed = new MissedTicks();
  readonly #events: SnapshotsEvents;
  readonly #frame = new ByteWriter();
  #making: Making | null = null;
  /** The newest digest that was committed. */
  #digest: CheckpointDigest = { index: 0, digest: '' };
  #fetch: SnapshotFetch | null = null;
  /** When a log member may ask for the file of the digest. */
  #fetchAtMs = -Infinity;
  /** By memberId: what it is fetching from here, and when it last asked. */
  readonly #readers = new Map<string, { readonly index: number; readonly askedMs: number }>();
  /** By index of a file: until when it is kept for who reads it from outside of the cluster. */
  readonly #heldUntilMs = new Map<number, number>();
  /** Wall-clock time of the newest file made here since start, in seconds since the epoch; 0 for none. */
  lastMadeSeconds = 0;
  /** The same by the monotonic clock, in milliseconds, and how long it took. */
  lastMadeMs = 0;
  lastTookMs = 0;
  /** Files, of its own or fetched, that were not what the primary had. */
  mismatches = 0;

  constructor(options: SnapshotsOptions, events: SnapshotsEvents) {
    this.#options = options;
    this.#events = events;
  }

  /** A walk is under way, or has ended and waits for its digest. */
  get making(): boolean {
    return this.#making !== null;
  }

  /** A walk is under way. */
  get walking(): boolean {
    return this.#making?.state === 'walking';
  }

  /** A file is on its way here; ticks ask for its pieces. */
  get fetching(): boolean {
    return this.#fetch !== null;
  }

  /** Files that are whole and durable, ascending by index. */
  get files(): readonly SnapshotFile[] {
    return this.#options.files.files;
  }

  /** The newest checkpoint of which every member knows by now what its file has to hold. */
  get confirmedIndex(): number {
    return this.#digest.index;
  }

  get newest(): SnapshotFile | null {
    return this.#options.files.files.at(-1) ?? null;
  }

  /** Of the files that can give way to the next. */
  get olderBytes(): number {
    return this.files.slice(0, -1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** Of the file in the making. */
  get madeBytes(): number {
    return this.#making?.sizeBytes() ?? 0;
  }

  /** The digest of a walk that is over, to be logged by who leads; null when there is none that is not known. */
  get unconfirmed(): CheckpointDigest | null {
    const making = this.#making;
    if (making?.state !== 'walked') return null;
    return { index: making.head.index, digest: making.writer.digest };
  }

  /** The keyspace is what it is after the checkpoint entry `head.index`: a snapshot of it begins. */
  begin(head: CheckpointHead): void {
    const { keyspace, files, clock, clusterId, shard } = this.#options;
    if (keyspace === null || this.#making?.head.index === head.index) return;
    if (this.#options.keyspaceDiffers()) return;
    // one that is walking goes on; one that nobody confirmed gives way
    if (this.#making !== null && this.#making.state !== 'walked') return;
    this.#abandonMaking('a later checkpoint');
    this.#makeRoom();
    const sink = files.create(head.index, head.term);
    let sizeBytes = 0;
    const whole = { ...head, clusterId, shard, libraries: keyspace.libraries.all };
    const writer = new SnapshotWriter(whole, (bytes) => {
      sink.write(bytes);
      sizeBytes += bytes.length;
    });
    const making: Making = {
      head,
      writer,
      sink,
      startedMs: clock.monotonicMs(),
      sizeBytes: () => sizeBytes,
      state: 'walking',
    };
    this.#making = making;
    writer.begin(keyspace);
    this.#events.started(head.index);
  }

  /** A digest entry is committed. */
  confirmed(digest: CheckpointDigest): void {
    if (digest.index < this.#digest.index) return;
    // of those that it lacks the first is waited for: others must not come so often that it never asks
    if (!this.#lacksFile) this.#fetchAtMs = this.#options.clock.monotonicMs() + FETCH_PAUSE_MS;
    this.#digest = digest;
  }

  /** The file of `index`, which somebody outside of the cluster reads: it stays for a while. Null when it is gone. */
  hold(index: number): SnapshotFile | null {
    const file = this.files.find((candidate) => candidate.index === index) ?? null;
    const untilMs = this.#options.clock.monotonicMs() + HELD_MS;
    if (file !== null) this.#heldUntilMs.set(index, untilMs);
    return file;
  }

  /** The file of `index` cannot be read any more. */
  lose(index: number, reason: string): void {
    this.#events.discarded(index, reason);
    this.#options.files.remove(index);
    this.#events.damaged();
  }

  /** A leader offers this file, because its log does not reach back to where this member's ends. */
  want(meta: SnapshotMeta, from: string, nowMs: number): void {
    const own = this.#options.files.files.find(({ index }) => index === meta.index);
    if (own !== undefined && own.term === meta.term) {
      this.#events.fetched({ ...meta, sizeBytes: own.sizeBytes });
      return;
    }
    this.#startFetch(meta.index, from, nowMs);
  }

  tick(nowMs: number): void {
    if (this.#making?.state === 'walking') this.#walk(this.#making);
    if (this.#options.settledIndex() >= this.#digest.index) this.#useDigest(nowMs);
    this.#fetch?.tick(nowMs);
    if (this.#readers.size > 0) this.#forgetReaders(nowMs);
    if (this.#heldUntilMs.size > 0) this.#letGo(nowMs);
  }

  /** A frame from another member arrived. */
  receive(from: string, bytes: Uint8Array, nowMs: number): void {
    const frame = decodeSnapshotFrame(bytes);
    if (frame.type === 'request') this.#answer(from, frame, nowMs);
    else this.#fetch?.receive(from, frame, nowMs);
  }

  /** What was executed may not be what the log holds: the snapshot in the making is given up. */
  abandon(reason: string): void {
    if (this.#making !== null && this.#making.state !== 'publishing') this.#abandonMaking(reason);
  }

  #walk(making: Making): void {
    const { clock } = this.#options;
    if (making.writer.abandoned) {
      this.#abandonMaking('what was walked was taken back');
      return;
    }
    const ticks = this.#missed.take(clock.monotonicMs());
    const endMs = clock.monotonicMs() + ticks * WALK_SLICE_MS;
    let records = ticks * WALK_RECORDS_IN_TICK;
    while (records > 0 && making.sink.pendingBytes <= MAX_PENDING_BYTES) {
      if (making.writer.step(WALK_RECORDS)) {
        making.state = 'walked';
        return;
      }
      records -= WALK_RECORDS;
      if (clock.monotonicMs() >= endMs) break;
    }
    this.#missed.leftOver(clock.monotonicMs());
  }

  /** There is a newer file than this member's newest. */
  get #lacksFile(): boolean {
    return this.#digest.index > (this.newest?.index ?? 0);
  }

  /** What the primary found at a checkpoint that is on this disk is known. */
  #useDigest(nowMs: number): void {
    this.#publishIfConfirmed();
    const makesFiles = this.#options.keyspace !== null && !this.#options.keyspaceDiffers();
    if (makesFiles || !this.#lacksFile) return;
    if (this.#fetch !== null || nowMs < this.#fetchAtMs) return;
    this.#startFetch(this.#digest.index, null, nowMs);
  }

  #publishIfConfirmed(): void {
    const making = this.#making;
    if (making?.state !== 'walked' || this.#digest.index !== making.head.index) return;
    if (making.writer.digest !== this.#digest.digest) {
      this.mismatches++;
      this.#events.differs(making.head.index);
      this.#events.compared(making.head.index, false);
      this.#abandonMaking('it differs');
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
    this.#makeRoom();
    const ports = { files, peers };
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

  /** On a small volume the older file gives way before the next is made. */
  #makeRoom(): void {
    if (this.#options.holdsTwo()) this.#retain(1);
  }

  /** Drops what the newest files make needless. */
  #retain(count = this.#options.logIsShort() ? 1 : KEPT_FILES): void {
    const { files } = this.#options;
    const all = files.files;
    if (all.length < count) return;
    let kept = Math.min(all[all.length - count].index, this.#events.droppable());
    for (const { index } of this.#readers.values()) kept = Math.min(kept, index);
    for (const { index } of all) {
      if (index < kept && !this.#heldUntilMs.has(index)) files.remove(index);
    }
    this.#events.compact(kept);
  }

  #forgetReaders(nowMs: number): void {
    for (const [memberId, { askedMs }] of this.#readers) {
      if (nowMs - askedMs <= READ_LATELY_MS) continue;
      this.#readers.delete(memberId);
      this.#retain();
    }
  }

  /** Of files that were held for who is outside of the cluster, and need be no more. */
  #letGo(nowMs: number): void {
    const all = this.#options.spaceIsShort();
    for (const [index, untilMs] of this.#heldUntilMs) {
      if (!all && nowMs <= untilMs) continue;
      this.#heldUntilMs.delete(index);
      this.#retain();
    }
  }

  #answer(
    from: string,
    { index, offset, maxBytes }: Extract<SnapshotFrame, { type: 'request' }>,
    nowMs: number,
  ): void {
    const { files, peers, readership } = this.#options;
    const file = files.files.find((candidate) => candidate.index === index);
    let bytes = file === undefined ? null : this.#read(file, offset, maxBytes);
    // version 1 is what members of format level 0 read, and so on; who is refused the beginning asks for no more
    if (bytes !== null && offset === 0 && !readership.reads(from, readVersion(bytes) - 1))
      bytes = null;
    const frame = this.#frame;
    frame.clear();
    if (file === undefined || bytes === null) {
      encodeSnapshotFrame({ type: 'absent', index }, frame);
    } else {
      this.#readers.set(from, { index, askedMs: nowMs });
      const { term, sizeBytes } = file;
      encodeSnapshotFrame({ type: 'piece', index, offset, term, sizeBytes, bytes }, frame);
      if (offset + bytes.length >= sizeBytes && this.#readers.delete(from)) this.#retain();
    }
    peers.send(from, PEER_FRAME_SNAPSHOT, frame.written);
  }

  /** Null when there is nothing, or nothing right, at `offset`. */
  #read({ index, sizeBytes }: SnapshotFile, offset: number, maxBytes: number): Uint8Array | null {
    if (offset >= sizeBytes) return null;
    try {
      return this.#options.files.read(index, offset, Math.min(maxBytes, MAX_PENDING_BYTES));
    } catch (error) {
      this.lose(index, (error as Error).message);
      return null;
    }
  }
}
