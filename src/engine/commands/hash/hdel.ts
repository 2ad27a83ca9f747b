/** Implements HDEL, which removes fields from a hash. */
import { hashCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findHash } from './find-hash.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findHash(context);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { bytes } = args;
  const start = args.start(1);
  const end = args.end(1);
  let deleted = 0;
  // Deleting the last field deletes the key, so any remaining fields are not found.
  for (let i = 2; i < args.count; i++) {
    if (keyspace.hashes.delete(bytes, start, end, bytes, args.start(i), args.end(i))) deleted++;
  }
  if (deleted > 0) raiseShrunk(context, 'hdel');
  reply.integer(deleted);
}

export const hdel = hashCommand({
  name: 'hdel',
  arity: -3,
  since: '2.0.0',
  summary: 'Removes fields from a hash, and deletes the key if no field remains.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'field', type: 'string', flags: ['multiple'] }],
  run,
});
