/** Implements DELIFEQ, which deletes a key if its string equals a given value. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { equalsValue, findString } from './find-string.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findString(context, 1);
  if (found === 'refused') return;
  if (found === 'none' || !equalsValue(context, 2)) {
    reply.integer(0);
    return;
  }
  keyspace.delete(args.bytes, args.start(1), args.end(1));
  raise(context, 'del');
  reply.integer(1);
}

export const delifeq = stringCommand({
  name: 'delifeq',
  arity: 3,
  since: '9.0.0',
  summary: 'Deletes a key if its string equals a given value, for example to release a lock.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RM', 'access', 'delete'])],
  arguments: [KEY, { name: 'value', type: 'string' }],
  run,
});
