/** Implements ZSCAN, which iterates over the members and scores of a sorted set with a cursor. */
import {
  defineCommand,
  KEY,
  oneKey,
  optionalToken,
  sortedSetCommand,
} from '#engine/commands/define.ts';
import { type Elements, scanCollection } from '#engine/commands/scan-collection.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { formatDouble, formatSeventeenDigits } from '#protocol/resp/number.ts';
import { findSortedSet } from './find-sorted-set.ts';

function open({ keyspace, reply }: CommandContext): Elements {
  const { sortedSets } = keyspace;
  const { member } = sortedSets;
  const isSmall = keyspace.encodingName() === 'listpack';
  return {
    name: member,
    isSmall,
    first: () => sortedSets.seek(0),
    next: () => sortedSets.next(),
    scan: (cursor, count, visit) => sortedSets.scan(cursor, count, visit),
    reply: () => {
      const { score } = sortedSets;
      reply.bulk(member.bytes, member.start, member.end);
      // As in Redis, only a listpack uses the normal score format. Larger sets print 17 digits.
      reply.bulkLatin1(isSmall ? formatDouble(score) : formatSeventeenDigits(score));
      return 2;
    },
  };
}

function find(context: CommandContext): 'found' | 'none' | 'refused' {
  return findSortedSet(context, 1);
}

function run(context: CommandContext): void {
  scanCollection(context, find, open);
}

export const zscan = sortedSetCommand({
  name: 'zscan',
  arity: -3,
  since: '2.8.0',
  summary: 'Returns the next members and scores of a cursor-based scan of a sorted set.',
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

/** The variant that accepts NOSCORES, which Valkey 8.0 added. */
export const zscanWithNoScores = defineCommand({
  ...zscan,
  arguments: [...(zscan.arguments ?? []), optionalToken('NOSCORES')],
  run: (context) => scanCollection(context, find, open, 'NOSCORES'),
});
