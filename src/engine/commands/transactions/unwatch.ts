/** Implements UNWATCH, which stops watching all keys. */
import { transactionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ reply, session }: CommandContext): void {
  session.unwatch();
  reply.ok();
}

export const unwatch = transactionCommand({
  name: 'unwatch',
  arity: 1,
  since: '2.2.0',
  summary: 'Stops watching all keys that this connection watches.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'fast', 'allow_busy'],
  run,
});
