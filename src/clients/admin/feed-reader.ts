/**
 * Reads the change feed of one shard from its members (docs/internals/change-feed.md). The caller keeps the position,
 * decides when to read again, and makes one call at a time. Failures are return values.
 *
 * Invariant: entries are returned only if the member that served them has the entry at the caller's position, with the
 * same term and checksum, and only if they belong to that entry's generation.
 */
import { generationOf } from '#base/generation.ts';
import { FeedError } from '#storage/feed/errors.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { MAX_PAGE_BYTES, type Page, type PageHead } from '#storage/feed/page.ts';
import { type Position, samePosition } from '#storage/feed/position.ts';
import { type FeedMember, FeedSources } from './feed-sources.ts';

export interface FeedReaderOptions {
  readonly shard: string;
  /** Returns the shard's current members. The same member must be the same object in every call. */
  readonly members: () => readonly FeedMember[];
  /** Default and maximum: 4 MiB. */
  readonly pageBytes?: number;
  readonly monotonicMs?: () => number;
}

export interface FeedEntries {
  readonly kind: 'entries';
  /** Empty if the member has no later entry. The frames may end inside an execution unit. */
  readonly frames: Uint8Array;
  /** The position for the next read. */
  readonly last: Position;
  /** The member's last committed entry. */
  readonly lastIndex: number;
}

export interface FeedLocation {
  readonly kind: 'located';
  /** The last committed entry. */
  readonly last: Position;
  /** The whole log can be read, starting after `ORIGIN`. */
  readonly hasOrigin: boolean;
}

export interface FeedFailure {
  /** A retry can succeed after the first two. After the others, the feed cannot continue from the position. */
  readonly kind: 'behind' | 'unreachable' | 'compacted' | 'diverged' | 'new-generation';
  readonly message: string;
}

/** The reader uses one member for this long before it compares all members again. */
const POLL_INTERVAL_MS = 2000;
/** If a majority has compacted an entry, the reader waits this long for the other voters, which may be lost. */
const MINORITY_WAIT_MS = 120_000;

export class FeedReader {
  readonly #options: Required<FeedReaderOptions>;
  readonly #sources: FeedSources;
  #current: FeedMember | null = null;
  #polledMs = 0;
  /** The first time since the last successful read at which a majority had compacted the position. */
  #compactedSinceMs = Infinity;

  constructor(options: FeedReaderOptions) {
    this.#options = { pageBytes: MAX_PAGE_BYTES, monotonicMs: () => performance.now(), ...options };
    this.#sources = new FeedSources(options.shard);
  }

  /** Finds the positions at which a new reader can start. */
  async locate(): Promise<FeedLocation | FeedFailure> {
    const { sources, errors } = await this.#sources.poll(this.#options.members());
    if (sources.length === 0) return this.#unavailable(errors);
    const { generation } = this.#sources;
    const heads = sources.map(({ head }) => head).sort((a, b) => b.lastIndex - a.lastIndex);
    const last = heads.find(({ previous }) => previous !== null)?.previous ?? null;
    if (last === null || generationOf(last.term) !== generation) {
      return this.#failure('behind', 'no reachable member has a committed entry yet');
    }
    const hasFirst = heads.some(({ firstIndex, lastIndex }) => firstIndex === 1 && lastIndex > 0);
    return { kind: 'located', last, hasOrigin: hasFirst && generation === 0 };
  }

  /** Reads the entries that follow `after`. */
  async read(after: Position): Promise<FeedEntries | FeedFailure> {
    const { members, monotonicMs } = this.#options;
    const sources = this.#sources;
    sources.generation = Math.max(sources.generation, generationOf(after.term));
    const current = this.#current;
    const isRecent = monotonicMs() - this.#polledMs < POLL_INTERVAL_MS;
    if (current !== null && isRecent && members().includes(current)) {
      const result = await this.#readFrom(current, after);
      if ('kind' in result) return result;
    }
    this.#current = null;
    return await this.#readFromAny(after);
  }

  async #readFromAny(after: Position): Promise<FeedEntries | FeedFailure> {
    const poll = await this.#sources.poll(this.#options.members());
    if (poll.isRolledBack)
      return this.#failure('diverged', 'all members have returned to an earlier generation');
    this.#polledMs = this.#options.monotonicMs();
    const errors = [...poll.errors];
    const heads: PageHead[] = [];
    const newestIndex = Math.max(...poll.sources.map(({ head }) => head.lastIndex));
    for (const { member } of poll.sources) {
      const result = await this.#readFrom(member, after);
      if ('error' in result) errors.push(result.error);
      else if ('head' in result) heads.push(result.head);
      else if (result.kind !== 'entries') return result;
      // A member whose log ends at the position is skipped if others have more, because it may be partitioned.
      else if (result.frames.length > 0 || newestIndex <= after.index) {
        this.#current = member;
        this.#compactedSinceMs = Infinity;
        return result;
      }
    }
    return heads.length === 0 ? this.#unavailable(errors) : this.#diagnose(after, heads, errors);
  }

  /** Returns only the head of the page if the member does not have the entry at `after`. */
  async #readFrom(
    member: FeedMember,
    after: Position,
  ): Promise<FeedEntries | FeedFailure | { head: PageHead } | { error: Error }> {
    try {
      const page = await this.#sources.read(member, after.index, this.#options.pageBytes);
      if (page.previous === null || !samePosition(page.previous, after)) return { head: page };
      const entries = entriesOfGeneration(page, after);
      const isAtBoundary = entries.frames.length === 0 && page.frames.length > 0;
      return isAtBoundary ? this.#newGeneration(after) : entries;
    } catch (error) {
      return { error: error as Error };
    }
  }

  /** Explains why none of the members with these heads can continue from `after`. */
  #diagnose(after: Position, heads: readonly PageHead[], errors: readonly Error[]): FeedFailure {
    const { index } = after;
    if (this.#sources.generation > generationOf(after.term)) return this.#newGeneration(after);
    if (heads.some(({ previous }) => previous !== null)) {
      return this.#failure(
        'diverged',
        `entry ${index} differs from the entry that was read before`,
      );
    }
    if (heads.some(({ shardCommitIndex }) => (shardCommitIndex ?? Infinity) < index)) {
      return this.#failure('diverged', `the primary's log ends before entry ${index}`);
    }
    const compacted = heads.filter(({ firstIndex }) => firstIndex > Math.max(index, 1));
    if (compacted.length > 0 && this.#isCompactedOnVoters(compacted)) {
      const message = `entry ${index} was compacted before the next one was read; raise the log retention or the disk size`;
      return this.#failure('compacted', message);
    }
    if (compacted.length === heads.length) return this.#unavailable(errors);
    return this.#failure('behind', `no reachable member has committed entry ${index} yet`);
  }

  #isCompactedOnVoters(compacted: readonly PageHead[]): boolean {
    const { voters } = compacted.reduce((a, b) => (b.lastIndex > a.lastIndex ? b : a));
    const count = voters.filter((id) => compacted.some(({ memberId }) => memberId === id)).length;
    if (count <= voters.length / 2) return false;
    const nowMs = this.#options.monotonicMs();
    this.#compactedSinceMs = Math.min(this.#compactedSinceMs, nowMs);
    return count === voters.length || nowMs - this.#compactedSinceMs >= MINORITY_WAIT_MS;
  }

  #newGeneration({ index }: Position): FeedFailure {
    const message = `a recovery from quorum loss began a new generation, so the feed ends at entry ${index}`;
    return this.#failure('new-generation', message);
  }

  #unavailable(errors: readonly Error[]): FeedFailure {
    const reasons = [
      'no reachable member can serve the log',
      ...errors.map(({ message }) => message),
    ];
    return this.#failure('unreachable', reasons.join('; '));
  }

  #failure(kind: FeedFailure['kind'], message: string): FeedFailure {
    return { kind, message: `shard ${this.#options.shard}: ${message}` };
  }
}

/** Validates the frames of a page, and returns those before the next generation. Throws {@link FeedError}. */
function entriesOfGeneration({ frames, lastIndex }: Page, after: Position): FeedEntries {
  const generation = generationOf(after.term);
  const cursor = new FrameCursor(frames);
  let start = 0;
  let end = 0;
  while (cursor.next() && generationOf(cursor.term) === generation) {
    if (end === 0 && cursor.index !== after.index + 1) {
      throw new FeedError('FEED_DAMAGED', `entry ${cursor.index} follows entry ${after.index}`);
    }
    ({ start, end } = cursor);
  }
  const lastFrame = new FrameCursor(frames.subarray(start, end));
  const last = lastFrame.next() ? lastFrame.position() : after;
  return { kind: 'entries', frames: frames.subarray(0, end), last, lastIndex };
}
