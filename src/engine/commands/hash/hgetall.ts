/** Implements HGETALL, which returns all fields and values of a hash. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findHash, replyField, replyFieldValue } from './find-hash.ts';

function run(context: CommandContext): void {
  const { keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.map(0);
    return;
  }
  const { hashes } = keyspace;
  reply.map(hashes.size);
  for (let more = hashes.first(); more; more = hashes.next()) {
    replyField(context);
    replyFieldValue(context);
  }
}

export const hgetall = hashCommand({
  name: 'hgetall',
  arity: 2,
  since: '2.0.0',
  summary: 'Returns every field of a hash with its value.',
  complexity: 'O(N), N = fields of the hash',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY],
  tips: ['nondeterministic_output_order'],
  run,
});
