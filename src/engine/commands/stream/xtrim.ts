/** Implements XTRIM, which removes the oldest entries of a stream. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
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

export const xtrim = streamCommand({
  name: 'xtrim',
  arity: -4,
  since: '5.0.0',
  summary: 'Removes the oldest entries of a stream, down to a maximum length or a minimum ID.',
  complexity: 'O(N), N = entries removed',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'trim', type: 'block', arguments: TRIM_ARGUMENTS }],
  tips: ['nondeterministic_output'],
  run,
});
