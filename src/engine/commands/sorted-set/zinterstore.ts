/** Implements ZINTERSTORE, which stores the intersection of sorted sets in a destination key. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { COMBINE_ARGUMENTS, operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'intersection', 'store', 2, 'zinterstore');
}

export const zinterstore: CommandSpec = {
  name: 'zinterstore',
  arity: -4,
  group: 'sorted-set',
  since: '2.0.0',
  summary:
    'Stores the members that are in all the given sorted sets in a destination key, combining their scores.',
  complexity:
    'O(N*K + M*log(M)), N = members of the smallest key, K = keys, M = members in the result',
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
    ...COMBINE_ARGUMENTS,
  ],
  run,
};
