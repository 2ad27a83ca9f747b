/** Implements PEXPIRETIME, which returns a key's expiry time as a Unix time in milliseconds. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyExpiry } from './expiry-reply.ts';

function run(context: CommandContext): void {
  replyExpiry(context, 'milliseconds', false);
}

export const pexpiretime = genericCommand({
  name: 'pexpiretime',
  arity: 2,
  since: '7.0.0',
  summary: 'Returns the Unix time in milliseconds at which a key expires.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  run,
});
