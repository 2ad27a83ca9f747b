/** Implements ZINTERSTORE, which stores the intersection of sorted sets in a destination key. */
import { countedKeys, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { COMBINE_ARGUMENTS, operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'intersection', 'store', 2, 'zinterstore');
}

export const zinterstore = sortedSetCommand({
  name: 'zinterstore',
  arity: -4,
  since: '2.0.0',
  summary:
    'Stores the members that are in all the given sorted sets in a destination key, combining their scores.',
  complexity:
    'O(N*K + M*log(M)), N = members of the smallest key, K = keys, M = members in the result',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update']), countedKeys(2, ['RO', 'access'])],
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
    ...COMBINE_ARGUMENTS,
  ],
  run,
});
