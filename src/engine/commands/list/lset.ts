/** Implements LSET, which replaces the list element at an index. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList } from './find-list.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.error(ERRORS.noSuchKey);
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
    reply.error(ERRORS.indexOutOfRange);
    return;
  }
  const { bytes } = args;
  lists.replace(bytes, args.start(1), args.end(1), position, bytes, args.start(3), args.end(3));
  raise(context, 'lset');
  reply.ok();
}

export const lset = listCommand({
  name: 'lset',
  arity: 4,
  since: '1.0.0',
  summary: 'Replaces the list element at an index.',
  complexity: 'O(N), N = elements from the nearer end',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [KEY, { name: 'index', type: 'integer' }, { name: 'element', type: 'string' }],
  run,
});
