/** Implements GEOSEARCH, which returns the members inside a circle or rectangle. */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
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

export const geosearch = geoCommand({
  name: 'geosearch',
  arity: -7,
  since: '6.2.0',
  summary: 'Returns the members whose positions are inside a circle or rectangle.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, ...AREA_ARGUMENTS, ORDER_ARGUMENT, COUNT_ARGUMENT, ...WITH_ARGUMENTS],
  run,
});
