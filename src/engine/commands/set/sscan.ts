/** Implements SSCAN, which iterates over the members of a set with a cursor. */
import { KEY, oneKey, setCommand } from '#engine/commands/define.ts';
import { type Elements, scanCollection } from '#engine/commands/scan-collection.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findSet } from './find-set.ts';

function open({ keyspace, reply }: CommandContext): Elements {
  const { sets } = keyspace;
  const { member } = sets;
  return {
    name: member,
    isSmall: keyspace.encodingName() !== 'hashtable',
    first: () => sets.first(),
    next: () => sets.next(),
    scan: (cursor, count, visit) => sets.scan(cursor, count, visit),
    reply: () => {
      reply.bulk(member.bytes, member.start, member.end);
      return 1;
    },
  };
}

function run(context: CommandContext): void {
  scanCollection(context, (found) => findSet(found, 1), open);
}

export const sscan = setCommand({
  name: 'sscan',
  arity: -3,
  since: '2.8.0',
  summary: 'Returns the next members of a cursor-based scan of a set.',
  complexity: 'O(1) per call, O(N) for a full scan, N = members',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'cursor', type: 'integer' },
    { name: 'pattern', type: 'pattern', token: 'MATCH', flags: ['optional'] },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  tips: ['nondeterministic_output'],
  run,
});
