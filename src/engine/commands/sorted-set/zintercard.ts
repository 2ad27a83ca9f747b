/** Implements ZINTERCARD, which counts the members that are in all the given sorted sets, up to an optional limit. */
import { countedKeys, KEYS, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'intersection', 'count', 1, 'zintercard');
}

export const zintercard = sortedSetCommand({
  name: 'zintercard',
  arity: -3,
  since: '7.0.0',
  summary: 'Counts the members that are in all the given sorted sets, up to an optional limit.',
  complexity: 'O(N*K), N = members of the smallest key, K = keys',
  flags: ['readonly'],
  keys: [countedKeys(1, ['RO', 'access'])],
  arguments: [
    { name: 'numkeys', type: 'integer' },
    KEYS,
    { name: 'limit', type: 'integer', token: 'LIMIT', flags: ['optional'] },
  ],
  run,
});
