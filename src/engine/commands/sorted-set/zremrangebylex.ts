/**
 * Implements ZREMRANGEBYLEX, which removes the members in a lexicographic range. If the scores differ, it may remove
 * only some of them.
 */
import { KEY, oneKey, sortedSetCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MemberBounds } from './bounds.ts';
import { removeWithin } from './remove-range.ts';

const bounds = new MemberBounds();

function run(context: CommandContext): void {
  removeWithin(context, bounds, ERRORS.boundNotMember, 'zremrangebylex');
}

export const zremrangebylex = sortedSetCommand({
  name: 'zremrangebylex',
  arity: 4,
  since: '2.8.9',
  summary: 'Removes the sorted-set members in a lexicographic range.',
  complexity: 'O(M*log(N)), N = members, M = members removed',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'min', type: 'string' }, { name: 'max', type: 'string' }],
  run,
});
