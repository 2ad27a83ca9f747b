/** Implements ZRANGE, which returns the sorted-set members in a rank, score or lexicographic range. */
import {
  KEY,
  oneKey,
  optionalToken,
  pureToken,
  sortedSetCommand,
} from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'option', 'option');
}

export const zrange = sortedSetCommand({
  name: 'zrange',
  arity: -4,
  since: '1.2.0',
  summary:
    'Returns the sorted-set members in a rank, score or lexicographic range, in either order.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'start', type: 'string' },
    { name: 'stop', type: 'string' },
    {
      name: 'sortby',
      since: '6.2.0',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('BYSCORE'), pureToken('BYLEX')],
    },
    { name: 'rev', since: '6.2.0', type: 'pure-token', token: 'REV', flags: ['optional'] },
    {
      name: 'limit',
      since: '6.2.0',
      type: 'block',
      token: 'LIMIT',
      flags: ['optional'],
      arguments: [
        { name: 'offset', type: 'integer' },
        { name: 'count', type: 'integer' },
      ],
    },
    optionalToken('WITHSCORES'),
  ],
  run,
});
