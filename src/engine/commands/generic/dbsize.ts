/** Implements DBSIZE, which returns the number of keys in the selected database. */
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ keyspace, physicalDb, reply }: CommandContext): void {
  reply.integer(keyspace.sizeOf(physicalDb));
}

export const dbsize = serverCommand({
  name: 'dbsize',
  arity: 1,
  since: '1.0.0',
  summary: 'Counts the keys that this member has in the selected database.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  categories: ['keyspace', 'read'],
  scope: 'whole',
  tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  run,
});
