/** Implements LREM, which removes the list elements that equal a value. */
import { KEY, listCommand, oneKey } from '#engine/commands/define.ts';
import { raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList } from './find-list.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const count = args.clampedInteger(2);
  if (count === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.integer(0);
    return;
  }
  const { bytes } = args;
  const { lists } = keyspace;
  const { size } = lists;
  const wanted = Math.abs(count);
  const most = count === 0 || wanted > size ? size : wanted;
  const removed = lists.removeEqual(
    bytes,
    args.start(1),
    args.end(1),
    bytes,
    args.start(3),
    args.end(3),
    most,
    count < 0,
  );
  if (removed > 0) raiseShrunk(context, 'lrem');
  reply.integer(removed);
}

export const lrem = listCommand({
  name: 'lrem',
  arity: 4,
  since: '1.0.0',
  summary: 'Removes list elements that equal a value.',
  complexity: 'O(N), N = elements of the list',
  flags: ['write'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [KEY, { name: 'count', type: 'integer' }, { name: 'element', type: 'string' }],
  run,
});
