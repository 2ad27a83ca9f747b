/** Helpers for set commands that look up a set, test membership and write its members. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Looks up the set named by argument `keyAt`. Writes an error and returns 'refused' if the key has another type. */
export function findSet(context: CommandContext, keyAt: number): 'found' | 'none' | 'refused' {
  const { args, keyspace } = context;
  const type = keyspace.find(args.bytes, args.start(keyAt), args.end(keyAt));
  if (type === 'set') return 'found';
  if (type === 'none') return 'none';
  context.reply.error(ERRORS.wrongType);
  return 'refused';
}

/** Returns true if argument `i` is a member of the most recently found set. */
export function hasMember({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.sets.has(args.bytes, args.start(i), args.end(i));
}

/** Writes all members of the most recently found set as a set reply. */
export function replyAllMembers({ keyspace, reply }: CommandContext): void {
  const { sets } = keyspace;
  reply.set(sets.size);
  for (let more = sets.first(); more; more = sets.next()) reply.bulkRange(sets.member);
}
