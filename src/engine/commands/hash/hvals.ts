/** Implements HVALS, which returns the values of a hash. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findHash, replyFieldValue } from './find-hash.ts';

function run(context: CommandContext): void {
  const { keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.array(0);
    return;
  }
  const { hashes } = keyspace;
  reply.array(hashes.size);
  for (let more = hashes.first(); more; more = hashes.next()) replyFieldValue(context);
}

export const hvals = hashCommand({
  name: 'hvals',
  arity: 2,
  since: '2.0.0',
  summary: 'Lists the values of a hash, without the field names.',
  complexity: 'O(N), N = fields of the hash',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output_order'],
  run,
});
