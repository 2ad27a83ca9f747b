/** Implements RENAMENX, which renames a key if no key has the new name. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { renameKey } from './move-key.ts';

function run(context: CommandContext): void {
  const outcome = renameKey(context, true);
  if (outcome !== 'refused') context.reply.integer(outcome === 'renamed' ? 1 : 0);
}

export const renamenx = genericCommand({
  name: 'renamenx',
  arity: 3,
  since: '1.0.0',
  summary: 'Renames a key if no key has the new name.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete']), oneKey(2, ['OW', 'insert'])],
  arguments: [KEY, { name: 'newkey', type: 'key', keySpecIndex: 1 }],
  run,
});
