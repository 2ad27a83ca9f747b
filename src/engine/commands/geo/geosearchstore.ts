/** Implements GEOSEARCHSTORE, which stores the members inside a circle or rectangle in a destination key. */
import { geoCommand, oneKey, optionalToken } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { search } from './search.ts';
import { AREA_ARGUMENTS, COUNT_ARGUMENT, ORDER_ARGUMENT } from './search-arguments.ts';

function run(context: CommandContext): void {
  search(context, { center: 'options', sourceAt: 2, stores: true });
}

export const geosearchstore = geoCommand({
  name: 'geosearchstore',
  arity: -8,
  since: '6.2.0',
  summary:
    'Stores the members whose positions are inside a circle or rectangle in a destination key.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['OW', 'update']), oneKey(2, ['RO', 'access'])],
  arguments: [
    { name: 'destination', type: 'key', keySpecIndex: 0 },
    { name: 'source', type: 'key', keySpecIndex: 1 },
    ...AREA_ARGUMENTS,
    ORDER_ARGUMENT,
    COUNT_ARGUMENT,
    optionalToken('STOREDIST'),
  ],
  run,
});
