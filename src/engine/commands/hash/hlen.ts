/** Implements HLEN, which counts the fields of a hash. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findHash } from './find-hash.ts';

function run(context: CommandContext): void {
  const found = findHash(context);
  if (found === 'found') context.reply.integer(context.keyspace.hashes.length);
  else if (found === 'none') context.reply.integer(0);
}

export const hlen = hashCommand({
  name: 'hlen',
  arity: 2,
  since: '2.0.0',
  summary: 'Counts the fields of a hash.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY],
  run,
});
