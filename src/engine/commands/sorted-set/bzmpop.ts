/** Implements BZMPOP, the blocking variant of ZMPOP. */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 2);
  if (pop === undefined) return;
  const awaits = { from: pop.from, end: pop.end, type: 'zset', wakeOnDelete: false } as const;
  answerWithin(context, awaits, 1, (asked) => popFirst(asked, pop));
}

export const bzmpop: CommandSpec = {
  name: 'bzmpop',
  arity: -5,
  group: 'sorted-set',
  since: '7.0.0',
  summary:
    'Pops the lowest- or highest-scoring members of the first non-empty sorted set, blocking while all are empty.',
  complexity: 'O(K + M*log(N)), K = keys, N = members, M = members popped',
  flags: ['write', 'blocking'],
  categories: ['sortedset', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'delete'],
      begin: { index: 2 },
      find: { keyNumIndex: 0, first: 1, step: 1 },
    },
  ],
  scope: 'keys',
  arguments: [
    { name: 'timeout', type: 'double' },
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] },
    {
      name: 'where',
      type: 'oneof',
      arguments: [
        { name: 'min', type: 'pure-token', token: 'MIN' },
        { name: 'max', type: 'pure-token', token: 'MAX' },
      ],
    },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
};
