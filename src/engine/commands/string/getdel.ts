/** Implements GETDEL, which returns the string stored at a key and deletes the key. */
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { findString, replyValue } from './find-string.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  keyspace.countsLookUps = true;
  const found = findString(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.null();
    return;
  }
  replyValue(context);
  keyspace.delete(args.bytes, args.start(1), args.end(1));
  raise(context, 'del');
}

export const getdel: CommandSpec = {
  name: 'getdel',
  arity: 2,
  group: 'string',
  since: '6.2.0',
  summary: 'Returns the string stored at a key and deletes the key.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  categories: ['string', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'delete'],
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
    },
  ],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }],
  run,
};
