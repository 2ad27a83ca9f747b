/** Implements HMGET, which returns the values of several hash fields. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findField, findHash, replyFieldValue } from './find-hash.ts';

function run(context: CommandContext): void {
  const { args, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    if (found === 'found' && findField(context, i)) replyFieldValue(context);
    else reply.null();
  }
}

export const hmget = hashCommand({
  name: 'hmget',
  arity: -3,
  since: '2.0.0',
  summary: 'Returns the values of the given hash fields, with null for each missing field.',
  complexity: 'O(N), N = fields named',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'field', type: 'string', flags: ['multiple'] }],
  run,
});
