/** Implements HEXPIRE, which sets the time to live of hash fields in seconds. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { changeFieldExpiry, CONDITION_ARGUMENT } from './change-field-expiry.ts';
import { FIELDS_ARGUMENT } from './field-arguments.ts';

function run(context: CommandContext): void {
  changeFieldExpiry(context, TIME_FORMS.EX, 'hexpire');
}

export const hexpire = hashCommand({
  name: 'hexpire',
  arity: -6,
  since: '7.4.0',
  summary: 'Sets the time to live of hash fields in seconds.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [KEY, { name: 'seconds', type: 'integer' }, CONDITION_ARGUMENT, FIELDS_ARGUMENT],
  formatLevel: 2,
  run,
});
