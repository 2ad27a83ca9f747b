/**
 * Decodes a shard's committed entries, in order. Members (`EntryApplier`) and readers of the change feed
 * (`ShardTracker`) share this decoder, so both derive the same data from a log.
 *
 * Invariants:
 * - An execution unit that spans several entries is delivered with its last entry, or not at all (rule W4 in
 *   docs/internals/write-path.md).
 * - Shard time decreases only at a rewind entry (W8).
 * - An entry that holds complete units is decoded without allocation.
 */
import { ByteWriter } from '#base/bytes.ts';
import type { AssignedRange } from '#protocol/slots/descriptor.ts';
import { type Entry, FORMAT_LEVEL, levelOf } from '#protocol/log/entry.ts';
import type { SnapshotHead } from '#storage/snapshot/format.ts';
import { FeedError } from './errors.ts';
import {
  type CheckpointDigest,
  decodeDigest,
  decodeOwnership,
  decodeRewind,
  EFFECTS_HEADER_BYTES,
  effectsFlags,
  effectsTimeMs,
  FIRST_PART,
  KIND_DIGEST,
  KIND_EFFECTS,
  KIND_GENERATION,
  KIND_MIGRATION,
  KIND_MIGRATION_PIECE,
  KIND_OWNERSHIP,
  KIND_REWIND,
  LAST_PART,
  LEVEL_KINDS,
} from './payload.ts';

/** Receives the changes to the keyspace. */
export interface EffectsSink {
  /** bytes[start, end) are complete execution units, possibly none. They are valid only during the call. */
  effects(bytes: Uint8Array, start: number, end: number): void;
  /** True after `effects` if a joined unit must stay valid until {@link EntryDecoder.releaseUnit}. */
  readonly isPaused?: boolean;
  /** An effects entry is malformed, or its unit began before the first decoded entry. */
  skipped(reason: string): void;
}

/** Receives the changes to the shard's other state. */
export interface DecoderEvents {
  /** The slots that the shard owns; null if no entry has set them yet. */
  ownership(slots: readonly AssignedRange[] | null): void;
  /** The slot migration state of a snapshot (`#node/migration`); null resets it. */
  migrationState(state: Uint8Array | null): void;
  /** Applies a slot migration entry. Returns a lower bound for the shard time, or 0. */
  migrationEntry(payload: Uint8Array): number;
  migrationPiece(payload: Uint8Array): void;
  /** Later entries may use this format level; 0 if no entry has announced one. */
  formatLevel(level: number): void;
  digest(digest: CheckpointDigest): void;
}

/** The part of a snapshot's head from which decoding continues. */
export type DecoderStart = Pick<
  SnapshotHead,
  'index' | 'shardTimeMs' | 'ownership' | 'migrations' | 'formatLevel'
>;

export class EntryDecoder {
  /** The highest time that an entry has carried since the last rewind, in milliseconds since the Unix epoch. */
  shardTimeMs = 0;
  readonly #events: DecoderEvents;
  /** The effects of the unit whose last part has not been decoded yet. A buffer for each unit would be garbage. */
  readonly #parts = new ByteWriter();
  #isJoining = false;

  constructor(events: DecoderEvents) {
    this.#events = events;
  }

  /** Returns to the state before the first entry. */
  reset(): void {
    this.shardTimeMs = 0;
    this.#dropParts();
    this.#events.ownership(null);
    this.#events.migrationState(null);
    this.#events.formatLevel(0);
  }

  /** Continues after a snapshot. The decoder must be new or reset. */
  begin({ index, shardTimeMs, ownership, migrations, formatLevel }: DecoderStart): void {
    checkLevel(formatLevel, index);
    this.shardTimeMs = shardTimeMs;
    if (ownership.length > 0) this.#events.ownership(decodeOwnership(ownership));
    this.#events.migrationState(migrations);
    this.#events.formatLevel(formatLevel);
  }

  /**
   * Decodes the next entry. Throws {@link FeedError} if the entry has an unknown format level.
   * @param sink null if the effects are not needed.
   */
  decode(entry: Entry, sink: EffectsSink | null): void {
    if (entry.kind === KIND_EFFECTS) this.#decodeEffects(entry.payload, sink);
    else this.#decodeOther(entry);
  }

  #decodeEffects(payload: Uint8Array, sink: EffectsSink | null): void {
    if (payload.length < EFFECTS_HEADER_BYTES) {
      sink?.skipped('entry skipped: the effects header is missing');
      return;
    }
    const timeMs = effectsTimeMs(payload);
    if (timeMs > this.shardTimeMs) this.shardTimeMs = timeMs;
    if (sink === null) return;
    const flags = effectsFlags(payload);
    if (flags === (FIRST_PART | LAST_PART)) {
      this.#dropParts();
      sink.effects(payload, EFFECTS_HEADER_BYTES, payload.length);
    } else {
      this.#joinPart(payload, flags, sink);
    }
  }

  #joinPart(payload: Uint8Array, flags: number, sink: EffectsSink): void {
    const parts = this.#parts;
    if ((flags & FIRST_PART) !== 0) {
      parts.clear();
      this.#isJoining = true;
    }
    if (!this.#isJoining) {
      sink.skipped('entry skipped: the first part of its execution unit is missing');
      return;
    }
    parts.raw(payload, EFFECTS_HEADER_BYTES, payload.length);
    if ((flags & LAST_PART) === 0) return;
    this.#isJoining = false;
    sink.effects(parts.bytes, 0, parts.length);
    if (sink.isPaused !== true) parts.clear();
  }

  /** Frees the unit that a paused sink has kept. Call it before the next entry is decoded. */
  releaseUnit(): void {
    this.#parts.clear();
  }

  #dropParts(): void {
    if (this.#isJoining) this.#parts.clear();
    this.#isJoining = false;
  }

  #decodeOther({ index, kind, payload }: Entry): void {
    checkLevel(levelOf(kind), index);
    this.#dropParts(); // Discard a unit whose leader failed before its last part.
    if (kind === KIND_OWNERSHIP) {
      this.#events.ownership(decodeOwnership(payload));
    } else if (LEVEL_KINDS.includes(kind)) {
      this.#events.formatLevel(levelOf(kind));
    } else if (kind === KIND_MIGRATION || kind === KIND_GENERATION) {
      this.shardTimeMs = Math.max(this.shardTimeMs, this.#events.migrationEntry(payload));
    } else if (kind === KIND_MIGRATION_PIECE) {
      this.#events.migrationPiece(payload);
    } else if (kind === KIND_REWIND) {
      this.shardTimeMs = decodeRewind(payload);
    } else if (kind === KIND_DIGEST) {
      this.#events.digest(decodeDigest(payload));
    }
  }
}

function checkLevel(level: number, index: number): void {
  if (level <= FORMAT_LEVEL) return;
  throw new FeedError(
    'FEED_UNKNOWN_FORMAT',
    `entry ${index} needs format level ${level}, but this version reads up to level ${FORMAT_LEVEL}; use a newer version of Holdfast`,
  );
}

/** For a reader that needs only the effects. */
export const IGNORED_EVENTS: DecoderEvents = {
  ownership() {},
  migrationState() {},
  migrationEntry: () => 0,
  migrationPiece() {},
  formatLevel() {},
  digest() {},
};
