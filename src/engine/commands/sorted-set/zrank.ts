/** Implements ZRANK, which returns the zero-based rank of a member, counted from the lowest score. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyRank } from './rank.ts';

function run(context: CommandContext): void {
  replyRank(context, 'zrank', false);
}

export const zrank: CommandSpec = {
  name: 'zrank',
  arity: -3,
  group: 'sorted-set',
  since: '2.0.0',
  summary: 'Returns the zero-based rank of a sorted-set member, counted from the lowest score.',
  complexity: 'O(log(N)), N = members',
  flags: ['readonly', 'fast'],
  categories: ['read', 'sortedset'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'member', type: 'string' },
    { name: 'withscore', type: 'pure-token', token: 'WITHSCORE', flags: ['optional'] },
  ],
  run,
};
