/** Implements READWRITE, which undoes READONLY. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

function run({ reply, session }: CommandContext): void {
  session.setReadOnly(false);
  reply.ok();
}

export const readwrite: CommandSpec = {
  name: 'readwrite',
  arity: 1,
  group: 'cluster',
  since: '3.0.0',
  summary: 'Cancels READONLY, so that a replica redirects reads to its primary again.',
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  categories: ['connection'],
  keys: [],
  scope: 'none',

  run,
};
