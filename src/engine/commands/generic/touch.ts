/** Implements TOUCH, which marks keys as accessed without reading their values. */
import { genericCommand, KEYS, remainingKeys } from '#engine/commands/define.ts';
import { countKeys } from '#engine/commands/each-key.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run(context: CommandContext): void {
  // TOUCH updates access times even with CLIENT NO-TOUCH.
  context.keyspace.beginLookUps(true, true);
  context.reply.integer(countKeys(context, 1, touchOne));
}

function touchOne({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.findKey(args.bytes, args.start(i), args.end(i)) !== 'none';
}

export const touch = genericCommand({
  name: 'touch',
  arity: -2,
  since: '3.2.1',
  summary: 'Marks keys as accessed and returns how many exist.',
  complexity: 'O(N), N = keys',
  flags: ['readonly', 'fast'],
  keys: [remainingKeys(1, ['RO'])],
  ignoresValues: true,
  arguments: [KEYS],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run,
});
