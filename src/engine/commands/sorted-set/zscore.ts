/** Implements ZSCORE, which returns the score of a sorted-set member. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findMember, findSortedSet } from './find-sorted-set.ts';

function run(context: CommandContext): void {
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'found' && findMember(context, 2)) {
    context.reply.double(context.keyspace.sortedSets.score);
  } else {
    context.reply.null();
  }
}

export const zscore = sortedSetCommand({
  name: 'zscore',
  arity: 3,
  since: '1.2.0',
  summary: 'Returns the score of a sorted-set member, or null if it does not exist.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'member', type: 'string' }],
  run,
});
