/** Implements LMOVE, which moves an element from either end of a list to either end of another. */
import { listCommand, oneKey, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { readEnd } from './find-list.ts';
import { moveElement } from './move-element.ts';

function run(context: CommandContext): void {
  const from = readEnd(context.args, 3);
  const to = readEnd(context.args, 4);
  if (from === undefined || to === undefined) context.reply.error(ERRORS.syntax);
  else if (!moveElement(context, from === 'head', to === 'head')) context.reply.null();
}

export const lmove = listCommand({
  name: 'lmove',
  arity: 5,
  since: '6.2.0',
  summary: 'Moves an element from either end of a list to either end of another.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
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
  ],
  run,
});
