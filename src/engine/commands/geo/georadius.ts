/**
 * Implements GEORADIUS and GEORADIUSBYMEMBER, which find the members within a distance of a position or of a member,
 * and their read-only variants.
 */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { UNIT_ARGUMENT } from './position-arguments.ts';
import {
  COUNT_ARGUMENT,
  GEORADIUS_COUNT_ARGUMENT,
  ORDER_ARGUMENT,
  STORE_ARGUMENT,
  storeKeySpec,
  WITH_ARGUMENTS,
} from './search-arguments.ts';
import { search } from './search.ts';

const COMPLEXITY =
  'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key';

const STORING = {
  since: '3.2.0',
  complexity: COMPLEXITY,
  flags: ['write', 'denyoom'],
} as const;

export const georadius = geoCommand({
  ...STORING,
  name: 'georadius',
  arity: -6,
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument',
  },
  summary: 'Returns or stores the members within a radius of a position.',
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
  run: (context) => search(context, { center: 'coordinates', sourceAt: 1, mayStore: true }),
});

export const georadiusbymember = geoCommand({
  ...STORING,
  name: 'georadiusbymember',
  arity: -5,
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments',
  },
  summary: 'Returns or stores the members within a radius of a given member.',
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
  run: (context) => search(context, { center: 'member', sourceAt: 1, mayStore: true }),
});

const READ_ONLY = {
  since: '3.2.10',
  complexity: COMPLEXITY,
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
} as const;

export const georadiusRo = geoCommand({
  ...READ_ONLY,
  name: 'georadius_ro',
  arity: -6,
  deprecated: { since: '6.2.0', replacedBy: '`GEOSEARCH` with the `BYRADIUS` argument' },
  summary: 'Returns the members within a radius of a position.',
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
  run: (context) => search(context, { center: 'coordinates', sourceAt: 1 }),
});

export const georadiusbymemberRo = geoCommand({
  ...READ_ONLY,
  name: 'georadiusbymember_ro',
  arity: -5,
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments',
  },
  summary: 'Returns the members within a radius of a given member.',
  arguments: [
    KEY,
    { name: 'member', type: 'string' },
    { name: 'radius', type: 'double' },
    UNIT_ARGUMENT,
    ...WITH_ARGUMENTS,
    COUNT_ARGUMENT,
    ORDER_ARGUMENT,
  ],
  run: (context) => search(context, { center: 'member', sourceAt: 1 }),
});
