/** Implements RPUSH, which adds elements at the tail of a list. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { pushElements } from './push-elements.ts';

function run(context: CommandContext): void {
  pushElements(context, false, false);
}

export const rpush = listCommand({
  name: 'rpush',
  arity: -3,
  since: '1.0.0',
  summary: 'Adds elements at the tail of a list.',
  complexity: 'O(N), N = elements given',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [KEY, { name: 'element', type: 'string', flags: ['multiple'] }],
  run,
});
