/**
 * Implements TIME, which returns the shard time in seconds and microseconds. This is the clock that decides expiry
 * (rule W8 in docs/internals/write-path.md). As in Redis, it does not advance within a script or a transaction.
 */
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ reply, session }: CommandContext): void {
  const now = session.timeMicros();
  const seconds = Math.floor(now / 1_000_000);
  reply.array(2);
  reply.bulkInteger(seconds);
  reply.bulkInteger(now - seconds * 1_000_000);
}

export const time = serverCommand({
  name: 'time',
  arity: 1,
  since: '2.6.0',
  summary: 'Returns the shard time as Unix seconds and microseconds.',
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  tips: ['nondeterministic_output'],
  run,
});
