/** Helpers for sorted-set commands that look up a sorted set, find members and write them to the reply. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/**
 * Looks up the sorted set named by argument `keyAt`. Writes an error and returns 'refused' if the key has another type.
 */
export function findSortedSet(
  context: CommandContext,
  keyAt: number,
): 'found' | 'none' | 'refused' {
  const { args, keyspace } = context;
  const type = keyspace.find(args.bytes, args.start(keyAt), args.end(keyAt));
  if (type === 'zset') return 'found';
  if (type === 'none') return 'none';
  context.reply.error(ERRORS.wrongType);
  return 'refused';
}

/** Finds the member named by argument `i` in the most recently found sorted set. */
export function findMember({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.sortedSets.find(args.bytes, args.start(i), args.end(i));
}

/** Writes the array header for `count` members. With scores, RESP3 uses pairs and RESP2 uses one flat array. */
export function beginMembers({ reply }: CommandContext, count: number, withScores: boolean): void {
  reply.array(withScores && reply.protocol === 2 ? count * 2 : count);
}

/** Writes the current member. Call {@link beginMembers} first. */
export function replyMember({ keyspace, reply }: CommandContext, withScores: boolean): void {
  const { sortedSets } = keyspace;
  if (withScores && reply.protocol === 3) reply.array(2);
  reply.bulkRange(sortedSets.member);
  if (withScores) reply.double(sortedSets.score);
}
