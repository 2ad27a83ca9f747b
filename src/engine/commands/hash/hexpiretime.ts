/** Implements HEXPIRETIME, which returns the expiry of hash fields as Unix times in seconds. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { FIELDS_ARGUMENT } from './field-arguments.ts';
import { replyFieldTimes } from './reply-field-times.ts';

function run(context: CommandContext): void {
  replyFieldTimes(context, TIME_FORMS.EXAT);
}

export const hexpiretime = hashCommand({
  name: 'hexpiretime',
  arity: -5,
  since: '7.4.0',
  summary: 'Returns the expiry of hash fields as Unix times in seconds.',
  complexity: 'O(N), N = fields named',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, FIELDS_ARGUMENT],
  run,
});
