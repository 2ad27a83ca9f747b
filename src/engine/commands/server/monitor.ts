/** Implements MONITOR, which streams the commands that run on this member to the connection. */
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ reply, session }: CommandContext): void {
  if (session.inTransaction) {
    reply.error(ERRORS.monitorInMulti);
    return;
  }
  // As in Redis, a connection that is already monitoring gets no reply.
  if (session.monitoring) return;
  session.monitor();
  reply.ok();
}

export const monitor = serverCommand({
  name: 'monitor',
  arity: 1,
  since: '1.0.0',
  summary: 'Streams the commands that run on this member to the connection, with secrets redacted.',
  complexity: 'O(1); afterward, each command writes one line per monitoring client',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  run,
});
