/** Implements ZPOPMIN and ZPOPMAX, which remove and return the members with the lowest or highest scores. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import { popFromKey } from './pop-members.ts';

const POPS = {
  since: '5.0.0',
  complexity: 'O(M*log(N)), N = members, M = members popped',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete'])],
  arguments: [KEY, { name: 'count', type: 'integer', flags: ['optional'] }],
} as const;

export const zpopmin = sortedSetCommand({
  ...POPS,
  name: 'zpopmin',
  arity: -2,
  summary: 'Removes and returns the lowest-scoring members of a sorted set.',
  run: (context) => popFromKey(context, false),
});

export const zpopmax = sortedSetCommand({
  ...POPS,
  name: 'zpopmax',
  arity: -2,
  summary: 'Removes and returns the highest-scoring members of a sorted set.',
  run: (context) => popFromKey(context, true),
});
