/** Implements ZREVRANGEBYSCORE, which returns the members whose scores are in a range, highest first. */
import { KEY, oneKey, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'score', 'reverse');
}

export const zrevrangebyscore = sortedSetCommand({
  name: 'zrevrangebyscore',
  arity: -4,
  since: '2.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` and `BYSCORE` arguments' },
  summary: 'Returns the sorted-set members whose scores are between two bounds, highest first.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'max', type: 'double' },
    { name: 'min', type: 'double' },
    optionalToken('WITHSCORES'),
    {
      name: 'limit',
      type: 'block',
      token: 'LIMIT',
      flags: ['optional'],
      arguments: [
        { name: 'offset', type: 'integer' },
        { name: 'count', type: 'integer' },
      ],
    },
  ],
  run,
});
