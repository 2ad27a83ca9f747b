/** Implements INCR, which adds 1 to the integer stored at a key. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { increment } from './increment.ts';

function run(context: CommandContext): void {
  increment(context, 1);
}

export const incr = stringCommand({
  name: 'incr',
  arity: 2,
  since: '1.0.0',
  summary: 'Adds 1 to the integer stored at a key; a missing key counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY],
  run,
});
