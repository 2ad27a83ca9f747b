/** Implements HPTTL, which returns the remaining time to live of hash fields in milliseconds. */
import { TIME_FORMS } from '#engine/commands/expiry.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { FIELDS_ARGUMENT } from './field-arguments.ts';
import { replyFieldTimes } from './reply-field-times.ts';

function run(context: CommandContext): void {
  replyFieldTimes(context, TIME_FORMS.PX);
}

export const hpttl: CommandSpec = {
  name: 'hpttl',
  arity: -5,
  group: 'hash',
  since: '7.4.0',
  summary: 'Returns the remaining time to live of hash fields in milliseconds.',
  complexity: 'O(N), N = fields named',
  flags: ['readonly', 'fast'],
  categories: ['hash', 'read'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0 }, FIELDS_ARGUMENT],
  tips: ['nondeterministic_output'],
  run,
};
