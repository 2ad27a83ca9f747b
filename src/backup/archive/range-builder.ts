/** Collects the next range of a chain from pages of the change feed. It copies no effects. */
import {
  type ArchivedMigration,
  type Chain,
  type ChainStart,
  lastPositionOf,
  lastTimeOf,
  type RangeHeader,
  type Rewind,
} from '#backup/timeline/chain.ts';
import { FeedError } from '#storage/feed/errors.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import {
  type CheckpointDigest,
  decodeDigest,
  decodeRewind,
  EFFECTS_HEADER_BYTES,
  effectsFlags,
  FIRST_PART,
  KIND_DIGEST,
  KIND_EFFECTS,
  KIND_GENERATION,
  KIND_MIGRATION,
  KIND_REWIND,
  LAST_PART,
} from '#storage/feed/payload.ts';
import type { Position } from '#storage/feed/position.ts';
import { decodeMigrationEntry } from '#protocol/slots/entries.ts';
import { FORMAT_LEVEL, levelOf } from '#protocol/log/entry.ts';
import { FollowingTracker, mayChangeFollowing } from './following-tracker.ts';

const MAX_REWINDS = 32;

export class RangeBuilder {
  readonly pages: Uint8Array[] = [];
  readonly migrations: ArchivedMigration[] = [];
  sizeBytes = 0;
  last: Position;
  readonly #start: ChainStart;
  readonly #after: Position;
  readonly #sequence: number;
  readonly #digests: CheckpointDigest[] = [];
  readonly #following: FollowingTracker;
  #hasSplitUnit = false;
  #timeMs: number;
  #rewinds: readonly Rewind[];
  #formatLevel: number;

  constructor(chain: Chain) {
    const { tail, ...start } = chain;
    this.#start = start;
    this.#after = lastPositionOf(chain);
    this.last = this.#after;
    this.#sequence = (tail?.sequence ?? 0) + 1;
    this.#following = new FollowingTracker(tail?.following);
    this.#timeMs = lastTimeOf(chain);
    this.#rewinds = tail?.rewinds ?? [];
    this.#formatLevel = tail?.formatLevel ?? 0;
  }

  /** Keeps a reference to `frames`. After a {@link FeedError}, the builder must be discarded. */
  add(frames: Uint8Array): void {
    const cursor = new FrameCursor(frames);
    if (!cursor.next()) return;
    if (cursor.index !== this.last.index + 1) {
      throw new FeedError('FEED_DAMAGED', `entry ${cursor.index} follows entry ${this.last.index}`);
    }
    const isDecoded = this.#following.state?.isFollowing === true || mayChangeFollowing(frames);
    do {
      if (cursor.kind === KIND_EFFECTS) this.#addEffects(cursor, isDecoded);
      else this.#addControlEntry(cursor);
    } while (cursor.next());
    this.last = cursor.position();
    this.pages.push(frames);
    this.sizeBytes += frames.length;
  }

  header(isClosing = false): RangeHeader {
    const following = this.#following.state;
    return {
      chain: this.#start,
      sequence: this.#sequence,
      formatLevel: this.#formatLevel,
      after: this.#after,
      last: this.last,
      timeMs: this.#timeMs,
      ...(this.#rewinds.length > 0 && { rewinds: this.#rewinds }),
      migrations: this.migrations,
      digests: this.#digests,
      isClosing,
      ...(following && { following, hasSplitUnit: this.#hasSplitUnit }),
    };
  }

  #addEffects(cursor: FrameCursor, isDecoded: boolean): void {
    this.#timeMs = Math.max(this.#timeMs, cursor.timeMs);
    if (!isDecoded) return;
    const { payload } = cursor;
    if (effectsFlags(payload) === (FIRST_PART | LAST_PART))
      this.#following.apply(payload, EFFECTS_HEADER_BYTES, payload.length, cursor);
    else this.#hasSplitUnit = true;
  }

  #addControlEntry({ index, kind, payload }: FrameCursor): void {
    const level = levelOf(kind);
    if (level > FORMAT_LEVEL) {
      const what = `entry ${index} of shard ${this.#start.shard} has format level ${level}`;
      throw new FeedError('FEED_UNKNOWN_FORMAT', `${what}; upgrade the archiver`);
    }
    this.#formatLevel = Math.max(this.#formatLevel, level);
    if (kind === KIND_DIGEST) this.#digests.push(decodeDigest(payload));
    if (kind === KIND_REWIND) {
      this.#timeMs = decodeRewind(payload);
      this.#rewinds = [...this.#rewinds, { index, timeMs: this.#timeMs }].slice(-MAX_REWINDS);
    }
    if (kind === KIND_MIGRATION || kind === KIND_GENERATION) {
      this.migrations.push({ index, timeMs: this.#timeMs, entry: decodeMigrationEntry(payload) });
    }
  }
}
