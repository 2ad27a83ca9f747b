/** Implements HPEXPIREAT, which sets the expiry of hash fields to a Unix time in milliseconds. */
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { changeFieldExpiry, CONDITION_ARGUMENT } from './change-field-expiry.ts';
import { FIELDS_ARGUMENT } from './field-arguments.ts';

function run(context: CommandContext): void {
  changeFieldExpiry(context, TIME_FORMS.PXAT, 'hpexpireat');
}

export const hpexpireat: CommandSpec = {
  name: 'hpexpireat',
  arity: -6,
  group: 'hash',
  since: '7.4.0',
  summary: 'Sets the expiry of hash fields to a Unix time in milliseconds.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'denyoom', 'fast'],
  categories: ['hash', 'write'],
  keys: [{ flags: ['RW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'unix-time-milliseconds', type: 'unix-time' },
    CONDITION_ARGUMENT,
    FIELDS_ARGUMENT,
  ],
  formatLevel: 2,
  run,
};
