/** Implements LPOP, which removes and returns elements from the head of a list. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { popElements } from './pop-elements.ts';

function run(context: CommandContext): void {
  popElements(context, true, 'lpop');
}

export const lpop = listCommand({
  name: 'lpop',
  arity: -2,
  since: '1.0.0',
  summary: 'Removes and returns elements from the head of a list.',
  complexity: 'O(N), N = elements popped',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete'])],
  arguments: [KEY, { name: 'count', since: '6.2.0', type: 'integer', flags: ['optional'] }],
  run,
});
