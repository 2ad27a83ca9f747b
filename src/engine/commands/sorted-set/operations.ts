/**
 * Computes the union, intersection and difference for ZUNION, ZINTER, ZDIFF and their variants (Redis:
 * zunionInterDiffGenericCommand). A source may also be a set, whose members have score 1. As in Redis, key types are
 * checked before options. Sources are combined from smallest to largest, also as in Redis, because floating-point sums
 * depend on the order.
 */
import { pureToken } from '#engine/commands/define.ts';
import { mayHoldKeys } from '#engine/commands/memory-limits.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { type Aggregate, aggregated, ScoredMembers } from './scored-members.ts';

export type SortedSetOperation = 'union' | 'intersection' | 'difference';

/** Whether the result is returned, stored or only counted. */
export type Outcome = 'reply' | 'store' | 'count';

/** How scores are combined, for COMMAND DOCS. */
export const COMBINE_ARGUMENTS: readonly ArgumentDoc[] = [
  { name: 'weight', type: 'integer', token: 'WEIGHTS', flags: ['optional', 'multiple'] },
  {
    name: 'aggregate',
    type: 'oneof',
    token: 'AGGREGATE',
    flags: ['optional'],
    arguments: [pureToken('SUM'), pureToken('MIN'), pureToken('MAX')],
  },
];

/** One input key. */
interface Source {
  readonly isSortedSet: boolean;
  /** 0 if the key does not exist. */
  readonly record: number;
  readonly size: number;
  weight: number;
  /** With AGGREGATE COUNT, every member has score 1. */
  isCounted: boolean;
}

interface Options {
  aggregate: Aggregate;
  withScores: boolean;
  /** The limit of ZINTERCARD. 0 means no limit. */
  limit: number;
}

/** The keyspace event emitted when each operation stores its result. */
const STORED = {
  union: 'zunionstore',
  intersection: 'zinterstore',
  difference: 'zdiffstore',
} as const;

const result = new ScoredMembers();

/** Runs a command whose key count is argument `numKeysAt`. `name` is used in an error message. */
export function operate(
  context: CommandContext,
  operation: SortedSetOperation,
  outcome: Outcome,
  numKeysAt: number,
  name: string,
): void {
  const { args, reply } = context;
  const keyCount = args.clampedInteger(numKeysAt);
  if (keyCount === undefined || keyCount < 1) {
    reply.error(keyCount === undefined ? ERRORS.notInteger : ERRORS.noInputKeys(name));
    return;
  }
  if (keyCount > args.count - (numKeysAt + 1)) {
    reply.error(ERRORS.syntax);
    return;
  }
  if (!mayHoldKeys(context, keyCount)) return;
  const sources = findSources(context, numKeysAt + 1, keyCount);
  if (sources === null) return;
  const options = readOptions(context, operation, outcome, numKeysAt + 1 + keyCount, sources);
  if (options === null) return;
  // The sort is stable, as in Redis, so sources of equal size keep their order.
  if (operation !== 'difference') sources.sort((a, b) => a.size - b.size);
  if (outcome === 'count') {
    reply.integer(countShared(context, sources, options.limit));
    return;
  }
  result.clear(context);
  if (operation === 'union') gatherUnion(context, sources, options.aggregate);
  else if (operation === 'difference') gatherDifference(context, sources);
  else gatherIntersection(context, sources, options.aggregate);
  if (outcome === 'store') result.store(context, STORED[operation]);
  else result.reply(context, options.withScores);
}

/** Looks up the source keys. Writes an error and returns null if one has the wrong type. */
function findSources(context: CommandContext, from: number, count: number): Source[] | null {
  const { args, keyspace, reply } = context;
  const sources: Source[] = [];
  keyspace.countsLookUps = true;
  for (let i = from; i < from + count; i++) {
    const type = keyspace.find(args.bytes, args.start(i), args.end(i));
    if (type !== 'none' && type !== 'zset' && type !== 'set') {
      reply.error(ERRORS.wrongType);
      return null;
    }
    const isSortedSet = type !== 'set';
    const record = type === 'none' ? 0 : keyspace.found;
    const typeApi = isSortedSet ? keyspace.sortedSets : keyspace.sets;
    sources.push({
      isSortedSet,
      record,
      size: record === 0 ? 0 : typeApi.size,
      weight: 1,
      isCounted: false,
    });
  }
  return sources;
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions(
  { args, keyspace, reply }: CommandContext,
  operation: SortedSetOperation,
  outcome: Outcome,
  from: number,
  sources: readonly Source[],
): Options | null {
  const options: Options = { aggregate: 'SUM', withScores: false, limit: 0 };
  const combines = operation !== 'difference' && outcome !== 'count';
  let error = '';
  for (let i = from; i < args.count && error === ''; i++) {
    const left = args.count - i;
    if (combines && left > sources.length && args.equalsIgnoreCase(i, 'WEIGHTS')) {
      for (const source of sources) {
        const weight = args.float(++i);
        if (weight === undefined) error ||= ERRORS.weightNotFloat;
        else source.weight = weight;
      }
    } else if (combines && left >= 2 && args.equalsIgnoreCase(i, 'AGGREGATE')) {
      i++;
      if (args.equalsIgnoreCase(i, 'SUM')) options.aggregate = 'SUM';
      else if (args.equalsIgnoreCase(i, 'MIN')) options.aggregate = 'MIN';
      else if (args.equalsIgnoreCase(i, 'MAX')) options.aggregate = 'MAX';
      // Only a followed primary may send this option of Redis 8.8.
      else if (keyspace.isReplicating && args.equalsIgnoreCase(i, 'COUNT'))
        options.aggregate = 'SUM';
      else error = ERRORS.syntax;
      for (const source of sources) source.isCounted = args.equalsIgnoreCase(i, 'COUNT');
    } else if (outcome === 'reply' && args.equalsIgnoreCase(i, 'WITHSCORES')) {
      options.withScores = true;
    } else if (outcome === 'count' && left >= 2 && args.equalsIgnoreCase(i, 'LIMIT')) {
      const limit = args.clampedInteger(++i);
      if (limit === undefined || limit < 0) error = ERRORS.negativeLimit;
      else options.limit = limit;
    } else {
      error = ERRORS.syntax;
    }
  }
  if (error === '') return options;
  reply.error(error);
  return null;
}

/** Opens a source and calls `visit` for each member, until it returns false. */
function forEachMember(
  { keyspace }: CommandContext,
  { isSortedSet, isCounted, record }: Source,
  visit: (score: number) => boolean,
): void {
  if (record === 0) return;
  const { sets, sortedSets } = keyspace;
  if (isSortedSet) {
    sortedSets.open(record);
    for (let more = sortedSets.seek(0); more; more = sortedSets.next()) {
      if (!visit(isCounted ? 1 : sortedSets.score)) return;
    }
  } else {
    sets.open(record);
    for (let more = sets.first(); more; more = sets.next()) if (!visit(1)) return;
  }
}

/** Returns the score in `other` of the current member of `at`, or NaN if `other` does not contain it. */
function scoreIn({ keyspace }: CommandContext, at: Source, other: Source): number {
  if (other.record === 0) return Number.NaN;
  const { sets, sortedSets } = keyspace;
  const { bytes, start, end } = at.isSortedSet ? sortedSets.member : sets.member;
  if (other.isSortedSet) return sortedSets.scoreIn(other.record, bytes, start, end);
  return sets.contains(other.record, bytes, start, end) ? 1 : Number.NaN;
}

/** Infinity times 0 is 0. */
function weighted(score: number, weight: number): number {
  const product = score * weight;
  return Number.isNaN(product) ? 0 : product;
}

function gatherUnion(
  context: CommandContext,
  sources: readonly Source[],
  aggregate: Aggregate,
): void {
  const { sets, sortedSets } = context.keyspace;
  for (const source of sources) {
    const { member } = source.isSortedSet ? sortedSets : sets;
    forEachMember(context, source, (score) => {
      result.combine(member, weighted(score, source.weight), aggregate);
      return true;
    });
  }
}

function gatherIntersection(
  context: CommandContext,
  sources: readonly Source[],
  aggregate: Aggregate,
): void {
  const [smallest, ...others] = sources;
  const { sets, sortedSets } = context.keyspace;
  const { member } = smallest.isSortedSet ? sortedSets : sets;
  forEachMember(context, smallest, (score) => {
    let combined = weighted(score, smallest.weight);
    for (const other of others) {
      const found = scoreIn(context, smallest, other);
      if (Number.isNaN(found)) return true;
      combined = aggregated(aggregate, combined, (other.isCounted ? 1 : found) * other.weight);
    }
    result.append(member, combined);
    return true;
  });
}

/**
 * Uses the cheaper of two algorithms: look up each member of the first source in the others, or copy the first source
 * and remove all members of the others.
 */
function gatherDifference(context: CommandContext, sources: readonly Source[]): void {
  const [first, ...rest] = sources;
  const others = rest.filter(({ record }) => record !== 0);
  if (others.some(({ record }) => record === first.record)) return;
  const { sets, sortedSets } = context.keyspace;
  const { member } = first.isSortedSet ? sortedSets : sets;
  const otherSizes = others.reduce((sum, { size }) => sum + size, 0);
  // Halve the estimate, because lookups stop at the first source that has the member.
  const subtracts = (first.size * others.length) / 2 > first.size + otherSizes;
  forEachMember(context, first, (score) => {
    if (subtracts) result.combine(member, score, 'SUM');
    else if (others.every((other) => Number.isNaN(scoreIn(context, first, other)))) {
      result.append(member, score);
    }
    return true;
  });
  if (!subtracts) return;
  for (const other of others) {
    const taken = other.isSortedSet ? sortedSets.member : sets.member;
    forEachMember(context, other, () => {
      result.remove(taken);
      return result.count > 0;
    });
  }
}

/** Counts the members common to all sources for ZINTERCARD, up to `limit` (0 means no limit). */
function countShared(context: CommandContext, sources: readonly Source[], limit: number): number {
  const [smallest, ...others] = sources;
  let count = 0;
  forEachMember(context, smallest, () => {
    if (!others.some((other) => Number.isNaN(scoreIn(context, smallest, other)))) count++;
    return limit === 0 || count < limit;
  });
  return count;
}
