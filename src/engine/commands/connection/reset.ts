/** Implements RESET, which restores the initial state of the connection. */
import { connectionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ reply, session }: CommandContext): void {
  session.reset();
  reply.simple('RESET');
}

export const reset = connectionCommand({
  name: 'reset',
  arity: 1,
  since: '6.2.0',
  summary: 'Restores the initial state of the connection.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  run,
});
