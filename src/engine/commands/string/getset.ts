/** Implements GETSET, which stores a string and returns the previous value. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString, replyValue, setToArgument } from './find-string.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';

function run(context: CommandContext): void {
  context.keyspace.countsLookUps = true;
  const found = findString(context, 1);
  if (found === 'refused') return;
  if (found === 'found') replyValue(context);
  else context.reply.null();
  if (replyIsLost(context)) return;
  setToArgument(context, 1, 2, 0);
  raise(context, 'set');
}

export const getset = stringCommand({
  name: 'getset',
  arity: 3,
  since: '1.0.0',
  deprecated: { since: '6.2.0', replacedBy: '`SET` with the `!GET` argument' },
  summary: 'Stores a string at a key and returns the previous value.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'value', type: 'string' }],
  run,
});
