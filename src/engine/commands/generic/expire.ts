/** Implements EXPIRE, which sets a key to expire after a number of seconds. */
import { genericCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { changeExpiry } from './change-expiry.ts';

function run(context: CommandContext): void {
  changeExpiry(context, TIME_FORMS.EX, 'expire');
}

export const expire = genericCommand({
  name: 'expire',
  arity: -3,
  since: '1.0.0',
  summary: 'Sets a key to expire after a number of seconds.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'seconds', type: 'integer' },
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
