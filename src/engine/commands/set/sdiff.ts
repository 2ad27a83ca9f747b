/** Implements SDIFF, which returns the members of the first set that are in none of the other sets. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { replyWithMembers } from './operations.ts';

function run(context: CommandContext): void {
  replyWithMembers(context, 'difference');
}

export const sdiff: CommandSpec = {
  name: 'sdiff',
  arity: -2,
  group: 'set',
  since: '1.0.0',
  summary: 'Returns the members of the first set that are in none of the other sets.',
  complexity: 'O(N), N = members of all sets',
  flags: ['readonly'],
  categories: ['read', 'set'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] }],
  tips: ['nondeterministic_output_order'],
  run,
};
