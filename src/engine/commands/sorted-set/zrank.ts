/** Implements ZRANK and ZREVRANK, which return the position of a member in a sorted set. */
import { KEY, oneKey, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findMember, findSortedSet } from './find-sorted-set.ts';

/** Replies with the rank of the member in argument 2, and with its score if requested. */
function replyRank(context: CommandContext, name: string, reverse: boolean): void {
  const { args, keyspace, reply } = context;
  const withScore = args.count > 3;
  if (withScore && (args.count > 4 || !args.equalsIgnoreCase(3, 'WITHSCORE'))) {
    reply.error(args.count > 4 ? ERRORS.wrongArity(name) : ERRORS.syntax);
    return;
  }
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  const { sortedSets } = keyspace;
  const rank = found === 'found' ? sortedSets.rankOf(args.bytes, args.start(2), args.end(2)) : -1;
  if (rank < 0) {
    if (withScore) reply.nullArray();
    else reply.null();
    return;
  }
  if (withScore) reply.array(2);
  reply.integer(reverse ? sortedSets.size - 1 - rank : rank);
  if (!withScore) return;
  findMember(context, 2);
  reply.double(sortedSets.score);
}

const READS_RANK = {
  since: '2.0.0',
  complexity: 'O(log(N)), N = members',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'member', type: 'string' }, optionalToken('WITHSCORE')],
} as const;

export const zrank = sortedSetCommand({
  ...READS_RANK,
  name: 'zrank',
  arity: -3,
  summary: 'Returns the zero-based rank of a sorted-set member, counted from the lowest score.',
  run: (context) => replyRank(context, 'zrank', false),
});

export const zrevrank = sortedSetCommand({
  ...READS_RANK,
  name: 'zrevrank',
  arity: -3,
  summary: 'Returns the zero-based rank of a sorted-set member, counted from the highest score.',
  run: (context) => replyRank(context, 'zrevrank', true),
});
