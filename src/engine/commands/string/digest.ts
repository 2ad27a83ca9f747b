/** Implements DIGEST, which returns the hash of a string that SET and DELEX can compare. */
import { KEY, oneKey, stringCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findString } from './find-string.ts';
import { digestOfValue } from './value-condition.ts';

function run(context: CommandContext): void {
  const found = findString(context, 1);
  if (found === 'found') context.reply.bulkLatin1(digestOfValue(context));
  else if (found === 'none') context.reply.null();
}

export const digest = stringCommand({
  name: 'digest',
  arity: 2,
  since: '8.4.0',
  summary: 'Returns the XXH3 hash of a string, for the conditions IFDEQ and IFDNE.',
  complexity: 'O(N), N = bytes of the string',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  run,
});
