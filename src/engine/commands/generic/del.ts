/** Implements DEL, which deletes keys. UNLINK shares the implementation. */
import { countKeys } from '#engine/commands/each-key.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

export function deleteKeys(context: CommandContext): void {
  context.reply.integer(countKeys(context, 1, deleteOne));
}

function deleteOne(context: CommandContext, i: number): boolean {
  const { args, keyspace } = context;
  const existed = keyspace.delete(args.bytes, args.start(i), args.end(i));
  if (existed) raise(context, 'del', i);
  return existed;
}

export const del: CommandSpec = {
  name: 'del',
  arity: -2,
  group: 'generic',
  since: '1.0.0',
  summary: 'Deletes the given keys and returns how many existed.',
  complexity: 'O(N), N = keys; large values are freed incrementally afterward',
  flags: ['write'],
  categories: ['keyspace', 'write'],
  keys: [{ flags: ['RM', 'delete'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run: deleteKeys,
};
