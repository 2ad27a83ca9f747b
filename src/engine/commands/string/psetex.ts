/** Implements PSETEX, which stores a string with a time to live in milliseconds. */
import { readTime, TIME_FORMS } from '#engine/commands/expiry.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { setToArgument } from './find-string.ts';

function run(context: CommandContext): void {
  const expiresAtMs = readTime(context, 2, TIME_FORMS.PX, 'psetex', true);
  if (expiresAtMs === undefined) return;
  setToArgument(context, 1, 3, expiresAtMs);
  raise(context, 'set');
  raise(context, 'expire');
  context.reply.ok();
}

export const psetex: CommandSpec = {
  name: 'psetex',
  arity: 4,
  group: 'string',
  since: '2.6.0',
  deprecated: { since: '2.6.12', replacedBy: '`SET` with the `PX` argument' },
  summary: 'Stores a string at a key with a time to live in milliseconds.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  categories: ['string', 'write'],
  keys: [{ flags: ['OW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'milliseconds', type: 'integer' },
    { name: 'value', type: 'string' },
  ],
  run,
};
