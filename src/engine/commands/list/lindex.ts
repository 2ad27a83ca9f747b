/** Implements LINDEX, which returns the list element at an index. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList } from './find-list.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.null();
    return;
  }
  const { lists } = keyspace;
  const index = args.clampedInteger(2);
  if (index === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const position = index < 0 ? index + lists.size : index;
  if (position < 0 || position >= lists.size) {
    reply.null();
    return;
  }
  lists.seek(position);
  reply.bulkRange(lists.element);
}

export const lindex = listCommand({
  name: 'lindex',
  arity: 3,
  since: '1.0.0',
  summary: 'Returns the list element at an index.',
  complexity: 'O(N), N = elements from the nearer end',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [KEY, { name: 'index', type: 'integer' }],
  run,
});
