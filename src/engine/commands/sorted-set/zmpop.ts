/** Implements ZMPOP, which pops members from the first non-empty sorted set among several keys. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 1);
  if (pop !== undefined && !popFirst(context, pop)) context.reply.nullArray();
}

export const zmpop: CommandSpec = {
  name: 'zmpop',
  arity: -4,
  group: 'sorted-set',
  since: '7.0.0',
  summary:
    'Pops the lowest- or highest-scoring members of the first non-empty sorted set among the given keys.',
  complexity: 'O(K + M*log(N)), K = keys, N = members, M = members popped',
  flags: ['write'],
  categories: ['sortedset', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'delete'],
      begin: { index: 1 },
      find: { keyNumIndex: 0, first: 1, step: 1 },
    },
  ],
  scope: 'keys',
  arguments: [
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
