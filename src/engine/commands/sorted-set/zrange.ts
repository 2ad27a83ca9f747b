/** Implements ZRANGE, which returns the sorted-set members in a rank, score or lexicographic range. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyRange } from './range-query.ts';

function run(context: CommandContext): void {
  replyRange(context, 'option', 'option');
}

export const zrange: CommandSpec = {
  name: 'zrange',
  arity: -4,
  group: 'sorted-set',
  since: '1.2.0',
  summary:
    'Returns the sorted-set members in a rank, score or lexicographic range, in either order.',
  complexity: 'O(log(N)+M), N = members, M = members returned',
  flags: ['readonly'],
  categories: ['read', 'sortedset'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'start', type: 'string' },
    { name: 'stop', type: 'string' },
    {
      name: 'sortby',
      since: '6.2.0',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'byscore', type: 'pure-token', token: 'BYSCORE' },
        { name: 'bylex', type: 'pure-token', token: 'BYLEX' },
      ],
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
    { name: 'withscores', type: 'pure-token', token: 'WITHSCORES', flags: ['optional'] },
  ],
  run,
};
