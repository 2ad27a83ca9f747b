/** Implements ZDIFFSTORE, which stores the difference of sorted sets in a destination key. */
import { countedKeys, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'difference', 'store', 2, 'zdiffstore');
}

export const zdiffstore = sortedSetCommand({
  name: 'zdiffstore',
  arity: -4,
  since: '6.2.0',
  summary:
    'Stores the members of the first sorted set that are in none of the others in a destination key.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update']), countedKeys(2, ['RO', 'access'])],
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
  run,
});
