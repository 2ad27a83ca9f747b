/** Implements INCRBY, which adds an amount to the integer stored at a key. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { increment } from './increment.ts';

function run(context: CommandContext): void {
  const by = context.args.integer(2);
  if (by === undefined) context.reply.error(ERRORS.notInteger);
  else increment(context, by);
}

export const incrby: CommandSpec = {
  name: 'incrby',
  arity: 3,
  group: 'string',
  since: '1.0.0',
  summary: 'Adds an amount to the integer stored at a key; a missing key counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  categories: ['string', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'update'],
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
    },
  ],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'increment', type: 'integer' },
  ],
  run,
};
