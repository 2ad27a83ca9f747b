/** Implements XLEN, which counts the entries of a stream. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { findStream } from './replies.ts';

function run(context: CommandContext): void {
  const found = findStream(context, 1);
  if (found !== 'refused')
    context.reply.integer(found === 'found' ? context.keyspace.streams.length : 0);
}

export const xlen: CommandSpec = {
  name: 'xlen',
  arity: 2,
  group: 'stream',
  since: '5.0.0',
  summary: 'Counts the entries of a stream.',
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  categories: ['read', 'stream'],
  keys: [{ flags: ['RO'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }],
  run,
};
