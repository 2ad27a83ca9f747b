/** Implements DECRBY, which subtracts an amount from the integer stored at a key. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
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

export const decrby = stringCommand({
  name: 'decrby',
  arity: 3,
  since: '1.0.0',
  summary: 'Subtracts an amount from the integer stored at a key; a missing key counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'decrement', type: 'integer' }],
  run,
});
