/** Implements ZRANGEBYSCORE, which returns the members whose scores are in a range. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'score', 'forward');
}

export const zrangebyscore = sortedSetCommand({
  name: 'zrangebyscore',
  arity: -4,
  since: '1.0.5',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `BYSCORE` argument' },
  summary: 'Returns the sorted-set members whose scores are between two bounds, lowest first.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'min', type: 'double' },
    { name: 'max', type: 'double' },
    {
      name: 'withscores',
      since: '2.0.0',
      type: 'pure-token',
      token: 'WITHSCORES',
      flags: ['optional'],
    },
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
