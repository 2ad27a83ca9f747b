/** Collects the next range of a chain from pages of the change feed. It neither copies nor decodes effects. */
import {
  type ArchivedMigration,
  type Chain,
  type ChainStart,
  lastPositionOf,
  lastTimeOf,
  type RangeHeader,
} from '#backup/timeline/chain.ts';
import { FeedError } from '#node/feed/errors.ts';
import { FrameCursor } from '#node/feed/frames.ts';
import {
  type CheckpointDigest,
  decodeDigest,
  KIND_DIGEST,
  KIND_EFFECTS,
  KIND_GENERATION,
  KIND_MIGRATION,
} from '#node/feed/payload.ts';
import type { Position } from '#node/feed/position.ts';
import { decodeMigrationEntry } from '#node/migration/entries.ts';
import { FORMAT_LEVEL, levelOf } from '#node/raft/entry.ts';

export class RangeBuilder {
  readonly pages: Uint8Array[] = [];
  readonly migrations: ArchivedMigration[] = [];
  sizeBytes = 0;
  last: Position;
  readonly #start: ChainStart;
  readonly #after: Position;
  readonly #sequence: number;
  readonly #digests: CheckpointDigest[] = [];
  #timeMs: number;
  #formatLevel: number;

  constructor(chain: Chain) {
    const { tail, ...start } = chain;
    this.#start = start;
    this.#after = lastPositionOf(chain);
    this.last = this.#after;
    this.#sequence = (tail?.sequence ?? 0) + 1;
    this.#timeMs = lastTimeOf(chain);
    this.#formatLevel = tail?.formatLevel ?? 0;
  }

  /** Keeps a reference to `frames`. After a {@link FeedError}, the builder must be discarded. */
  add(frames: Uint8Array): void {
    const cursor = new FrameCursor(frames);
    if (!cursor.next()) return;
    if (cursor.index !== this.last.index + 1) {
      throw new FeedError('FEED_DAMAGED', `entry ${cursor.index} follows entry ${this.last.index}`);
    }
    do {
      if (cursor.kind === KIND_EFFECTS) this.#timeMs = Math.max(this.#timeMs, cursor.timeMs);
      else this.#addControlEntry(cursor);
    } while (cursor.next());
    this.last = cursor.position();
    this.pages.push(frames);
    this.sizeBytes += frames.length;
  }

  header(isClosing = false): RangeHeader {
    return {
      chain: this.#start,
      sequence: this.#sequence,
      formatLevel: this.#formatLevel,
      after: this.#after,
      last: this.last,
      timeMs: this.#timeMs,
      migrations: this.migrations,
      digests: this.#digests,
      isClosing,
    };
  }

  #addControlEntry({ index, kind, payload }: FrameCursor): void {
    const level = levelOf(kind);
    if (level > FORMAT_LEVEL) {
      const what = `entry ${index} of shard ${this.#start.shard} has format level ${level}`;
      throw new FeedError('FEED_UNKNOWN_FORMAT', `${what}; upgrade the archiver`);
    }
    this.#formatLevel = Math.max(this.#formatLevel, level);
    if (kind === KIND_DIGEST) this.#digests.push(decodeDigest(payload));
    if (kind === KIND_MIGRATION || kind === KIND_GENERATION) {
      this.migrations.push({ index, timeMs: this.#timeMs, entry: decodeMigrationEntry(payload) });
    }
  }
}
