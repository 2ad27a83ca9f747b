/** Implements SISMEMBER, which checks whether a set contains a member. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet, hasMember } from './find-set.ts';

function run(context: CommandContext): void {
  const found = findSet(context, 1);
  if (found === 'refused') return;
  context.reply.integer(found === 'found' && hasMember(context, 2) ? 1 : 0);
}

export const sismember = setCommand({
  name: 'sismember',
  arity: 3,
  since: '1.0.0',
  summary: 'Checks whether a set contains a member.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY, { name: 'member', type: 'string' }],
  run,
});
