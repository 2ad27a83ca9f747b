/** Implements ZRANGEBYSCORE, which returns the members whose scores are in a range. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'score', 'forward');
}

export const zrangebyscore: CommandSpec = {
  name: 'zrangebyscore',
  arity: -4,
  group: 'sorted-set',
  since: '1.0.5',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `BYSCORE` argument' },
  summary: 'Returns the sorted-set members whose scores are between two bounds, lowest first.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  categories: ['read', 'sortedset'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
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
};
