/** Derives the following state of a shard from a base backup and from the effects of its log. */
import type { Following, RoleChange } from '#backup/timeline/chain.ts';
import { readStateChange, stateOf } from '#storage/following/records.ts';
import type { FollowingMode, StreamPosition } from '#storage/following/state.ts';
import { EffectReader } from '#storage/keyspace/effects/reader.ts';
import type { LibraryMap } from '#storage/keyspace/libraries.ts';

/** Every range header repeats the changes. */
const MAX_CHANGES = 32;
/** The record of a mode has the first text, and that of a position the second. */
const RECORD_MARKS = ['"isFollowing":', '"timeMs":'];
const UNKNOWN: Following = { isFollowing: true, sourceId: '', streams: {}, changes: [] };

/** A fast test that spares decoding the effects of an ordinary shard. It has no false negatives. */
export function mayChangeFollowing({ buffer, byteOffset, length }: Uint8Array): boolean {
  const bytes = Buffer.from(buffer, byteOffset, length);
  return RECORD_MARKS.some((mark) => bytes.includes(mark));
}

/** Returns the source's time if the reader's current effect stores a position; 0 for a mode; otherwise null. */
export function sourceTimeIn(effect: EffectReader): number | null {
  const change = readStateChange(effect);
  if (change === null) return null;
  return change.kind === 'position' ? change.position.timeMs : 0;
}

export class FollowingTracker {
  /** Undefined if the shard is not known to have followed. */
  state: Following | undefined;
  readonly #reader = new EffectReader();

  constructor(state?: Following) {
    this.state = state;
  }

  static startingAt({ following }: { readonly following?: LibraryMap }): FollowingTracker {
    const tracker = new FollowingTracker();
    const { epoch, isFollowing, positions } = stateOf(following ?? new Map());
    if (epoch === 0) return tracker;
    for (const [stream, position] of Object.entries(positions)) tracker.#advance(stream, position);
    tracker.state = { ...(tracker.state ?? UNKNOWN), isFollowing };
    return tracker;
  }

  /** Applies whole execution units. Returns the latest source time in them; 0 if they have no position. */
  apply(
    bytes: Uint8Array,
    start: number,
    end: number,
    entry: Pick<RoleChange, 'index' | 'timeMs'>,
  ): number {
    const reader = this.#reader;
    let sourceMs = 0;
    for (reader.open(bytes, start, end); reader.next();) {
      const change = readStateChange(reader);
      if (change?.kind === 'mode') this.#setMode(change.mode, entry);
      if (change?.kind !== 'position') continue;
      this.#advance(change.stream, change.position);
      sourceMs = Math.max(sourceMs, change.position.timeMs);
    }
    return sourceMs;
  }

  #setMode(
    { isFollowing, stopReason }: FollowingMode,
    { index, timeMs }: Pick<RoleChange, 'index' | 'timeMs'>,
  ): void {
    const isStop = isFollowing && stopReason !== null;
    if (isStop || this.state?.isFollowing === isFollowing) return;
    const { sourceId, streams, changes } = this.state ?? UNKNOWN;
    const source = isFollowing ? { sourceId: '', streams: {} } : { sourceId, streams };
    const change = { index, timeMs, isFollowing, sourceId: source.sourceId };
    this.state = { isFollowing, ...source, changes: [...changes, change].slice(-MAX_CHANGES) };
  }

  #advance(stream: string, { timeMs, hasEnded, detail }: StreamPosition): void {
    const state = this.state ?? UNKNOWN;
    this.state = {
      ...state,
      isFollowing: true,
      sourceId: state.sourceId || sourceIdIn(detail),
      streams: { ...state.streams, [stream]: hasEnded === true ? null : timeMs },
    };
  }
}

/** Only a position in another cluster's archive has a cluster ID. */
function sourceIdIn(detail: string): string {
  try {
    const { clusterId } = JSON.parse(detail) as { readonly clusterId?: unknown };
    return typeof clusterId === 'string' ? clusterId : '';
  } catch {
    return '';
  }
}
