/** Implements DECR, which subtracts 1 from the integer stored at a key. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { increment } from './increment.ts';

function run(context: CommandContext): void {
  increment(context, -1);
}

export const decr = stringCommand({
  name: 'decr',
  arity: 2,
  since: '1.0.0',
  summary: 'Subtracts 1 from the integer stored at a key; a missing key counts as 0.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY],
  run,
});
