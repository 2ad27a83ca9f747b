/** Helpers for RDB collections whose elements are stored individually, not packed, and can be parsed as they arrive. */
import type { RdbInput } from './input.ts';
import { RDB_TYPE } from './value-types.ts';

/** The maximum length of a score in text form. The higher lengths encode NaN and the infinities. */
const LONGEST_SCORE = 252;

const UNPACKED_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE.list,
  RDB_TYPE.set,
  RDB_TYPE.hash,
  RDB_TYPE.zset,
  RDB_TYPE.zset2,
  RDB_TYPE.hashTimed,
  RDB_TYPE.hashTimedCandidate,
  RDB_TYPE.hashValkey,
]);

export function isUnpacked(type: number): boolean {
  return UNPACKED_TYPES.has(type);
}

/** Skips the next element. Returns the length of its longest string; a string encoded as an integer counts as 0. */
export function skipElement(input: RdbInput, type: number): number {
  if (type === RDB_TYPE.hashTimed || type === RDB_TYPE.hashTimedCandidate) input.integer64();
  const length = input.skipString();
  switch (type) {
    case RDB_TYPE.hash:
    case RDB_TYPE.hashTimed:
    case RDB_TYPE.hashTimedCandidate:
      return Math.max(length, input.skipString());
    case RDB_TYPE.hashValkey: {
      const longest = Math.max(length, input.skipString());
      input.skip(8);
      return longest;
    }
    case RDB_TYPE.zset: {
      const score = input.uint8();
      if (score <= LONGEST_SCORE) input.skip(score);
      return length;
    }
    case RDB_TYPE.zset2:
      input.skip(8);
      return length;
    default:
      return length;
  }
}
