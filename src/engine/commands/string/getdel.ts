/** Implements GETDEL, which returns the string stored at a key and deletes the key. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString, replyValue } from './find-string.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';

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
  if (replyIsLost(context)) return;
  keyspace.delete(args.bytes, args.start(1), args.end(1));
  raise(context, 'del');
}

export const getdel = stringCommand({
  name: 'getdel',
  arity: 2,
  since: '6.2.0',
  summary: 'Returns the string stored at a key and deletes the key.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete'])],
  arguments: [KEY],
  run,
});
