/** Implements ZUNION, which returns the members that are in any of the given sorted sets. */
import { countedKeys, KEYS, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { COMBINE_ARGUMENTS, operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'union', 'reply', 1, 'zunion');
}

export const zunion = sortedSetCommand({
  name: 'zunion',
  arity: -3,
  since: '6.2.0',
  summary: 'Returns the members that are in any of the given sorted sets, combining their scores.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  flags: ['readonly'],
  keys: [countedKeys(1, ['RO', 'access'])],
  arguments: [
    { name: 'numkeys', type: 'integer' },
    KEYS,
    ...COMBINE_ARGUMENTS,
    optionalToken('WITHSCORES'),
  ],
  run,
});
