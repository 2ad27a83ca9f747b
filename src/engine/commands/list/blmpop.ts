/** Implements BLMPOP, the blocking variant of LMPOP. */
import { answerWithin } from '#engine/commands/blocked-command.ts';
import { countedKeys, KEYS, listCommand, pureToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { popFirst, readPopFirst } from './pop-first.ts';

function run(context: CommandContext): void {
  const pop = readPopFirst(context, 2);
  if (pop === undefined) return;
  const awaits = { from: pop.from, end: pop.end, type: 'list', wakeOnDelete: false } as const;
  answerWithin(context, awaits, 1, (asked) => popFirst(asked, pop));
}

export const blmpop = listCommand({
  name: 'blmpop',
  arity: -5,
  since: '7.0.0',
  summary: 'Pops elements from the first non-empty list, blocking while all the lists are empty.',
  complexity: 'O(N+M), N = keys, M = elements popped',
  flags: ['write', 'blocking'],
  keys: [countedKeys(2, ['RW', 'access', 'delete'])],
  arguments: [
    { name: 'timeout', type: 'double' },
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
