/** Implements SCARD, which counts the members of a set. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet } from './find-set.ts';

function run(context: CommandContext): void {
  const found = findSet(context, 1);
  if (found === 'found') context.reply.integer(context.keyspace.sets.size);
  else if (found === 'none') context.reply.integer(0);
}

export const scard = setCommand({
  name: 'scard',
  arity: 2,
  since: '1.0.0',
  summary: 'Counts the members of a set.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY],
  run,
});
