/** Implements ZADD, which adds members to a sorted set or updates their scores. */
import { KEY, oneKey, pureToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { addScores } from './add-scores.ts';

function run(context: CommandContext): void {
  addScores(context, false);
}

export const zadd = sortedSetCommand({
  name: 'zadd',
  arity: -4,
  since: '1.2.0',
  summary:
    'Sets the scores of sorted-set members, adding new members, subject to optional conditions.',
  complexity: 'O(log(N)) per member, N = members of the sorted set',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    {
      name: 'condition',
      since: '3.0.2',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('NX'), pureToken('XX')],
    },
    {
      name: 'comparison',
      since: '6.2.0',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('GT'), pureToken('LT')],
    },
    { name: 'change', since: '3.0.2', type: 'pure-token', token: 'CH', flags: ['optional'] },
    { name: 'increment', since: '3.0.2', type: 'pure-token', token: 'INCR', flags: ['optional'] },
    {
      name: 'data',
      type: 'block',
      flags: ['multiple'],
      arguments: [
        { name: 'score', type: 'double' },
        { name: 'member', type: 'string' },
      ],
    },
  ],
  run,
});
