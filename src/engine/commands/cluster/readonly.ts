/** Implements READONLY, which allows a replica to serve this connection's reads. */
import { clusterCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ reply, session }: CommandContext): void {
  session.setReadOnly(true);
  reply.ok();
}

export const readonly = clusterCommand({
  name: 'readonly',
  arity: 1,
  since: '3.0.0',
  summary: 'Allows this connection to read from a replica.',
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  categories: ['connection'],
  run,
});
