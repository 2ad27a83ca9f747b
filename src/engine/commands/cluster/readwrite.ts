/** Implements READWRITE, which undoes READONLY. */
import { clusterCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ reply, session }: CommandContext): void {
  session.setReadOnly(false);
  reply.ok();
}

export const readwrite = clusterCommand({
  name: 'readwrite',
  arity: 1,
  since: '3.0.0',
  summary: 'Cancels READONLY, so that a replica redirects reads to its primary again.',
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  categories: ['connection'],
  run,
});
