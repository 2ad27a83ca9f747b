/** Implements XTRIM, which removes the oldest entries of a stream. */
import { defineCommand, KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { POLICY_ARGUMENT } from './deletion.ts';
import { findStream } from './replies.ts';
import { TRIM_ARGUMENTS, Trimming } from './trimming.ts';

const plainTrimming = new Trimming(false);
const trimmingWithPolicies = new Trimming(true);

function run(context: CommandContext, trimming: Trimming): void {
  if (trimming.read(context, null) < 0) return;
  const found = findStream(context, 1);
  if (found === 'refused' || (found === 'found' && !trimming.check(context, 0))) return;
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
  run: (context) => run(context, plainTrimming),
});

/** The variant that accepts KEEPREF, DELREF and ACKED, which Redis 8.2 added. */
export const xtrimWithPolicies = defineCommand({
  ...xtrim,
  arguments: [
    KEY,
    { name: 'trim', type: 'block', arguments: [...TRIM_ARGUMENTS, POLICY_ARGUMENT] },
  ],
  run: (context) => run(context, trimmingWithPolicies),
});
