/** Implements ZDIFFSTORE, which stores the difference of sorted sets in a destination key. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'difference', 'store', 2, 'zdiffstore');
}

export const zdiffstore: CommandSpec = {
  name: 'zdiffstore',
  arity: -4,
  group: 'sorted-set',
  since: '6.2.0',
  summary:
    'Stores the members of the first sorted set that are in none of the others in a destination key.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  flags: ['write', 'denyoom'],
  categories: ['sortedset', 'write'],
  keys: [
    { flags: ['OW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } },
    { flags: ['RO', 'access'], begin: { index: 2 }, find: { keyNumIndex: 0, first: 1, step: 1 } },
  ],
  scope: 'keys',
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
  run,
};
