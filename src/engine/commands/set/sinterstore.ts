/** Implements SINTERSTORE, which stores the intersection of sets in a destination key. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { storeMembers } from './operations.ts';

function run(context: CommandContext): void {
  storeMembers(context, 'intersection');
}

export const sinterstore: CommandSpec = {
  name: 'sinterstore',
  arity: -3,
  group: 'set',
  since: '1.0.0',
  summary: 'Stores the members that are in all the given sets in a destination key.',
  complexity: 'O(N*M), N = members of the smallest set, M = sets',
  flags: ['write', 'denyoom'],
  categories: ['set', 'write'],
  keys: [
    { flags: ['RW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } },
    { flags: ['RO', 'access'], begin: { index: 2 }, find: { last: -1, step: 1, limit: 0 } },
  ],
  scope: 'keys',
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'key', type: 'key', keySpecIndex: 1, flags: ['multiple'] },
  ],
  run,
};
