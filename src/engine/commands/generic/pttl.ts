/** Implements PTTL, which returns the milliseconds until a key expires. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyExpiry } from './expiry-reply.ts';

function run(context: CommandContext): void {
  replyExpiry(context, 'milliseconds', true);
}

export const pttl = genericCommand({
  name: 'pttl',
  arity: 2,
  since: '2.6.0',
  summary: 'Returns the milliseconds until a key expires.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output'],
  run,
});
