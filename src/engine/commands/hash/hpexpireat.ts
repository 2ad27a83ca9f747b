/** Implements HPEXPIREAT, which sets the expiry of hash fields to a Unix time in milliseconds. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { changeFieldExpiry, CONDITION_ARGUMENT } from './change-field-expiry.ts';
import { FIELDS_ARGUMENT } from './field-arguments.ts';

function run(context: CommandContext): void {
  changeFieldExpiry(context, TIME_FORMS.PXAT, 'hpexpireat');
}

export const hpexpireat = hashCommand({
  name: 'hpexpireat',
  arity: -6,
  since: '7.4.0',
  summary: 'Sets the expiry of hash fields to a Unix time in milliseconds.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'unix-time-milliseconds', type: 'unix-time' },
    CONDITION_ARGUMENT,
    FIELDS_ARGUMENT,
  ],
  formatLevel: 2,
  run,
});
