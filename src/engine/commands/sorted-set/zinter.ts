/** Implements ZINTER, which returns the members that are in all the given sorted sets. */
import { countedKeys, KEYS, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { COMBINE_ARGUMENTS, operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'intersection', 'reply', 1, 'zinter');
}

export const zinter = sortedSetCommand({
  name: 'zinter',
  arity: -3,
  since: '6.2.0',
  summary: 'Returns the members that are in all the given sorted sets, combining their scores.',
  complexity:
    'O(N*K + M*log(M)), N = members of the smallest key, K = keys, M = members in the result',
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
