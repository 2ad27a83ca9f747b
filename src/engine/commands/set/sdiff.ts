/** Implements SDIFF, which returns the members of the first set that are in none of the other sets. */
import { KEYS, remainingKeys, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyWithMembers } from './operations.ts';

function run(context: CommandContext): void {
  replyWithMembers(context, 'difference');
}

export const sdiff = setCommand({
  name: 'sdiff',
  arity: -2,
  since: '1.0.0',
  summary: 'Returns the members of the first set that are in none of the other sets.',
  complexity: 'O(N), N = members of all sets',
  flags: ['readonly'],
  keys: [remainingKeys(1, ['RO', 'access'])],
  arguments: [KEYS],
  tips: ['nondeterministic_output_order'],
  run,
});
