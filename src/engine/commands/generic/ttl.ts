/** Implements TTL, which returns the seconds until a key expires. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyExpiry } from './expiry-reply.ts';

function run(context: CommandContext): void {
  replyExpiry(context, 'seconds', true);
}

export const ttl = genericCommand({
  name: 'ttl',
  arity: 2,
  since: '1.0.0',
  summary: 'Returns the seconds until a key expires.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output'],
  run,
});
