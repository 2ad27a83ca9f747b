/**
 * Parses and runs the queries of the ZRANGE family: by rank, score or member, forward or in reverse, with LIMIT and
 * WITHSCORES. Arguments are checked in the same order as in Redis (zrangeGenericCommand). One query object is reused,
 * so a range query allocates nothing.
 */
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { type Bounds, MemberBounds, ScoreBounds } from './bounds.ts';
import { beginMembers, findSortedSet, replyMember } from './find-sorted-set.ts';

/** The number of members prefetched at once. It is small enough that they stay in the L1 cache until they are read. */
const MEMBERS_AHEAD = 128;

/** The kind of bounds. `option` means that the command's options select it. */
export type RangeBy = 'rank' | 'score' | 'member' | 'option';
export type RangeDirection = 'forward' | 'reverse' | 'option';

const scoreBounds = new ScoreBounds();
const memberBounds = new MemberBounds();

export class RangeQuery {
  withScores = false;
  reverse = false;
  /** Set by {@link locate}: the starting rank, and the number of members in the query's direction. */
  rank = 0;
  count = 0;
  #by: RangeBy = 'rank';
  #offset = 0;
  #limit = -1;
  #firstRank = 0;
  #lastRank = 0;

  /**
   * Parses the two bounds after the key in argument `keyAt`, and the options after them. Writes an error and returns
   * false if they are invalid. `storing` is true for ZRANGESTORE, which does not accept WITHSCORES.
   */
  read(
    context: CommandContext,
    keyAt: number,
    by: RangeBy,
    direction: RangeDirection,
    storing: boolean,
  ): boolean {
    const { args, reply } = context;
    this.withScores = false;
    this.reverse = direction === 'reverse';
    this.#by = by;
    this.#offset = 0;
    this.#limit = -1;
    if (args.count > keyAt + 3 && !this.#readOptions(context, keyAt + 3, by, direction, storing)) {
      return false;
    }
    if (this.#by === 'option') this.#by = 'rank';
    if (this.#limit !== -1 && this.#by === 'rank') {
      reply.error(ERRORS.limitWithoutBy);
      return false;
    }
    if (this.withScores && this.#by === 'member') {
      reply.error(ERRORS.withScoresByMember);
      return false;
    }
    return this.#readBounds(context, keyAt);
  }

  /** Resolves the query to a rank and a count in the most recently found sorted set. */
  locate({ keyspace }: CommandContext): void {
    const { sortedSets } = keyspace;
    const { size } = sortedSets;
    if (this.#by === 'rank') {
      this.#locateRanks(size);
      return;
    }
    const bounds = this.#bounds;
    const first = bounds.first(sortedSets);
    const beyond = bounds.endRank(sortedSets);
    const offset = this.#offset;
    const within = offset < 0 ? 0 : beyond - first - offset;
    const limit = this.#limit;
    this.count = Math.max(0, limit < 0 ? within : Math.min(within, limit));
    this.rank = this.reverse ? beyond - 1 - offset : first + offset;
  }

  /** See {@link Bounds.isWellDefined}. */
  isWellDefined({ keyspace }: CommandContext): boolean {
    return this.#by === 'rank' || this.#bounds.isWellDefined(keyspace.sortedSets);
  }

  get #bounds(): Bounds {
    return this.#by === 'score' ? scoreBounds : memberBounds;
  }

  #locateRanks(size: number): void {
    let first = this.#firstRank;
    let last = this.#lastRank;
    if (first < 0) first = Math.max(0, first + size);
    if (last < 0) last += size;
    if (last >= size) last = size - 1;
    this.count = Math.max(0, last - first + 1);
    this.rank = this.reverse ? size - 1 - first : first;
  }

  #readOptions(
    { args, reply }: CommandContext,
    from: number,
    by: RangeBy,
    direction: RangeDirection,
    storing: boolean,
  ): boolean {
    for (let i = from; i < args.count; i++) {
      if (!storing && args.equalsIgnoreCase(i, 'WITHSCORES')) {
        this.withScores = true;
      } else if (i + 2 < args.count && args.equalsIgnoreCase(i, 'LIMIT')) {
        const offset = args.clampedInteger(i + 1);
        const limit = args.clampedInteger(i + 2);
        if (offset === undefined || limit === undefined) {
          reply.error(ERRORS.notInteger);
          return false;
        }
        this.#offset = offset;
        this.#limit = limit;
        i += 2;
      } else if (direction === 'option' && args.equalsIgnoreCase(i, 'REV')) {
        this.reverse = true;
      } else if (by === 'option' && this.#by === 'option' && args.equalsIgnoreCase(i, 'BYLEX')) {
        this.#by = 'member';
      } else if (by === 'option' && this.#by === 'option' && args.equalsIgnoreCase(i, 'BYSCORE')) {
        this.#by = 'score';
      } else {
        reply.error(ERRORS.syntax);
        return false;
      }
    }
    return true;
  }

  #readBounds({ args, reply }: CommandContext, keyAt: number): boolean {
    if (this.#by === 'rank') {
      const first = args.clampedInteger(keyAt + 1);
      const last = args.clampedInteger(keyAt + 2);
      if (first === undefined || last === undefined) {
        reply.error(ERRORS.notInteger);
        return false;
      }
      this.#firstRank = first;
      this.#lastRank = last;
      return true;
    }
    const minimumAt = this.reverse ? keyAt + 2 : keyAt + 1;
    const maximumAt = this.reverse ? keyAt + 1 : keyAt + 2;
    if (this.#bounds.read(args, minimumAt, maximumAt)) return true;
    reply.error(this.#by === 'score' ? ERRORS.boundNotFloat : ERRORS.boundNotMember);
    return false;
  }
}

const query = new RangeQuery();

/** Runs a command of the ZRANGE family on the key in argument 1 and replies with the members in range. */
export function replyRange(context: CommandContext, by: RangeBy, direction: RangeDirection): void {
  if (!query.read(context, 1, by, direction, false)) return;
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    context.reply.array(0);
    return;
  }
  query.locate(context);
  const { count, reverse, withScores } = query;
  const { sortedSets } = context.keyspace;
  beginMembers(context, count, withScores);
  if (count === 0) return;
  sortedSets.seek(query.rank);
  for (let left = count; ;) {
    if ((count - left) % MEMBERS_AHEAD === 0) {
      sortedSets.prefetch(Math.min(left, MEMBERS_AHEAD), reverse);
    }
    replyMember(context, withScores);
    if (--left === 0) return;
    if (reverse) sortedSets.previous();
    else sortedSets.next();
  }
}
