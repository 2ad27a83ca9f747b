/** Implements ZREVRANGE, which returns the members in a range of ranks, highest score first. */
import { KEY, oneKey, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'rank', 'reverse');
}

export const zrevrange = sortedSetCommand({
  name: 'zrevrange',
  arity: -4,
  since: '1.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` argument' },
  summary: 'Returns the sorted-set members between two ranks, highest score first.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'start', type: 'integer' },
    { name: 'stop', type: 'integer' },
    optionalToken('WITHSCORES'),
  ],
  run,
});
