/** Implements DEL, which deletes keys. UNLINK shares the implementation. */
import { genericCommand, KEYS, remainingKeys } from '#engine/commands/define.ts';
import { countKeys } from '#engine/commands/each-key.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

export function deleteKeys(context: CommandContext): void {
  context.reply.integer(countKeys(context, 1, deleteOne));
}

function deleteOne(context: CommandContext, i: number): boolean {
  const { args, keyspace } = context;
  const existed = keyspace.delete(args.bytes, args.start(i), args.end(i));
  if (existed) raise(context, 'del', i);
  return existed;
}

export const del = genericCommand({
  name: 'del',
  arity: -2,
  since: '1.0.0',
  summary: 'Deletes the given keys and returns how many existed.',
  complexity: 'O(N), N = keys; large values are freed incrementally afterward',
  flags: ['write'],
  keys: [remainingKeys(1, ['RM', 'delete'])],
  arguments: [KEYS],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run: deleteKeys,
});
