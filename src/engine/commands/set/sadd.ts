/** Implements SADD, which adds members to a set. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet } from './find-set.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (findSet(context, 1) === 'refused') return;
  const { sets } = keyspace;
  const { bytes, count } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  let added = 0;
  for (let i = 2; i < count; i++) {
    if (sets.add(bytes, keyStart, keyEnd, bytes, args.start(i), args.end(i))) added++;
  }
  if (added > 0) raise(context, 'sadd');
  reply.integer(added);
}

export const sadd = setCommand({
  name: 'sadd',
  arity: -3,
  since: '1.0.0',
  summary: 'Adds members to a set and returns the number that are new.',
  complexity: 'O(N), N = members given',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'insert'])],
  arguments: [KEY, { name: 'member', type: 'string', flags: ['multiple'] }],
  run,
});
