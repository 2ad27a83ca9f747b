/** Implements ZUNIONSTORE, which stores the union of sorted sets in a destination key. */
import { countedKeys, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { COMBINE_ARGUMENTS, operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'union', 'store', 2, 'zunionstore');
}

export const zunionstore = sortedSetCommand({
  name: 'zunionstore',
  arity: -4,
  since: '2.0.0',
  summary:
    'Stores the members that are in any of the given sorted sets in a destination key, combining their scores.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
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
