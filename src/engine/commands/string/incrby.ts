/** Implements INCRBY, which adds an amount to the integer stored at a key. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { increment } from './increment.ts';

function run(context: CommandContext): void {
  const by = context.args.integer(2);
  if (by === undefined) context.reply.error(ERRORS.notInteger);
  else increment(context, by);
}

export const incrby = stringCommand({
  name: 'incrby',
  arity: 3,
  since: '1.0.0',
  summary: 'Adds an amount to the integer stored at a key; a missing key counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'increment', type: 'integer' }],
  run,
});
