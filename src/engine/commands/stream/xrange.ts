/** Implements XRANGE, which returns the stream entries between two IDs, oldest first. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyRange } from './range.ts';

function run(context: CommandContext): void {
  replyRange(context, false);
}

export const xrange: CommandSpec = {
  name: 'xrange',
  arity: -4,
  group: 'stream',
  since: '5.0.0',
  summary: 'Returns the stream entries between two IDs, oldest first.',
  complexity: 'O(log(N) + M), N = blocks of the stream, M = entries returned',
  flags: ['readonly'],
  categories: ['read', 'stream'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'start', type: 'string' },
    { name: 'end', type: 'string' },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run,
};
