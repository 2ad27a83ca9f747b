/** Implements RANDOMKEY, which returns a random key from the selected database. */
import { genericCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ keyspace, physicalDb, reply }: CommandContext): void {
  const key = keyspace.randomKey(physicalDb);
  if (key === null) reply.null();
  else reply.bulk(key);
}

export const randomkey = genericCommand({
  name: 'randomkey',
  arity: 1,
  since: '1.0.0',
  summary: 'Returns the name of a randomly chosen key.',
  complexity: 'O(1)',
  flags: ['readonly'],
  keys: [],
  scope: 'whole',
  tips: ['request_policy:all_shards', 'response_policy:special', 'nondeterministic_output'],
  run,
});
