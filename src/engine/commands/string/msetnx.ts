/** Implements MSETNX, which stores strings at several keys if none of the keys exists. */
import { KEY, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { setPair } from './mset.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (args.count % 2 === 0) {
    reply.error(ERRORS.wrongArity('msetnx'));
    return;
  }
  for (let i = 1; i < args.count; i += 2) {
    if (keyspace.findKey(args.bytes, args.start(i), args.end(i)) !== 'none') {
      reply.integer(0);
      return;
    }
  }
  for (let i = 1; i < args.count; i += 2) setPair(context, i);
  reply.integer(1);
}

export const msetnx = stringCommand({
  name: 'msetnx',
  arity: -3,
  since: '1.0.1',
  summary: 'Stores strings at several keys atomically if none of the keys exists.',
  complexity: 'O(N), N = keys',
  flags: ['write', 'denyoom'],
  keys: [{ flags: ['OW', 'insert'], begin: { index: 1 }, find: { last: -1, step: 2, limit: 0 } }],
  arguments: [
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [KEY, { name: 'value', type: 'string' }],
    },
  ],
  run,
});
