/** Implements BLMOVE, the blocking variant of LMOVE. */
import { listCommand, oneKey, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { blockingMove } from './blocking-move.ts';
import { readEnd } from './find-list.ts';

function run(context: CommandContext): void {
  const from = readEnd(context.args, 3);
  const to = readEnd(context.args, 4);
  if (from === undefined || to === undefined) context.reply.error(ERRORS.syntax);
  else blockingMove(context, from === 'head', to === 'head', 5);
}

export const blmove = listCommand({
  name: 'blmove',
  arity: 6,
  since: '6.2.0',
  summary:
    'Moves an element from either end of a list to either end of another, blocking while the source is empty.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'blocking'],
  keys: [oneKey(1, ['RW', 'access', 'delete']), oneKey(2, ['RW', 'insert'])],
  arguments: [
    { name: 'source', type: 'key', keySpecIndex: 0 },
    { name: 'destination', type: 'key', keySpecIndex: 1 },
    {
      name: 'wherefrom',
      type: 'oneof',
      arguments: [pureToken('LEFT'), pureToken('RIGHT')],
    },
    {
      name: 'whereto',
      type: 'oneof',
      arguments: [pureToken('LEFT'), pureToken('RIGHT')],
    },
    { name: 'timeout', type: 'double' },
  ],
  run,
});
