/** Implements LMPOP, which pops elements from the first non-empty list among several keys. */
import { countedKeys, KEYS, listCommand, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 1);
  if (pop !== undefined && !popFirst(context, pop)) context.reply.nullArray();
}

export const lmpop = listCommand({
  name: 'lmpop',
  arity: -4,
  since: '7.0.0',
  summary: 'Pops elements from the first non-empty list among the given keys.',
  complexity: 'O(N+M), N = keys, M = elements popped',
  flags: ['write'],
  keys: [countedKeys(1, ['RW', 'access', 'delete'])],
  arguments: [
    { name: 'numkeys', type: 'integer' },
    KEYS,
    {
      name: 'where',
      type: 'oneof',
      arguments: [pureToken('LEFT'), pureToken('RIGHT')],
    },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
});
