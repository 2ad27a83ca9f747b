/** Implements ZMPOP, which pops members from the first non-empty sorted set among several keys. */
import { countedKeys, KEYS, pureToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 1);
  if (pop !== undefined && !popFirst(context, pop)) context.reply.nullArray();
}

export const zmpop = sortedSetCommand({
  name: 'zmpop',
  arity: -4,
  since: '7.0.0',
  summary:
    'Pops the lowest- or highest-scoring members of the first non-empty sorted set among the given keys.',
  complexity: 'O(K + M*log(N)), K = keys, N = members, M = members popped',
  flags: ['write'],
  keys: [countedKeys(1, ['RW', 'access', 'delete'])],
  arguments: [
    { name: 'numkeys', type: 'integer' },
    KEYS,
    {
      name: 'where',
      type: 'oneof',
      arguments: [pureToken('MIN'), pureToken('MAX')],
    },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
});
