/** Implements GEORADIUS, which finds the members within a radius of a position. */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { UNIT_ARGUMENT } from './position-arguments.ts';
import { search } from './search.ts';
import {
  GEORADIUS_COUNT_ARGUMENT,
  ORDER_ARGUMENT,
  STORE_ARGUMENT,
  storeKeySpec,
  WITH_ARGUMENTS,
} from './search-arguments.ts';

function run(context: CommandContext): void {
  search(context, { center: 'coordinates', sourceAt: 1, mayStore: true });
}

export const georadius = geoCommand({
  name: 'georadius',
  arity: -6,
  since: '3.2.0',
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument',
  },
  summary: 'Returns or stores the members within a radius of a position.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RO', 'access']), storeKeySpec('STORE', 6), storeKeySpec('STOREDIST', 6)],
  arguments: [
    KEY,
    { name: 'longitude', type: 'double' },
    { name: 'latitude', type: 'double' },
    { name: 'radius', type: 'double' },
    UNIT_ARGUMENT,
    ...WITH_ARGUMENTS,
    GEORADIUS_COUNT_ARGUMENT,
    ORDER_ARGUMENT,
    STORE_ARGUMENT,
  ],
  run,
});
