/** Implements LLEN, which counts the elements of a list. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findList } from './find-list.ts';

function run(context: CommandContext): void {
  const found = findList(context, 1);
  if (found === 'found') context.reply.integer(context.keyspace.lists.size);
  else if (found === 'none') context.reply.integer(0);
}

export const llen = listCommand({
  name: 'llen',
  arity: 2,
  since: '1.0.0',
  summary: 'Counts the elements of a list.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY],
  run,
});
