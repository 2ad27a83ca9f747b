/** Implements ZINTERCARD, which counts the members that are in all the given sorted sets, up to an optional limit. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'intersection', 'count', 1, 'zintercard');
}

export const zintercard: CommandSpec = {
  name: 'zintercard',
  arity: -3,
  group: 'sorted-set',
  since: '7.0.0',
  summary: 'Counts the members that are in all the given sorted sets, up to an optional limit.',
  complexity: 'O(N*K), N = members of the smallest key, K = keys',
  flags: ['readonly'],
  categories: ['read', 'sortedset'],
  keys: [
    { flags: ['RO', 'access'], begin: { index: 1 }, find: { keyNumIndex: 0, first: 1, step: 1 } },
  ],
  scope: 'keys',
  arguments: [
    { name: 'numkeys', type: 'integer' },
    { name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] },
    { name: 'limit', type: 'integer', token: 'LIMIT', flags: ['optional'] },
  ],
  run,
};
