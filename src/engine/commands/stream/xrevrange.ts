/** Implements XREVRANGE, which returns the stream entries between two IDs, newest first. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { replyRange } from './range.ts';

function run(context: CommandContext): void {
  replyRange(context, true);
}

export const xrevrange = streamCommand({
  name: 'xrevrange',
  arity: -4,
  since: '5.0.0',
  summary: 'Returns the stream entries between two IDs, newest first.',
  complexity: 'O(log(N) + M), N = blocks of the stream, M = entries returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'end', type: 'string' },
    { name: 'start', type: 'string' },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
});
