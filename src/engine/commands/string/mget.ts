/** Implements MGET, which returns the strings stored at several keys. */
import { KEYS, remainingKeys, stringCommand } from '#engine/commands/define.ts';
import { countKeys } from '#engine/commands/each-key.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyValue } from './find-string.ts';

function run(context: CommandContext): void {
  context.reply.array(context.args.count - 1);
  countKeys(context, 1, replyOne);
}

function replyOne(context: CommandContext, i: number): boolean {
  const { args, keyspace, reply } = context;
  const isString = keyspace.find(args.bytes, args.start(i), args.end(i)) === 'string';
  if (isString) replyValue(context);
  else reply.null();
  return isString;
}

export const mget = stringCommand({
  name: 'mget',
  arity: -2,
  since: '1.0.0',
  summary:
    'Returns the strings stored at several keys, with null for each key that is missing or has another type.',
  complexity: 'O(N), N = keys',
  flags: ['readonly', 'fast'],
  keys: [remainingKeys(1, ['RO', 'access'])],
  arguments: [KEYS],
  tips: ['request_policy:multi_shard'],
  run,
});
