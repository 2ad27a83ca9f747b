/** Implements HGET, which returns the value of a hash field. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findField, findHash, replyFieldValue } from './find-hash.ts';

function run(context: CommandContext): void {
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'found' && findField(context, 2)) replyFieldValue(context);
  else context.reply.null();
}

export const hget = hashCommand({
  name: 'hget',
  arity: 3,
  since: '2.0.0',
  summary: 'Returns the value of one hash field, or null if it does not exist.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'field', type: 'string' }],
  run,
});
