/** Implements LASTSAVE, which returns the time of this member's last snapshot. */
import type { CommandSpec } from '#engine/commands/spec.ts';

export const lastsave: CommandSpec = {
  name: 'lastsave',
  arity: 1,
  group: 'server',
  since: '1.0.0',
  summary:
    "Returns the Unix time, in seconds, of this member's last snapshot, or of its start if it has created none.",
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  keys: [],
  scope: 'none',
  tips: ['nondeterministic_output'],
  run: ({ node, reply }) => reply.integer(node.lastSnapshotSeconds),
};
