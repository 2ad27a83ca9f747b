/** Implements ZRANDMEMBER, which returns random members of a sorted set. */
import { KEY, oneKey, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { beginMembers, findSortedSet, replyMember } from './find-sorted-set.ts';

/**
 * The maximum count when repeats are allowed, so that one small command cannot exhaust memory (rule W9 in
 * docs/internals/write-path.md).
 */
const MAX_REPEATED = 2 ** 22;
/** Drawn ranks are kept on the JavaScript heap. Larger counts use one pass over the set, which needs no memory. */
const MAX_DRAWN = 2 ** 18;
const MIN_COUNT = -0x7fff_ffff_ffff_ffffn;
/** With WITHSCORES, Redis halves the allowed range of the count. */
const LARGEST_PAIRS = 2 ** 62;
/** Below this fraction of the sorted set, ranks are drawn one by one. Larger samples use one pass over all members. */
const SPARSE_SAMPLE_FRACTION = 1 / 8;

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (args.count === 2) {
    const found = findSortedSet(context, 1);
    if (found === 'found' && keyspace.sortedSets.random(keyspace.random)) {
      replyMember(context, false);
    } else if (found === 'none') {
      reply.null();
    }
    return;
  }
  const count = args.integer(2);
  if (count === undefined) reply.error(ERRORS.notInteger);
  else if (count < MIN_COUNT) reply.error(ERRORS.outOfLongRange);
  else if (args.count > 4 || (args.count === 4 && !args.equalsIgnoreCase(3, 'WITHSCORES'))) {
    reply.error(ERRORS.syntax);
  } else if (args.count === 4 && (count >= LARGEST_PAIRS || count < -LARGEST_PAIRS)) {
    reply.error(ERRORS.outOfRange);
  } else {
    replyDrawn(context, Number(count), args.count === 4);
  }
}

function replyDrawn(context: CommandContext, count: number, withScores: boolean): void {
  const { keyspace, reply } = context;
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none' || count === 0) {
    reply.array(0);
    return;
  }
  if (count < -MAX_REPEATED) {
    reply.error(ERRORS.outOfRange);
    return;
  }
  const { size } = keyspace.sortedSets;
  const replies = count < 0 ? -count : Math.min(count, size);
  beginMembers(context, replies, withScores);
  if (count < 0) replyRepeated(context, replies, withScores);
  else if (count < size * SPARSE_SAMPLE_FRACTION && count <= MAX_DRAWN)
    replyFew(context, replies, withScores);
  else replyMany(context, replies, withScores);
}

function replyRepeated(context: CommandContext, count: number, withScores: boolean): void {
  const { random, sortedSets } = context.keyspace;
  for (let i = 0; i < count && !context.reply.overflowed; i++) {
    sortedSets.random(random);
    replyMember(context, withScores);
  }
}

/** Draws random ranks until there are `count` distinct ones. */
function replyFew(context: CommandContext, count: number, withScores: boolean): void {
  const { random, sortedSets } = context.keyspace;
  const drawn = new Set<number>();
  while (drawn.size < count) {
    const rank = random.below(sortedSets.size);
    if (drawn.has(rank)) continue;
    drawn.add(rank);
    sortedSets.seek(rank);
    replyMember(context, withScores);
  }
}

/** Selection sampling: takes each member with probability (members still needed) / (members remaining). */
function replyMany(context: CommandContext, count: number, withScores: boolean): void {
  const { random, sortedSets } = context.keyspace;
  let wanted = count;
  let left = sortedSets.size;
  for (let more = sortedSets.seek(0); more && wanted > 0; more = sortedSets.next()) {
    if (random.below(left) < wanted) {
      replyMember(context, withScores);
      wanted--;
    }
    left--;
  }
}

export const zrandmember = sortedSetCommand({
  name: 'zrandmember',
  arity: -2,
  since: '6.2.0',
  summary: 'Returns random members of a sorted set, optionally with their scores.',
  complexity: 'O(N), N = members returned, or all members if the count is large',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    {
      name: 'options',
      type: 'block',
      flags: ['optional'],
      arguments: [{ name: 'count', type: 'integer' }, optionalToken('WITHSCORES')],
    },
  ],
  tips: ['nondeterministic_output'],
  run,
});
