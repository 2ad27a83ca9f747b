/** Implements HSTRLEN, which returns the length of a hash field's value. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findField, findHash } from './find-hash.ts';

function run(context: CommandContext): void {
  const { keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  const there = found === 'found' && findField(context, 2);
  reply.integer(there ? keyspace.hashes.value.length : 0);
}

export const hstrlen = hashCommand({
  name: 'hstrlen',
  arity: 3,
  since: '3.2.0',
  summary: "Returns the length in bytes of a hash field's value.",
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY, { name: 'field', type: 'string' }],
  run,
});
