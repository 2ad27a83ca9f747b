/** Implements GEORADIUSBYMEMBER_RO, the read-only variant of GEORADIUSBYMEMBER. */
import { geoCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { UNIT_ARGUMENT } from './position-arguments.ts';
import { search } from './search.ts';
import { COUNT_ARGUMENT, ORDER_ARGUMENT, WITH_ARGUMENTS } from './search-arguments.ts';

function run(context: CommandContext): void {
  search(context, { center: 'member', sourceAt: 1 });
}

export const georadiusbymemberRo = geoCommand({
  name: 'georadiusbymember_ro',
  arity: -5,
  since: '3.2.10',
  deprecated: {
    since: '6.2.0',
    replacedBy: '`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments',
  },
  summary: 'Returns the members within a radius of a given member.',
  complexity:
    'O(N + log(M)), N = members in the cells that the shape touches, M = members of the key',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'member', type: 'string' },
    { name: 'radius', type: 'double' },
    UNIT_ARGUMENT,
    ...WITH_ARGUMENTS,
    COUNT_ARGUMENT,
    ORDER_ARGUMENT,
  ],
  run,
});
