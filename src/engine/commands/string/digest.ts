/** Implements DIGEST, which returns the hash of a string that SET and DELEX can compare. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { findString } from './find-string.ts';
import { digestOfValue } from './value-condition.ts';

function run(context: CommandContext): void {
  const found = findString(context, 1);
  if (found === 'found') context.reply.bulkLatin1(digestOfValue(context));
  else if (found === 'none') context.reply.null();
}

export const digest: CommandSpec = {
  name: 'digest',
  arity: 2,
  group: 'string',
  since: '8.4.0',
  summary: 'Returns the XXH3 hash of a string, for the conditions IFDEQ and IFDNE.',
  complexity: 'O(N), N = bytes of the string',
  flags: ['readonly', 'fast'],
  categories: ['read', 'string'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }],
  run,
};
