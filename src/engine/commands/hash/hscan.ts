/** Implements HSCAN, which iterates over the fields of a hash with a cursor. */
import { defineCommand, hashCommand, KEY, oneKey, optionalToken } from '#engine/commands/define.ts';
import { type Elements, scanCollection } from '#engine/commands/scan-collection.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findHash, replyField, replyFieldValue } from './find-hash.ts';

function open(context: CommandContext): Elements {
  const { keyspace } = context;
  const { hashes } = keyspace;
  return {
    name: hashes.field,
    isSmall: keyspace.encodingName().startsWith('listpack'),
    first: () => hashes.first(),
    next: () => hashes.next(),
    scan: (cursor, count, visit) => hashes.scan(cursor, count, visit),
    reply: () => {
      replyField(context);
      replyFieldValue(context);
      return 2;
    },
  };
}

function run(context: CommandContext): void {
  scanCollection(context, findHash, open);
}

export const hscan = hashCommand({
  name: 'hscan',
  arity: -3,
  since: '2.8.0',
  summary: 'Returns the next fields and values of a cursor-based scan of a hash.',
  complexity: 'O(1) per call, O(N) for a full scan, N = fields',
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

/** The variant that accepts NOVALUES, which Redis 7.4 added. */
export const hscanWithNoValues = defineCommand({
  ...hscan,
  arguments: [...(hscan.arguments ?? []), optionalToken('NOVALUES')],
  run: (context) => scanCollection(context, findHash, open, 'NOVALUES'),
});
