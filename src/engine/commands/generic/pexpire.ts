/** Implements PEXPIRE, which sets a key to expire after a number of milliseconds. */
import { genericCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { changeExpiry } from './change-expiry.ts';

function run(context: CommandContext): void {
  changeExpiry(context, TIME_FORMS.PX, 'pexpire');
}

export const pexpire = genericCommand({
  name: 'pexpire',
  arity: -3,
  since: '2.6.0',
  summary: 'Sets a key to expire after a number of milliseconds.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'milliseconds', type: 'integer' },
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
