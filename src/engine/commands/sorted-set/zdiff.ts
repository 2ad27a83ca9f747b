/** Implements ZDIFF, which returns the members of the first sorted set that are in none of the others. */
import { countedKeys, KEYS, optionalToken, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { operate } from './operations.ts';

function run(context: CommandContext): void {
  operate(context, 'difference', 'reply', 1, 'zdiff');
}

export const zdiff = sortedSetCommand({
  name: 'zdiff',
  arity: -3,
  since: '6.2.0',
  summary: 'Returns the members of the first sorted set that are in none of the others.',
  complexity: 'O(N + M*log(M)), N = members of all keys, M = members in the result',
  flags: ['readonly'],
  keys: [countedKeys(1, ['RO', 'access'])],
  arguments: [{ name: 'numkeys', type: 'integer' }, KEYS, optionalToken('WITHSCORES')],
  run,
});
