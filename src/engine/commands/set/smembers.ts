/** Implements SMEMBERS, which returns all members of a set. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet, replyAllMembers } from './find-set.ts';

function run(context: CommandContext): void {
  const found = findSet(context, 1);
  if (found === 'found') replyAllMembers(context);
  else if (found === 'none') context.reply.set(0);
}

export const smembers = setCommand({
  name: 'smembers',
  arity: 2,
  since: '1.0.0',
  summary: 'Lists every member of a set.',
  complexity: 'O(N), N = members of the set',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output_order'],
  run,
});
