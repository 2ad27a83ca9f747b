/** Implements GEORADIUS, which finds the members within a radius of a position. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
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

export const georadius: CommandSpec = {
  name: 'georadius',
  arity: -6,
  group: 'geo',
  since: '3.2.0',
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument',
  },
  summary: 'Returns or stores the members within a radius of a position.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['write', 'denyoom'],
  categories: ['geo', 'write'],
  keys: [
    { flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } },
    storeKeySpec('STORE', 6),
    storeKeySpec('STOREDIST', 6),
  ],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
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
};
