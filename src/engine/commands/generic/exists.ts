/** Implements EXISTS, which counts how many of the given keys exist. */
import { genericCommand, KEYS, remainingKeys } from '#engine/commands/define.ts';
import { countKeys } from '#engine/commands/each-key.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run(context: CommandContext): void {
  context.reply.integer(countKeys(context, 1, keyExists));
}

function keyExists({ args, keyspace }: CommandContext, i: number): boolean {
  return keyspace.findKey(args.bytes, args.start(i), args.end(i), false) !== 'none';
}

export const exists = genericCommand({
  name: 'exists',
  arity: -2,
  since: '1.0.0',
  summary: 'Counts how many of the given keys exist. A repeated key is counted each time.',
  complexity: 'O(N), N = keys',
  flags: ['readonly', 'fast'],
  keys: [remainingKeys(1, ['RO'])],
  ignoresValues: true,
  arguments: [KEYS],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run,
});
