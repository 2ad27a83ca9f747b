/**
 * Implements ZREVRANGEBYLEX, which returns the members in a lexicographic range in descending order. It assumes that
 * all scores are equal.
 */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'member', 'reverse');
}

export const zrevrangebylex = sortedSetCommand({
  name: 'zrevrangebylex',
  arity: -4,
  since: '2.8.9',
  deprecated: { since: '6.2.0', replacedBy: '`ZRANGE` with the `REV` and `BYLEX` arguments' },
  summary: 'Returns the sorted-set members in a lexicographic range, in descending order.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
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
});
