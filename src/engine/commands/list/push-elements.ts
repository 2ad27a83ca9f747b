/** Shared implementation of LPUSH, RPUSH, LPUSHX and RPUSHX, which add elements at one end of a list. */
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findList } from './find-list.ts';

/**
 * Pushes the arguments from index 2 onward, in order. If `onlyIfExists` is true, does nothing unless the list exists.
 */
export function pushElements(
  context: CommandContext,
  atHead: boolean,
  onlyIfExists: boolean,
): void {
  const { args, keyspace, reply } = context;
  const found = findList(context, 1);
  if (found === 'refused') return;
  if (found === 'none' && onlyIfExists) {
    reply.integer(0);
    return;
  }
  const { lists } = keyspace;
  const { bytes, count } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  let size = 0;
  for (let i = 2; i < count; i++) {
    size = lists.push(bytes, keyStart, keyEnd, atHead, bytes, args.start(i), args.end(i));
  }
  raise(context, atHead ? 'lpush' : 'rpush');
  reply.integer(size);
}
