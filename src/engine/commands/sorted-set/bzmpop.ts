/** Implements BZMPOP, the blocking variant of ZMPOP. */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import { countedKeys, KEYS, pureToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 2);
  if (pop === undefined) return;
  const awaits = { from: pop.from, end: pop.end, type: 'zset', wakeOnDelete: false } as const;
  answerWithin(context, awaits, 1, (asked) => popFirst(asked, pop));
}

export const bzmpop = sortedSetCommand({
  name: 'bzmpop',
  arity: -5,
  since: '7.0.0',
  summary:
    'Pops the lowest- or highest-scoring members of the first non-empty sorted set, blocking while all are empty.',
  complexity: 'O(K + M*log(N)), K = keys, N = members, M = members popped',
  flags: ['write', 'blocking'],
  keys: [countedKeys(2, ['RW', 'access', 'delete'])],
  arguments: [
    { name: 'timeout', type: 'double' },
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
