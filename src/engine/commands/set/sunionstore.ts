/** Implements SUNIONSTORE, which stores the union of sets in a destination key. */
import { oneKey, remainingKeys, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { storeMembers } from './operations.ts';

function run(context: CommandContext): void {
  storeMembers(context, 'union');
}

export const sunionstore = setCommand({
  name: 'sunionstore',
  arity: -3,
  since: '1.0.0',
  summary: 'Stores the members that are in any of the given sets in a destination key.',
  complexity: 'O(N), N = members of all sets',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update']), remainingKeys(2, ['RO', 'access'])],
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
  run,
});
