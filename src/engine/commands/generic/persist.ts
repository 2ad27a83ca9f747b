/** Implements PERSIST, which removes a key's expiry time. */
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  const start = args.start(1);
  const end = args.end(1);
  if (keyspace.find(bytes, start, end) === 'none' || keyspace.expiresAtMs === 0) {
    reply.integer(0);
    return;
  }
  keyspace.setExpiry(bytes, start, end, 0);
  raise(context, 'persist');
  reply.integer(1);
}

export const persist: CommandSpec = {
  name: 'persist',
  arity: 2,
  group: 'generic',
  since: '2.2.0',
  summary: 'Removes the expiry time of a key, so that the key no longer expires.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  categories: ['keyspace', 'write'],
  keys: [{ flags: ['RW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }],
  run,
};
