/** Implements SETEX, which stores a string with a time to live in seconds. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { readTime, TIME_FORMS } from '#engine/commands/expiry.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { setToArgument } from './find-string.ts';

function run(context: CommandContext): void {
  const expiresAtMs = readTime(context, 2, TIME_FORMS.EX, 'setex', true);
  if (expiresAtMs === undefined) return;
  setToArgument(context, 1, 3, expiresAtMs);
  raise(context, 'set');
  raise(context, 'expire');
  context.reply.ok();
}

export const setex = stringCommand({
  name: 'setex',
  arity: 4,
  since: '2.0.0',
  deprecated: { since: '2.6.12', replacedBy: '`SET` with the `EX` argument' },
  summary: 'Stores a string at a key with a time to live in seconds.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update'])],
  arguments: [KEY, { name: 'seconds', type: 'integer' }, { name: 'value', type: 'string' }],
  run,
});
