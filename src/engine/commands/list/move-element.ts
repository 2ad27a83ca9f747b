/** Moves an element between lists, for LMOVE, RPOPLPUSH and their blocking variants. */
import { sameKey } from '#engine/commands/generic/move-key.ts';
import { raise, raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { findList } from './find-list.ts';
import { mayMove, replyIsLost } from '#engine/commands/memory-limits.ts';

/**
 * Moves an element from the list in argument 1 to the list in argument 2. Returns true after writing a reply, which may
 * be a type error. Returns false without a reply if the source does not exist.
 */
export function moveElement(context: CommandContext, fromHead: boolean, toHead: boolean): boolean {
  const { args, keyspace, reply } = context;
  const found = findList(context, 1);
  if (found === 'refused') return true;
  if (found === 'none') return false;
  const { bytes } = args;
  const start = args.start(1);
  const end = args.end(1);
  const same = sameKey(context);
  if (!same) {
    if (findList(context, 2) === 'refused') return true;
    keyspace.peek(bytes, start, end);
  }
  const { lists, scratch } = keyspace;
  const { element, size } = lists;
  lists.seek(fromHead ? 0 : size - 1);
  if (!mayMove(context, element.length)) return true;
  scratch.clear();
  scratch.raw(element.bytes, element.start, element.end);
  reply.bulk(scratch.bytes, 0, scratch.length);
  if (replyIsLost(context)) return true;
  const toStart = args.start(2);
  const toEnd = args.end(2);
  if (!same) {
    // Push first, so that the element is not lost if the push runs out of memory.
    lists.push(bytes, toStart, toEnd, toHead, scratch.bytes, 0, scratch.length);
    lists.pop(bytes, start, end, fromHead);
  } else if (size === 1) {
    // Nothing moves, but the key counts as changed, as in Redis.
    keyspace.setExpiry(bytes, start, end, keyspace.expiresAtMs);
  } else {
    // Pop first, because pushing first could briefly exceed the listpack limit.
    lists.pop(bytes, start, end, fromHead);
    lists.push(bytes, toStart, toEnd, toHead, scratch.bytes, 0, scratch.length);
  }
  scratch.clear();
  raise(context, toHead ? 'lpush' : 'rpush', 2);
  raiseShrunk(context, fromHead ? 'lpop' : 'rpop');
  return true;
}
