/** Implements DECRBY, which subtracts an amount from the integer stored at a key. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { INT64_MIN } from '#protocol/resp/number.ts';
import { increment } from './increment.ts';

function run(context: CommandContext): void {
  const by = context.args.integer(2);
  // The minimum 64-bit integer cannot be negated.
  if (by === undefined) context.reply.error(ERRORS.notInteger);
  else if (by === INT64_MIN) context.reply.error(ERRORS.decrementOverflow);
  else increment(context, -by);
}

export const decrby: CommandSpec = {
  name: 'decrby',
  arity: 3,
  group: 'string',
  since: '1.0.0',
  summary: 'Subtracts an amount from the integer stored at a key; a missing key counts as 0.',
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
    { name: 'decrement', type: 'integer' },
  ],
  run,
};
