/** Implements HKEYS, which returns the field names of a hash. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findHash, replyField } from './find-hash.ts';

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
  for (let more = hashes.first(); more; more = hashes.next()) replyField(context);
}

export const hkeys = hashCommand({
  name: 'hkeys',
  arity: 2,
  since: '2.0.0',
  summary: 'Lists the field names of a hash.',
  complexity: 'O(N), N = fields of the hash',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output_order'],
  run,
});
