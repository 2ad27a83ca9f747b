/** Implements APPEND, which adds bytes to the end of a string. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString, setToArgument } from './find-string.ts';
import { sizeAllowed } from './size-limit.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  const found = findString(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    setToArgument(context, 1, 2, 0);
    raise(context, 'append');
    reply.integer(args.length(2));
    return;
  }
  const length = keyspace.value.length;
  if (!sizeAllowed(context, length + args.length(2), length)) return;
  const valueStart = args.start(2);
  const valueEnd = args.end(2);
  reply.integer(
    keyspace.overwrite(bytes, args.start(1), args.end(1), length, bytes, valueStart, valueEnd),
  );
  raise(context, 'append');
}

export const append = stringCommand({
  name: 'append',
  arity: 3,
  since: '2.0.0',
  summary: 'Adds bytes to the end of a string and returns the new length.',
  complexity: 'O(N), N = bytes added',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [KEY, { name: 'value', type: 'string' }],
  run,
});
