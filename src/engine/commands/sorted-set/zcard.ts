/** Implements ZCARD, which counts the members of a sorted set. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSortedSet } from './find-sorted-set.ts';

function run(context: CommandContext): void {
  const found = findSortedSet(context, 1);
  if (found === 'found') context.reply.integer(context.keyspace.sortedSets.size);
  else if (found === 'none') context.reply.integer(0);
}

export const zcard = sortedSetCommand({
  name: 'zcard',
  arity: 2,
  since: '1.2.0',
  summary: 'Counts the members of a sorted set.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY],
  run,
});
