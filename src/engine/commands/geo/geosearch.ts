/** Implements GEOSEARCH, which returns the members inside a circle or rectangle. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { search } from './search.ts';
import {
  AREA_ARGUMENTS,
  COUNT_ARGUMENT,
  ORDER_ARGUMENT,
  WITH_ARGUMENTS,
} from './search-arguments.ts';

function run(context: CommandContext): void {
  search(context, { center: 'options', sourceAt: 1 });
}

export const geosearch: CommandSpec = {
  name: 'geosearch',
  arity: -7,
  group: 'geo',
  since: '6.2.0',
  summary: 'Returns the members whose positions are inside a circle or rectangle.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['readonly'],
  categories: ['geo', 'read'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    ...AREA_ARGUMENTS,
    ORDER_ARGUMENT,
    COUNT_ARGUMENT,
    ...WITH_ARGUMENTS,
  ],
  run,
};
