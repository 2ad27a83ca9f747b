/** Implements ZMSCORE, which returns the scores of several sorted-set members. */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findMember, findSortedSet } from './find-sorted-set.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findSortedSet(context, 1);
  if (found === 'refused') return;
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    if (found === 'found' && findMember(context, i)) reply.double(keyspace.sortedSets.score);
    else reply.null();
  }
}

export const zmscore = sortedSetCommand({
  name: 'zmscore',
  arity: -3,
  since: '6.2.0',
  summary: 'Returns the scores of the given sorted-set members, with null for each missing member.',
  complexity: 'O(N), N = members named',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'member', type: 'string', flags: ['multiple'] }],
  run,
});
