/** Implements PERSIST, which removes a key's expiry time. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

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

export const persist = genericCommand({
  name: 'persist',
  arity: 2,
  since: '2.2.0',
  summary: 'Removes the expiry time of a key, so that the key no longer expires.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [KEY],
  run,
});
