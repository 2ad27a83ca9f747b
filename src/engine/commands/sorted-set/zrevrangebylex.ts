/**
 * Implements ZREVRANGEBYLEX, which returns the members in a lexicographic range in descending order. It assumes that
 * all scores are equal.
 */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'member', 'reverse');
}

export const zrevrangebylex: CommandSpec = {
  name: 'zrevrangebylex',
  arity: -4,
  group: 'sorted-set',
  since: '2.8.9',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` and `BYLEX` arguments' },
  summary: 'Returns the sorted-set members in a lexicographic range, in descending order.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  categories: ['read', 'sortedset'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'max', type: 'string' },
    { name: 'min', type: 'string' },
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
