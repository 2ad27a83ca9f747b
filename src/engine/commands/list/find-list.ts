/** Helpers for list commands that look up a list, resolve index ranges and write elements. */
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** Looks up the list named by argument `keyAt`. Writes an error and returns 'refused' if the key has another type. */
export function findList(context: CommandContext, keyAt: number): 'found' | 'none' | 'refused' {
  const { args, keyspace } = context;
  const type = keyspace.find(args.bytes, args.start(keyAt), args.end(keyAt));
  if (type === 'list') return 'found';
  if (type === 'none') return 'none';
  context.reply.error(ERRORS.wrongType);
  return 'refused';
}

/** Resolves the start index of a range in a list of `size` elements. A negative index counts from the end. */
export function rangeStart(start: number, size: number): number {
  if (start >= 0) return start;
  return start + size < 0 ? 0 : start + size;
}

/** Resolves the inclusive stop index of a range. The result is below {@link rangeStart} if the range is empty. */
export function rangeStop(stop: number, size: number): number {
  if (stop < 0) return stop + size;
  return stop < size ? stop : size - 1;
}

/**
 * Writes `count` elements of the most recently found list as bulk strings, moving forward or backward from index
 * `from`.
 */
export function replyElements(
  { keyspace, reply }: CommandContext,
  from: number,
  count: number,
  backwards: boolean,
): void {
  const { lists } = keyspace;
  lists.seek(from);
  for (let left = count; left > 0; left--) {
    reply.bulkRange(lists.element);
    if (left === 1) return;
    if (backwards) lists.previous();
    else lists.next();
  }
}

/** Parses argument `i` as LEFT (the head) or RIGHT (the tail). */
export function readEnd(args: Arguments, i: number): 'head' | 'tail' | undefined {
  if (args.equalsIgnoreCase(i, 'LEFT')) return 'head';
  return args.equalsIgnoreCase(i, 'RIGHT') ? 'tail' : undefined;
}
