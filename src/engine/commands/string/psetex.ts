/** Implements PSETEX, which stores a string with a time to live in milliseconds. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { readTime, TIME_FORMS } from '#engine/commands/expiry.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { setToArgument } from './find-string.ts';

function run(context: CommandContext): void {
  const expiresAtMs = readTime(context, 2, TIME_FORMS.PX, 'psetex', true);
  if (expiresAtMs === undefined) return;
  setToArgument(context, 1, 3, expiresAtMs);
  raise(context, 'set');
  raise(context, 'expire');
  context.reply.ok();
}

export const psetex = stringCommand({
  name: 'psetex',
  arity: 4,
  since: '2.6.0',
  deprecated: { since: '2.6.12', replacedBy: '`SET` with the `PX` argument' },
  summary: 'Stores a string at a key with a time to live in milliseconds.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update'])],
  arguments: [KEY, { name: 'milliseconds', type: 'integer' }, { name: 'value', type: 'string' }],
  run,
});
