/** Implements ZUNION, which returns the members that are in any of the given sorted sets. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { COMBINE_ARGUMENTS, operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'union', 'reply', 1, 'zunion');
}

export const zunion: CommandSpec = {
  name: 'zunion',
  arity: -3,
  group: 'sorted-set',
  since: '6.2.0',
  summary: 'Returns the members that are in any of the given sorted sets, combining their scores.',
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
    ...COMBINE_ARGUMENTS,
    { name: 'withscores', type: 'pure-token', token: 'WITHSCORES', flags: ['optional'] },
  ],
  run,
};
