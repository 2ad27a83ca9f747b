/** Implements SMOVE, which moves a member from one set to another. */
import { oneKey, setCommand } from '#engine/commands/define.ts';
import { sameKey } from '#engine/commands/generic/move-key.ts';
import { mayGrow } from '#engine/commands/memory-limits.ts';
import { raise, raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet, hasMember } from './find-set.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findSet(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const has = hasMember(context, 3);
  const same = sameKey(context);
  const target = same ? found : findSet(context, 2);
  if (target === 'refused') return;
  if (same || !has) {
    reply.integer(has ? 1 : 0);
    return;
  }
  if (target === 'none' && !mayGrow(context)) return;
  const { sets } = keyspace;
  const { bytes } = args;
  const start = args.start(3);
  const end = args.end(3);
  // Add first, so that the member is not lost if the addition runs out of memory.
  keyspace.events.replacing = true;
  const added = sets.add(bytes, args.start(2), args.end(2), bytes, start, end);
  sets.remove(bytes, args.start(1), args.end(1), bytes, start, end);
  keyspace.events.replacing = false;
  raiseShrunk(context, 'srem');
  if (target === 'none') raise(context, 'new', 2);
  if (added) raise(context, 'sadd', 2);
  reply.integer(1);
}

export const smove = setCommand({
  name: 'smove',
  arity: 4,
  since: '1.0.0',
  summary: 'Removes a member from one set and adds it to another.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'delete']), oneKey(2, ['RW', 'insert'])],
  arguments: [
    { name: 'source', type: 'key', keySpecIndex: 0 },
    { name: 'destination', type: 'key', keySpecIndex: 1 },
    { name: 'member', type: 'string' },
  ],
  run,
});
