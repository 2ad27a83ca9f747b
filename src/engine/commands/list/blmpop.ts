/** Implements BLMPOP, the blocking variant of LMPOP. */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 2);
  if (pop === undefined) return;
  const awaits = { from: pop.from, end: pop.end, type: 'list', wakeOnDelete: false } as const;
  answerWithin(context, awaits, 1, (asked) => popFirst(asked, pop));
}

export const blmpop: CommandSpec = {
  name: 'blmpop',
  arity: -5,
  group: 'list',
  since: '7.0.0',
  summary: 'Pops elements from the first non-empty list, blocking while all the lists are empty.',
  complexity: 'O(N+M), N = keys, M = elements popped',
  flags: ['write', 'blocking'],
  categories: ['list', 'write'],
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
        { name: 'left', type: 'pure-token', token: 'LEFT' },
        { name: 'right', type: 'pure-token', token: 'RIGHT' },
      ],
    },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
};
