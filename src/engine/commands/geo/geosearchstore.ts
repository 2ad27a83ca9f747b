/** Implements GEOSEARCHSTORE, which stores the members inside a circle or rectangle in a destination key. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { search } from './search.ts';
import { AREA_ARGUMENTS, COUNT_ARGUMENT, ORDER_ARGUMENT } from './search-arguments.ts';

function run(context: CommandContext): void {
  search(context, { center: 'options', sourceAt: 2, stores: true });
}

export const geosearchstore: CommandSpec = {
  name: 'geosearchstore',
  arity: -8,
  group: 'geo',
  since: '6.2.0',
  summary:
    'Stores the members whose positions are inside a circle or rectangle in a destination key.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['write', 'denyoom'],
  categories: ['geo', 'write'],
  keys: [
    { flags: ['OW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } },
    { flags: ['RO', 'access'], begin: { index: 2 }, find: { last: 0, step: 1, limit: 0 } },
  ],
  scope: 'keys',
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'source', type: 'key', keySpecIndex: 1 },
    ...AREA_ARGUMENTS,
    ORDER_ARGUMENT,
    COUNT_ARGUMENT,
    { name: 'storedist', type: 'pure-token', token: 'STOREDIST', flags: ['optional'] },
  ],
  run,
};
