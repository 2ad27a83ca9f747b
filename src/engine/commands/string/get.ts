/** Implements GET, which returns the string stored at a key. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString, replyValue } from './find-string.ts';

function run(context: CommandContext): void {
  const found = findString(context, 1);
  if (found === 'found') replyValue(context);
  else if (found === 'none') context.reply.null();
}

export const get = stringCommand({
  name: 'get',
  arity: 2,
  since: '1.0.0',
  summary: 'Returns the string stored at a key, or null if the key does not exist.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  run,
});
