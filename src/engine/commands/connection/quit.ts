/** Implements QUIT, which closes the connection after all earlier replies are sent. */
import { connectionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ reply, session }: CommandContext): void {
  reply.ok();
  session.closeAfterReply();
}

export const quit = connectionCommand({
  name: 'quit',
  arity: -1,
  since: '1.0.0',
  deprecated: { since: '7.2.0', replacedBy: 'just closing the connection' },
  summary: 'Closes the connection after all earlier replies are sent.',
  complexity: 'O(1)',
  flags: ['noscript', 'loading', 'stale', 'fast', 'no_auth', 'allow_busy'],
  run,
});
