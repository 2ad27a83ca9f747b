/** Implements ZINCRBY, which adds a number to the score of a sorted-set member. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { addScores } from './add-scores.ts';

function run(context: CommandContext): void {
  addScores(context, true);
}

export const zincrby = sortedSetCommand({
  name: 'zincrby',
  arity: 4,
  since: '1.2.0',
  summary: 'Adds a number to the score of a sorted-set member; a missing member counts as 0.',
  complexity: 'O(log(N)), N = members',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'increment', type: 'integer' }, { name: 'member', type: 'string' }],
  run,
});
