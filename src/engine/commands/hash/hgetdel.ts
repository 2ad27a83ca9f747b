/** Implements HGETDEL, which returns the values of hash fields and deletes the fields. */
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { FIELDS_ARGUMENT, findKeyAndField, firstFieldAt } from './field-arguments.ts';
import { findHash, replyFieldValue } from './find-hash.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  if (findHash(context) === 'refused') return;
  const first = firstFieldAt(context, 2);
  if (first === 0) return;
  reply.array(args.count - first);
  let deleted = 0;
  for (let i = first; i < args.count; i++) {
    if (!findKeyAndField(context, i)) {
      reply.null();
      continue;
    }
    replyFieldValue(context);
    keyspace.hashes.delete(bytes, args.start(1), args.end(1), bytes, args.start(i), args.end(i));
    deleted++;
  }
  if (deleted > 0) raiseShrunk(context, 'hdel');
}

export const hgetdel: CommandSpec = {
  name: 'hgetdel',
  arity: -5,
  group: 'hash',
  since: '8.0.0',
  summary: 'Returns the values of hash fields and removes the fields.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'fast'],
  categories: ['hash', 'write'],
  keys: [
    {
      flags: ['RW', 'access', 'delete'],
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
    },
  ],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }, FIELDS_ARGUMENT],
  run,
};
