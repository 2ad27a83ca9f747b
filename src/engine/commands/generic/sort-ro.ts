/** Implements SORT_RO, the read-only variant of SORT, which sorts a list, set or sorted set. */
import { genericCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { SORT_ARGUMENTS, SORT_KEYS, sortKey } from './sort-elements.ts';

function run(context: CommandContext): void {
  sortKey(context, true);
}

export const sortRo = genericCommand({
  name: 'sort_ro',
  arity: -2,
  since: '7.0.0',
  summary:
    'Returns the elements of a list, set or sorted set in sorted order, like SORT without STORE.',
  complexity: 'O(N*log(N)), N = elements; O(N) without sorting',
  flags: ['readonly'],
  categories: ['dangerous', 'list', 'read', 'set', 'sortedset'],
  keys: SORT_KEYS,
  arguments: SORT_ARGUMENTS,
  run,
});
