/** Implements SREM, which removes members from a set. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet } from './find-set.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { sets } = keyspace;
  const { bytes, count } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  let removed = 0;
  // Removing the last member deletes the key, so any remaining members are not found.
  for (let i = 2; i < count; i++) {
    if (sets.remove(bytes, keyStart, keyEnd, bytes, args.start(i), args.end(i))) removed++;
  }
  if (removed > 0) raiseShrunk(context, 'srem');
  reply.integer(removed);
}

export const srem = setCommand({
  name: 'srem',
  arity: -3,
  since: '1.0.0',
  summary: 'Removes members from a set, and deletes the key if no member remains.',
  complexity: 'O(N), N = members given',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'member', type: 'string', flags: ['multiple'] }],
  run,
});
