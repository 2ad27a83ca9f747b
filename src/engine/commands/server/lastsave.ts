/** Implements LASTSAVE, which returns the time of this member's last snapshot. */
import { serverCommand } from '#engine/commands/define.ts';

export const lastsave = serverCommand({
  name: 'lastsave',
  arity: 1,
  since: '1.0.0',
  summary:
    "Returns the Unix time, in seconds, of this member's last snapshot, or of its start if it has created none.",
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output'],
  run: ({ node, reply }) => reply.integer(node.lastSnapshotSeconds),
});
