/** Implements GEORADIUSBYMEMBER, which finds the members within a radius of a given member. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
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

export const georadiusbymember: CommandSpec = {
  name: 'georadiusbymember',
  arity: -5,
  group: 'geo',
  since: '3.2.0',
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments',
  },
  summary: 'Returns or stores the members within a radius of a given member.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['write', 'denyoom'],
  categories: ['geo', 'write'],
  keys: [
    { flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } },
    storeKeySpec('STORE', 5),
    storeKeySpec('STOREDIST', 5),
  ],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'member', type: 'string' },
    { name: 'radius', type: 'double' },
    UNIT_ARGUMENT,
    ...WITH_ARGUMENTS,
    COUNT_ARGUMENT,
    ORDER_ARGUMENT,
    STORE_ARGUMENT,
  ],
  run,
};
