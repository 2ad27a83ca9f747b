/** Implements ZREM, which removes members from a sorted set. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSortedSet } from './find-sorted-set.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { sortedSets } = keyspace;
  const { bytes } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  let removed = 0;
  // Removing the last member deletes the key, so any remaining members are not found.
  for (let i = 2; i < args.count; i++) {
    if (sortedSets.remove(bytes, keyStart, keyEnd, bytes, args.start(i), args.end(i))) removed++;
  }
  if (removed > 0) raiseShrunk(context, 'zrem');
  reply.integer(removed);
}

export const zrem = sortedSetCommand({
  name: 'zrem',
  arity: -3,
  since: '1.2.0',
  summary: 'Removes members from a sorted set, and deletes the key if no member remains.',
  complexity: 'O(M*log(N)), M = members given, N = members of the sorted set',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'member', type: 'string', flags: ['multiple'] }],
  run,
});
