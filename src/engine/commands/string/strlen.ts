/** Implements STRLEN, which returns the length of a string. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from './find-string.ts';

function run(context: CommandContext): void {
  const { keyspace, reply } = context;
  const found = findString(context, 1);
  if (found === 'found') reply.integer(keyspace.value.length);
  else if (found === 'none') reply.integer(0);
}

export const strlen = stringCommand({
  name: 'strlen',
  arity: 2,
  since: '2.2.0',
  summary: 'Returns the length in bytes of the string stored at a key.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY],
  run,
});
