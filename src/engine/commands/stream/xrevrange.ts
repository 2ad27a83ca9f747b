/** Implements XREVRANGE, which returns the stream entries between two IDs, newest first. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyRange } from './range.ts';

function run(context: CommandContext): void {
  replyRange(context, true);
}

export const xrevrange: CommandSpec = {
  name: 'xrevrange',
  arity: -4,
  group: 'stream',
  since: '5.0.0',
  summary: 'Returns the stream entries between two IDs, newest first.',
  complexity: 'O(log(N) + M), N = blocks of the stream, M = entries returned',
  flags: ['readonly'],
  categories: ['read', 'stream'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'end', type: 'string' },
    { name: 'start', type: 'string' },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
};
