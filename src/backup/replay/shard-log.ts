/** Reads as much of one chain as a plan needs: the range headers after the base, and the range with the cut. */
import type { Archive } from '#backup/archive/archive.ts';
import { FollowingTracker } from '#backup/archive/following-tracker.ts';
import type { SlotRange } from '#base/slot.ts';
import type { Part } from '#protocol/backup/manifest.ts';
import { readHead } from '#backup/job/restore-source.ts';
import { damaged } from '#backup/job/stored-backups.ts';
import {
  type Base,
  type Chain,
  type Following,
  latestTimeOf,
  type RangeHeader,
} from '#backup/timeline/chain.ts';
import { followedSourceOf } from '#backup/timeline/source-time.ts';
import { isBoundTo } from '#backup/timeline/windows.ts';
import { EntryDecoder, IGNORED_EVENTS } from '#storage/feed/decoder.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { ShardTracker } from '#storage/feed/shard-tracker.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { MigrationLog, type Release } from './migration-log.ts';
import type { ReplayedShard } from './shard-replayer.ts';
import type { CutShard } from './slot-assignment.ts';

/** An entry that is dated further in the future was logged while the clocks were ahead. */
const CLOCK_SKEW_MS = 60_000;

/** A cut precedes the first entry that exceeds a limit. */
export interface CutLimits {
  /** Applies while the shard accepts writes. */
  readonly timeMs: number;
  /** Applies to the positions of a following shard. */
  readonly sourceTimeMs: number;
  readonly index: number;
}

export class ShardLog implements CutShard {
  readonly name: string;
  readonly chain: Chain;
  /** Null for a shard that was added after the base backup. */
  readonly part: Part | null;
  readonly baseIndex: number;
  readonly baseSlots: readonly SlotRange[];
  readonly initial: ReplayedShard['initial'];
  readonly migrations: MigrationLog;
  cutIndex: number;
  cutTerm: number;
  /** The time of the last effects entry inside the cut; 0 if there is none. */
  cutTimeMs: number;
  /** True if the cut precedes a position that is too late. */
  isCutBySource = false;
  /** The time of the promotion that the cut precedes; Infinity for any other cut. */
  promotedMs = Infinity;
  /** If the cut precedes an entry that was logged while the clocks were ahead: its latest possible time. Otherwise 0. */
  undatedUntilMs = 0;
  readonly #archive: Archive;
  readonly #decoder = new EntryDecoder(IGNORED_EVENTS);
  /** The state at the cut. */
  #following: Following | undefined;
  /** {@link migrations} includes the entries up to this index. */
  #readIndex: number;

  static async open(archive: Archive, base: Base, chain: Chain): Promise<ShardLog> {
    const part = base.manifest.parts.find(({ shard }) => shard === chain.shard);
    if (part === undefined || !isBoundTo(base, chain))
      return new ShardLog(archive, chain, null, null);
    const head = await readHead(archive.store, part);
    if (head.index !== part.index || head.shard !== part.shard) {
      throw damaged(archive.store, part, 'its shard or log index does not match the manifest');
    }
    return new ShardLog(archive, chain, part, head);
  }

  private constructor(
    archive: Archive,
    chain: Chain,
    part: Part | null,
    head: SnapshotHead | null,
  ) {
    this.#archive = archive;
    this.name = chain.shard;
    this.chain = chain;
    this.part = part;
    this.baseIndex = part?.index ?? 0;
    this.baseSlots = part?.slots ?? [];
    this.cutIndex = this.baseIndex;
    this.cutTerm = part?.term ?? 0;
    this.cutTimeMs = this.#dated(this.baseIndex, part?.shardTimeMs ?? 0);
    this.#readIndex = this.baseIndex;
    this.#following = FollowingTracker.startingAt(head ?? {}).state;
    const slots = this.baseSlots.map(([first, last]) => ({ first, last, epoch: 1 }));
    this.initial = head === null ? {} : { start: head, slots };
    this.migrations = new MigrationLog(new ShardTracker(this.initial).ledger);
  }

  /** The time up to which the shard has the writes of its source at the cut; Infinity unless it follows. */
  get completeMs(): number {
    const following = this.#following;
    return following?.isFollowing === true ? followedSourceOf(following).completeMs : Infinity;
  }

  /** Finds the cut, which is never before the base. Rejects with `Damaged` if a range is missing on the way. */
  async cut(limits: CutLimits): Promise<void> {
    for await (const header of this.#unreadHeaders()) {
      if (!this.#isInside(header, limits)) {
        if (await this.#cutInRange(header.after.index + 1, limits)) break;
        continue;
      }
      if (this.#following?.isFollowing === true) {
        const streams = { ...this.#following.streams, ...header.following?.streams };
        this.#following = { ...this.#following, streams };
      }
      this.cutIndex = header.last.index;
      this.cutTerm = header.last.term;
      this.cutTimeMs = this.#dated(header.last.index, header.timeMs);
    }
  }

  /** Reads past the cut until the migration is prepared. Returns false if the chain ends first. */
  async readUntilPrepared(from: string, release: Release): Promise<boolean> {
    for await (const { migrations } of this.#unreadHeaders()) {
      if (migrations.length > 0 && this.migrations.importOf(from, release) !== undefined)
        return true;
    }
    return false;
  }

  /** An entry that was logged while the clocks were ahead counts as logged at their return. */
  #dated(index: number, timeMs: number): number {
    return Math.min(timeMs, latestTimeOf(this.chain, index));
  }

  async *#unreadHeaders(): AsyncGenerator<RangeHeader> {
    for await (const header of this.#archive.headers(this.chain, this.#readIndex + 1)) {
      for (const migration of header.migrations) {
        if (migration.index > this.#readIndex) this.migrations.apply(migration);
      }
      this.#readIndex = header.last.index;
      yield header;
    }
  }

  /** True if the header shows that the cut is after the range. */
  #isInside(header: RangeHeader, limits: CutLimits): boolean {
    const { following, after, last } = header;
    const changesRole = following?.changes.some(({ index }) => index > after.index) === true;
    if (last.index >= limits.index || changesRole) return false;
    if (this.#following?.isFollowing !== true)
      return this.#dated(last.index, header.timeMs) <= limits.timeMs;
    if (following === undefined || header.hasSplitUnit === true) return false;
    return followedSourceOf(following).newestMs <= limits.sourceTimeMs;
  }

  /** Returns false if the cut is after the range. */
  async #cutInRange(firstIndex: number, limits: CutLimits): Promise<boolean> {
    const frame = new FrameCursor((await this.#archive.readRange(this.chain, firstIndex)).entries);
    const tracker = new FollowingTracker(this.#following);
    const effects = (bytes: Uint8Array, start: number, end: number): void => {
      this.isCutBySource = tracker.apply(bytes, start, end, frame) > limits.sourceTimeMs;
    };
    const sink = { effects, skipped: (): void => undefined };
    while (frame.next()) {
      if (frame.index <= this.baseIndex) continue;
      const wasFollowing = tracker.state?.isFollowing === true;
      const timeMs = this.#dated(frame.index, frame.timeMs);
      if (frame.index > limits.index) return true;
      if (!wasFollowing && timeMs > limits.timeMs) {
        if (timeMs < frame.timeMs) this.undatedUntilMs = timeMs;
        else if (timeMs > Date.now() + CLOCK_SKEW_MS) this.undatedUntilMs = Infinity;
        return true;
      }
      this.#decoder.decode(frame, sink);
      // A cut before the last entry of a unit excludes the whole unit.
      if (wasFollowing && this.isCutBySource) return true;
      if (tracker.state?.isFollowing !== true && timeMs > limits.timeMs) {
        this.promotedMs = timeMs;
        return true;
      }
      this.#following = tracker.state;
      this.cutIndex = frame.index;
      this.cutTerm = frame.term;
      this.cutTimeMs = Math.max(this.cutTimeMs, timeMs);
    }
    return this.cutIndex >= limits.index;
  }
}
