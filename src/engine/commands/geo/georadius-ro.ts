/** Implements GEORADIUS_RO, the read-only variant of GEORADIUS. */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { UNIT_ARGUMENT } from './position-arguments.ts';
import { search } from './search.ts';
import { GEORADIUS_COUNT_ARGUMENT, ORDER_ARGUMENT, WITH_ARGUMENTS } from './search-arguments.ts';

function run(context: CommandContext): void {
  search(context, { center: 'coordinates', sourceAt: 1 });
}

export const georadiusRo = geoCommand({
  name: 'georadius_ro',
  arity: -6,
  since: '3.2.10',
  deprecated: { since: '6.2.0', replacedBy: '`GEOSEARCH` with the `BYRADIUS` argument' },
  summary: 'Returns the members within a radius of a position.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'longitude', type: 'double' },
    { name: 'latitude', type: 'double' },
    { name: 'radius', type: 'double' },
    UNIT_ARGUMENT,
    ...WITH_ARGUMENTS,
    GEORADIUS_COUNT_ARGUMENT,
    ORDER_ARGUMENT,
  ],
  run,
});
