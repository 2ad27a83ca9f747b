/** Implements XRANGE, which returns the stream entries between two IDs, oldest first. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRange } from './range.ts';

function run(context: CommandContext): void {
  replyRange(context, false);
}

export const xrange = streamCommand({
  name: 'xrange',
  arity: -4,
  since: '5.0.0',
  summary: 'Returns the stream entries between two IDs, oldest first.',
  complexity: 'O(log(N) + M), N = blocks of the stream, M = entries returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'start', type: 'string' },
    { name: 'end', type: 'string' },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
});
