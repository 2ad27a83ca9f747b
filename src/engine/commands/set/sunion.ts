/** Implements SUNION, which returns the members that are in any of the given sets. */
import { KEYS, remainingKeys, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyWithMembers } from './operations.ts';

function run(context: CommandContext): void {
  replyWithMembers(context, 'union');
}

export const sunion = setCommand({
  name: 'sunion',
  arity: -2,
  since: '1.0.0',
  summary: 'Returns the members that are in any of the given sets.',
  complexity: 'O(N), N = members of all sets',
  flags: ['readonly'],
  keys: [remainingKeys(1, ['RO', 'access'])],
  arguments: [KEYS],
  tips: ['nondeterministic_output_order'],
  run,
});
