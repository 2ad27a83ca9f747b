/** Implements ZREVRANGEBYSCORE, which returns the members whose scores are in a range, highest first. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'score', 'reverse');
}

export const zrevrangebyscore: CommandSpec = {
  name: 'zrevrangebyscore',
  arity: -4,
  group: 'sorted-set',
  since: '2.2.0',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` and `BYSCORE` arguments' },
  summary: 'Returns the sorted-set members whose scores are between two bounds, highest first.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  categories: ['read', 'sortedset'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'max', type: 'double' },
    { name: 'min', type: 'double' },
    { name: 'withscores', type: 'pure-token', token: 'WITHSCORES', flags: ['optional'] },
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
