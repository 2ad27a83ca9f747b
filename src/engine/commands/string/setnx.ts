/** Implements SETNX, which stores a string if the key does not exist. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { setToArgument } from './find-string.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (keyspace.findKey(args.bytes, args.start(1), args.end(1)) !== 'none') {
    reply.integer(0);
    return;
  }
  setToArgument(context, 1, 2, 0);
  raise(context, 'set');
  reply.integer(1);
}

export const setnx = stringCommand({
  name: 'setnx',
  arity: 3,
  since: '1.0.0',
  deprecated: { since: '2.6.12', replacedBy: '`SET` with the `NX` argument' },
  summary: 'Stores a string at a key if the key does not exist.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['OW', 'insert'])],
  arguments: [KEY, { name: 'value', type: 'string' }],
  run,
});
