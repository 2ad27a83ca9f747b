/** Implements EXISTS, which counts how many of the given keys exist. */
import { countKeys } from '#engine/commands/each-key.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

function run(context: CommandContext): void {
  context.reply.integer(countKeys(context, 1, keyExists));
}

function keyExists({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.inspect(args.bytes, args.start(i), args.end(i)) !== 'none';
}

export const exists: CommandSpec = {
  name: 'exists',
  arity: -2,
  group: 'generic',
  since: '1.0.0',
  summary: 'Counts how many of the given keys exist. A repeated key is counted each time.',
  complexity: 'O(N), N = keys',
  flags: ['readonly', 'fast'],
  categories: ['keyspace', 'read'],
  keys: [{ flags: ['RO'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run,
};
