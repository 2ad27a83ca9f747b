/** Implements DEL and UNLINK, which delete keys. In Holdfast they are identical. */
import { genericCommand, KEYS, remainingKeys } from '#engine/commands/define.ts';
import { countKeys } from '#engine/commands/each-key.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function deleteKeys(context: CommandContext): void {
  context.reply.integer(countKeys(context, 1, deleteOne));
}

function deleteOne(context: CommandContext, i: number): boolean {
  const { args, keyspace } = context;
  const existed = keyspace.delete(args.bytes, args.start(i), args.end(i));
  if (existed) raise(context, 'del', i);
  return existed;
}

const DELETES = {
  complexity: 'O(N), N = keys; large values are freed incrementally afterward',
  keys: [remainingKeys(1, ['RM', 'delete'])],
  arguments: [KEYS],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run: deleteKeys,
} as const;

export const del = genericCommand({
  ...DELETES,
  name: 'del',
  arity: -2,
  since: '1.0.0',
  summary: 'Deletes the given keys and returns how many existed.',
  flags: ['write'],
});

export const unlink = genericCommand({
  ...DELETES,
  name: 'unlink',
  arity: -2,
  since: '4.0.0',
  summary: 'Deletes the given keys, exactly as DEL does.',
  flags: ['write', 'fast'],
});
