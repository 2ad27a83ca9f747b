/** Implements PEXPIREAT, which sets a key to expire at a Unix time in milliseconds. */
import { genericCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { changeExpiry } from './change-expiry.ts';

function run(context: CommandContext): void {
  changeExpiry(context, TIME_FORMS.PXAT, 'pexpireat');
}

export const pexpireat = genericCommand({
  name: 'pexpireat',
  arity: -3,
  since: '2.6.0',
  summary: 'Sets a key to expire at a Unix time in milliseconds.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'unix-time-milliseconds', type: 'unix-time' },
    {
      name: 'condition',
      since: '7.0.0',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('NX'), pureToken('XX'), pureToken('GT'), pureToken('LT')],
    },
  ],
  run,
});
