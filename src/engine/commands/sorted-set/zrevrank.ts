/** Implements ZREVRANK, which returns the zero-based rank of a member, counted from the highest score. */
import { KEY, oneKey, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRank } from './rank.ts';

function run(context: CommandContext): void {
  replyRank(context, 'zrevrank', true);
}

export const zrevrank = sortedSetCommand({
  name: 'zrevrank',
  arity: -3,
  since: '2.0.0',
  summary: 'Returns the zero-based rank of a sorted-set member, counted from the highest score.',
  complexity: 'O(log(N)), N = members',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'member', type: 'string' }, optionalToken('WITHSCORE')],
  run,
});
