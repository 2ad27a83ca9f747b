/** Implements HEXISTS, which checks whether a hash has a field. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findField, findHash } from './find-hash.ts';

function run(context: CommandContext): void {
  const found = findHash(context);
  if (found === 'refused') return;
  context.reply.integer(found === 'found' && findField(context, 2) ? 1 : 0);
}

export const hexists = hashCommand({
  name: 'hexists',
  arity: 3,
  since: '2.0.0',
  summary: 'Checks whether a hash has a field.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY, { name: 'field', type: 'string' }],
  run,
});
