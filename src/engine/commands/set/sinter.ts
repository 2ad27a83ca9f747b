/** Implements SINTER, which returns the members that are in all the given sets. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyWithMembers } from './operations.ts';

function run(context: CommandContext): void {
  replyWithMembers(context, 'intersection');
}

export const sinter: CommandSpec = {
  name: 'sinter',
  arity: -2,
  group: 'set',
  since: '1.0.0',
  summary: 'Returns the members that are in all the given sets.',
  complexity: 'O(N*M), N = members of the smallest set, M = sets',
  flags: ['readonly'],
  categories: ['read', 'set'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] }],
  tips: ['nondeterministic_output_order'],
  run,
};
