/** Implements BRPOPLPUSH, the blocking variant of RPOPLPUSH. It is deprecated in favor of BLMOVE. */
import { listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { blockingMove } from './blocking-move.ts';

function run(context: CommandContext): void {
  blockingMove(context, false, true, 3);
}

export const brpoplpush = listCommand({
  name: 'brpoplpush',
  arity: 4,
  since: '2.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`BLMOVE` with the `RIGHT` and `LEFT` arguments' },
  summary: 'Moves the tail of one list to the head of another, blocking while the source is empty.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'blocking'],
  keys: [oneKey(1, ['RW', 'access', 'delete']), oneKey(2, ['RW', 'insert'])],
  arguments: [
    { name: 'source', type: 'key', keySpecIndex: 0 },
    { name: 'destination', type: 'key', keySpecIndex: 1 },
    { name: 'timeout', type: 'double' },
  ],
  run,
});
