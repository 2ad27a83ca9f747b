/** Implements SORT, which sorts a list, set or sorted set and optionally stores the result. */
import { genericCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { NO_KEY, SORT_ARGUMENTS, SORT_KEYS, sortKey } from './sort-elements.ts';

function run(context: CommandContext): void {
  sortKey(context, false);
}

/** Returns the index of the last STORE key, skipping the arguments of LIMIT, BY and GET (Redis: sortGetKeys). */
function storeKey(args: Arguments): number {
  let found = NO_KEY;
  for (let i = 2; i < args.count; i++) {
    if (args.equalsIgnoreCase(i, 'LIMIT')) i += 2;
    else if (args.equalsIgnoreCase(i, 'GET') || args.equalsIgnoreCase(i, 'BY')) i++;
    else if (i + 1 < args.count && args.equalsIgnoreCase(i, 'STORE')) found = ++i;
  }
  return found;
}

export const sort = genericCommand({
  name: 'sort',
  arity: -2,
  since: '1.0.0',
  summary:
    'Sorts the elements of a list, set or sorted set, and returns them or stores them as a list.',
  complexity: 'O(N*log(N)), N = elements; O(N) without sorting',
  flags: ['write', 'denyoom'],
  categories: ['dangerous', 'list', 'set', 'sortedset', 'write'],
  keys: [
    ...SORT_KEYS,
    {
      flags: ['OW', 'update'],
      begin: { locate: storeKey },
      find: { unknown: true },
      notes: 'STORE can appear anywhere after the first key',
    },
  ],
  arguments: [
    ...SORT_ARGUMENTS,
    { name: 'destination', type: 'key', token: 'STORE', keySpecIndex: 2, flags: ['optional'] },
  ],
  run,
});
