/** Implements LMPOP, which pops elements from the first non-empty list among several keys. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 1);
  if (pop !== undefined && !popFirst(context, pop)) context.reply.nullArray();
}

export const lmpop: CommandSpec = {
  name: 'lmpop',
  arity: -4,
  group: 'list',
  since: '7.0.0',
  summary: 'Pops elements from the first non-empty list among the given keys.',
  complexity: 'O(N+M), N = keys, M = elements popped',
  flags: ['write'],
  categories: ['list', 'write'],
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
        { name: 'left', type: 'pure-token', token: 'LEFT' },
        { name: 'right', type: 'pure-token', token: 'RIGHT' },
      ],
    },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
};
