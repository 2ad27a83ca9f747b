/** Implements SETEX and PSETEX, which store a string with a time to live. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { readTime, TIME_FORMS, type TimeForm } from '#engine/commands/expiry.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { setToArgument } from './find-string.ts';

function setWithExpiry(context: CommandContext, form: TimeForm, command: string): void {
  const expiresAtMs = readTime(context, 2, form, command, true);
  if (expiresAtMs === undefined) return;
  setToArgument(context, 1, 3, expiresAtMs);
  raise(context, 'set');
  raise(context, 'expire');
  context.reply.ok();
}

const SETS_WITH_EXPIRY = {
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update'])],
} as const;

export const setex = stringCommand({
  ...SETS_WITH_EXPIRY,
  name: 'setex',
  arity: 4,
  since: '2.0.0',
  deprecated: { since: '2.6.12', replacedBy: '`SET` with the `EX` argument' },
  summary: 'Stores a string at a key with a time to live in seconds.',
  arguments: [KEY, { name: 'seconds', type: 'integer' }, { name: 'value', type: 'string' }],
  run: (context) => setWithExpiry(context, TIME_FORMS.EX, 'setex'),
});

export const psetex = stringCommand({
  ...SETS_WITH_EXPIRY,
  name: 'psetex',
  arity: 4,
  since: '2.6.0',
  deprecated: { since: '2.6.12', replacedBy: '`SET` with the `PX` argument' },
  summary: 'Stores a string at a key with a time to live in milliseconds.',
  arguments: [KEY, { name: 'milliseconds', type: 'integer' }, { name: 'value', type: 'string' }],
  run: (context) => setWithExpiry(context, TIME_FORMS.PX, 'psetex'),
});
