/** DBSIZE: how many keys the database has. */
import type { CommandContext, CommandSpec } from '#node/commands/spec.ts';

function run({ keyspace, databaseIndex, reply }: CommandContext): void {
  reply.integer(keyspace.sizeOf(databaseIndex));
}

export const dbsize: CommandSpec = {
  name: 'dbsize',
  arity: 1,
  group: 'server',
  since: '1.0.0',
  summary: 'How many keys the database has at this member.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  categories: ['keyspace', 'read'],
  keys: [],
  scope: 'whole',
  tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  run,
};
