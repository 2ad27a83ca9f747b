/** Implements ZADD, which adds members to a sorted set or updates their scores. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { addScores } from './add-scores.ts';

function run(context: CommandContext): void {
  addScores(context, false);
}

export const zadd: CommandSpec = {
  name: 'zadd',
  arity: -4,
  group: 'sorted-set',
  since: '1.2.0',
  summary:
    'Sets the scores of sorted-set members, adding new members, subject to optional conditions.',
  complexity: 'O(log(N)) per member, N = members of the sorted set',
  flags: ['write', 'denyoom', 'fast'],
  categories: ['sortedset', 'write'],
  keys: [{ flags: ['RW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    {
      name: 'condition',
      since: '3.0.2',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'nx', type: 'pure-token', token: 'NX' },
        { name: 'xx', type: 'pure-token', token: 'XX' },
      ],
    },
    {
      name: 'comparison',
      since: '6.2.0',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'gt', type: 'pure-token', token: 'GT' },
        { name: 'lt', type: 'pure-token', token: 'LT' },
      ],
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
};
