/** Shared implementation of LMPOP and BLMPOP, which pop elements from the first non-empty list among several keys. */
import { readKeysEnd, readPopCount } from '#engine/commands/pop-from-first.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findList, readEnd } from './find-list.ts';
import { popRange } from './pop.ts';

export interface PopFirst {
  /** The keys are the arguments from `from` (inclusive) to `end` (exclusive). */
  readonly from: number;
  readonly end: number;
  readonly atHead: boolean;
  readonly count: number;
}

/**
 * Parses the arguments, starting with the key count at `countAt`. Writes an error and returns undefined if they are
 * invalid.
 */
export function readPopFirst(context: CommandContext, countAt: number): PopFirst | undefined {
  const { args, reply } = context;
  const end = readKeysEnd(context, countAt);
  if (end === undefined) return undefined;
  const side = end < args.count ? readEnd(args, end) : undefined;
  if (side === undefined) {
    reply.error(ERRORS.syntax);
    return undefined;
  }
  const count = readPopCount(context, end + 1);
  if (count === undefined) return undefined;
  return { from: countAt + 1, end, atHead: side === 'head', count };
}

/**
 * Returns true after writing a reply, which may be a type error. Returns false without a reply if none of the keys
 * exists.
 */
export function popFirst(context: CommandContext, { from, end, atHead, count }: PopFirst): boolean {
  const { given, reply } = context;
  for (let keyAt = from; keyAt < end; keyAt++) {
    const found = findList(context, keyAt);
    if (found === 'refused') return true;
    if (found === 'none') continue;
    reply.array(2);
    reply.bulk(given.bytes, given.start(keyAt), given.end(keyAt));
    popRange(context, keyAt, atHead, count);
    return true;
  }
  return false;
}
