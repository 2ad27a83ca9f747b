/** Parses the range arguments of BITCOUNT and BITPOS and resolves them to bit offsets. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

export interface BitRange {
  /** The first and last bit, inclusive. The range is empty if `first` is greater than `last`. */
  first: number;
  last: number;
  /** True if the command gave an explicit end, so bits past it are not considered. */
  hasEnd: boolean;
}

/** The most recently parsed range. */
const range: BitRange = { first: 0, last: 0, hasEnd: false };
let start = 0;
let end = 0;
let inBits = false;

/**
 * Parses the optional `start [end [BYTE | BIT]]` beginning at argument `from`. Writes an error and returns false if it
 * is invalid. Call {@link bitRangeIn} to get the result.
 */
export function readBitRange({ args, reply }: CommandContext, from: number): boolean {
  start = 0;
  end = -1;
  inBits = false;
  const given = args.count - from;
  range.hasEnd = given >= 2;
  if (given === 0) return true;
  if (given > 3) {
    reply.error(ERRORS.syntax);
    return false;
  }
  const first = args.clampedInteger(from);
  if (first === undefined) {
    reply.error(ERRORS.notInteger);
    return false;
  }
  if (given === 3) {
    inBits = args.equalsIgnoreCase(from + 2, 'BIT');
    if (!inBits && !args.equalsIgnoreCase(from + 2, 'BYTE')) {
      reply.error(ERRORS.syntax);
      return false;
    }
  }
  const last = given >= 2 ? args.clampedInteger(from + 1) : -1;
  if (last === undefined) {
    reply.error(ERRORS.notInteger);
    return false;
  }
  start = first;
  end = last;
  return true;
}

/** Returns true if both indexes are negative and the start is after the end. */
export function isBitRangeReversed(): boolean {
  return start < 0 && end < 0 && start > end;
}

/** Resolves the parsed range for a string of `byteLength` bytes. The result is valid until the next call. */
export function bitRangeIn(byteLength: number): BitRange {
  const length = inBits ? byteLength * 8 : byteLength;
  const first = Math.max(0, start < 0 ? length + start : start);
  const last = Math.min(length - 1, Math.max(0, end < 0 ? length + end : end));
  range.first = inBits ? first : first * 8;
  range.last = inBits ? last : last * 8 + 7;
  return range;
}
