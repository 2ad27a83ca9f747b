/** Implements XTRIM, which removes the oldest entries of a stream. */
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { findStream } from './replies.ts';
import { TRIM_ARGUMENTS, Trimming } from './trimming.ts';

const trimming = new Trimming();

function run(context: CommandContext): void {
  if (trimming.read(context, null) < 0) return;
  const found = findStream(context, 1);
  if (found === 'refused') return;
  const count = found === 'found' ? trimming.run(context) : 0;
  if (count > 0) raise(context, 'xtrim');
  context.reply.integer(count);
}

export const xtrim: CommandSpec = {
  name: 'xtrim',
  arity: -4,
  group: 'stream',
  since: '5.0.0',
  summary: 'Removes the oldest entries of a stream, down to a maximum length or a minimum ID.',
  complexity: 'O(N), N = entries removed',
  flags: ['write'],
  categories: ['stream', 'write'],
  keys: [{ flags: ['RW', 'delete'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'trim', type: 'block', arguments: TRIM_ARGUMENTS },
  ],
  tips: ['nondeterministic_output'],
  run,
};
