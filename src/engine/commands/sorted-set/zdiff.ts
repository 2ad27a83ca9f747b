/** Implements ZDIFF, which returns the members of the first sorted set that are in none of the others. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'difference', 'reply', 1, 'zdiff');
}

export const zdiff: CommandSpec = {
  name: 'zdiff',
  arity: -3,
  group: 'sorted-set',
  since: '6.2.0',
  summary: 'Returns the members of the first sorted set that are in none of the others.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  flags: ['readonly'],
  categories: ['read', 'sortedset'],
  keys: [
    { flags: ['RO', 'access'], begin: { index: 1 }, find: { keyNumIndex: 0, first: 1, step: 1 } },
  ],
  scope: 'keys',
  arguments: [
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] },
    { name: 'withscores', type: 'pure-token', token: 'WITHSCORES', flags: ['optional'] },
  ],
  run,
};
