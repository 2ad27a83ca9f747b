/** Implements XREAD, which returns the entries of streams after given IDs and can block until one arrives. */
import { defineCommand, KEYS, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { firstStreamKey } from './read-options.ts';
import { readStreams } from './stream-reader.ts';

function run(context: CommandContext): void {
  readStreams(context, 'xread');
}

export const xread = streamCommand({
  name: 'xread',
  arity: -4,
  since: '5.0.0',
  summary:
    'Returns the entries of streams after the given IDs, optionally blocking until one arrives.',
  complexity: 'O(log(N) + M) per stream, N = blocks of the stream, M = entries returned',
  flags: ['readonly', 'blocking'],
  keys: [
    {
      flags: ['RO', 'access'],
      begin: { keyword: 'STREAMS', startFrom: 1, locate: firstStreamKey },
      find: { last: -1, step: 1, limit: 2 },
    },
  ],
  arguments: [
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
    { name: 'milliseconds', type: 'integer', token: 'BLOCK', flags: ['optional'] },
    {
      name: 'streams',
      type: 'block',
      token: 'STREAMS',
      arguments: [KEYS, { name: 'id', type: 'string', flags: ['multiple'] }],
    },
  ],
  run,
});

/** The variant that accepts the ID `+`, which Redis 7.4 added. */
export const xreadWithLastEntry = defineCommand({
  ...xread,
  summary: `${xread.summary} The ID \`+\` selects the last entry.`,
  run: (context) => readStreams(context, 'xread with +'),
});
