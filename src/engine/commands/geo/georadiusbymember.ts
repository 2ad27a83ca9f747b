/** Implements GEORADIUSBYMEMBER, which finds the members within a radius of a given member. */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { UNIT_ARGUMENT } from './position-arguments.ts';
import { search } from './search.ts';
import {
  COUNT_ARGUMENT,
  ORDER_ARGUMENT,
  STORE_ARGUMENT,
  storeKeySpec,
  WITH_ARGUMENTS,
} from './search-arguments.ts';

function run(context: CommandContext): void {
  search(context, { center: 'member', sourceAt: 1, mayStore: true });
}

export const georadiusbymember = geoCommand({
  name: 'georadiusbymember',
  arity: -5,
  since: '3.2.0',
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments',
  },
  summary: 'Returns or stores the members within a radius of a given member.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RO', 'access']), storeKeySpec('STORE', 5), storeKeySpec('STOREDIST', 5)],
  arguments: [
    KEY,
    { name: 'member', type: 'string' },
    { name: 'radius', type: 'double' },
    UNIT_ARGUMENT,
    ...WITH_ARGUMENTS,
    COUNT_ARGUMENT,
    ORDER_ARGUMENT,
    STORE_ARGUMENT,
  ],
  run,
});
