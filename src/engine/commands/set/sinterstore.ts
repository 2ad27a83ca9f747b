/** Implements SINTERSTORE, which stores the intersection of sets in a destination key. */
import { oneKey, remainingKeys, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { storeMembers } from './operations.ts';

function run(context: CommandContext): void {
  storeMembers(context, 'intersection');
}

export const sinterstore = setCommand({
  name: 'sinterstore',
  arity: -3,
  since: '1.0.0',
  summary: 'Stores the members that are in all the given sets in a destination key.',
  complexity: 'O(N*M), N = members of the smallest set, M = sets',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'update']), remainingKeys(2, ['RO', 'access'])],
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
  run,
});
