/** Implements RENAME, which renames a key and replaces any key that has the new name. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { renameKey } from './move-key.ts';

function run(context: CommandContext): void {
  if (renameKey(context, false) !== 'refused') context.reply.ok();
}

export const rename = genericCommand({
  name: 'rename',
  arity: 3,
  since: '1.0.0',
  summary: 'Renames a key, replacing any key that has the new name.',
  complexity: 'O(1)',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'access', 'delete']), oneKey(2, ['OW', 'update'])],
  arguments: [KEY, { name: 'newkey', type: 'key', keySpecIndex: 1 }],
  run,
});
