/** Implements XLEN, which counts the entries of a stream. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findStream } from './replies.ts';

function run(context: CommandContext): void {
  const found = findStream(context, 1);
  if (found !== 'refused')
    context.reply.integer(found === 'found' ? context.keyspace.streams.length : 0);
}

export const xlen = streamCommand({
  name: 'xlen',
  arity: 2,
  since: '5.0.0',
  summary: 'Counts the entries of a stream.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  keys: [oneKey(1, ['RO'])],
  arguments: [KEY],
  run,
});
