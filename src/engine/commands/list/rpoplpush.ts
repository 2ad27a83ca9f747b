/**
 * Implements RPOPLPUSH, which moves the tail of one list to the head of another. It is deprecated in favor of LMOVE.
 */
import { listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { moveElement } from './move-element.ts';

function run(context: CommandContext): void {
  if (!moveElement(context, false, true)) context.reply.null();
}

export const rpoplpush = listCommand({
  name: 'rpoplpush',
  arity: 3,
  since: '1.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`LMOVE` with the `RIGHT` and `LEFT` arguments' },
  summary: 'Moves the last element of one list to the head of another.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'access', 'delete']), oneKey(2, ['RW', 'insert'])],
  arguments: [
    { name: 'source', type: 'key', keySpecIndex: 0 },
    { name: 'destination', type: 'key', keySpecIndex: 1 },
  ],
  run,
});
