/** Implements XREADGROUP, which delivers stream entries to a consumer of a group and can block until one arrives. */
import { KEYS, optionalToken, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { firstStreamKey } from './read-options.ts';
import { readStreams } from './stream-reader.ts';

function run(context: CommandContext): void {
  readStreams(context, 'xreadgroup');
}

export const xreadgroup = streamCommand({
  name: 'xreadgroup',
  arity: -7,
  since: '5.0.0',
  summary:
    "Delivers new entries, or the consumer's pending entries, to a consumer of a group, optionally blocking until one arrives.",
  complexity:
    'O(log(N) + M*log(P)) per stream, N = blocks of the stream, M = entries returned, P = pending entries',
  flags: ['write', 'blocking'],
  keys: [
    {
      flags: ['RO', 'access'],
      begin: { keyword: 'STREAMS', startFrom: 4, locate: firstStreamKey },
      find: { last: -1, step: 1, limit: 2 },
    },
  ],
  arguments: [
    {
      name: 'group-block',
      type: 'block',
      token: 'GROUP',
      arguments: [
        { name: 'group', type: 'string' },
        { name: 'consumer', type: 'string' },
      ],
    },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
    { name: 'milliseconds', type: 'integer', token: 'BLOCK', flags: ['optional'] },
    optionalToken('NOACK'),
    {
      name: 'streams',
      type: 'block',
      token: 'STREAMS',
      arguments: [KEYS, { name: 'id', type: 'string', flags: ['multiple'] }],
    },
  ],
  run,
});
