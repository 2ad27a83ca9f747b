/**
 * Implements ZREMRANGEBYLEX, which removes the members in a lexicographic range. If the scores differ, it may remove
 * only some of them.
 */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MemberBounds } from './bounds.ts';
import { removeWithin } from './remove-range.ts';

const bounds = new MemberBounds();

function run(context: CommandContext): void {
  removeWithin(context, bounds, ERRORS.boundNotMember, 'zremrangebylex');
}

export const zremrangebylex: CommandSpec = {
  name: 'zremrangebylex',
  arity: 4,
  group: 'sorted-set',
  since: '2.8.9',
  summary: 'Removes the sorted-set members in a lexicographic range.',
  complexity: 'O(M*log(N)), N = members, M = members removed',
  flags: ['write'],
  categories: ['sortedset', 'write'],
  keys: [{ flags: ['RW', 'delete'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'min', type: 'string' },
    { name: 'max', type: 'string' },
  ],
  run,
};
