/** Implements LPUSHX, which adds elements at the head of an existing list. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { pushElements } from './push-elements.ts';

function run(context: CommandContext): void {
  pushElements(context, true, true);
}

export const lpushx = listCommand({
  name: 'lpushx',
  arity: -3,
  since: '2.2.0',
  summary: 'Adds elements at the head of a list if the list exists.',
  complexity: 'O(N), N = elements given',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [KEY, { name: 'element', type: 'string', flags: ['multiple'] }],
  run,
});
