/** Implements TOUCH, which marks keys as accessed without reading their values. */
import { countKeys } from '#engine/commands/each-key.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

function run(context: CommandContext): void {
  // TOUCH updates access times even with CLIENT NO-TOUCH.
  context.keyspace.beginLookUps(true, true);
  context.reply.integer(countKeys(context, 1, touchOne));
}

function touchOne({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.find(args.bytes, args.start(i), args.end(i)) !== 'none';
}

export const touch: CommandSpec = {
  name: 'touch',
  arity: -2,
  group: 'generic',
  since: '3.2.1',
  summary: 'Marks keys as accessed and returns how many exist.',
  complexity: 'O(N), N = keys',
  flags: ['readonly', 'fast'],
  categories: ['keyspace', 'read'],
  keys: [{ flags: ['RO'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run,
};
