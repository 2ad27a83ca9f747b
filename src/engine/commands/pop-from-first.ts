/** Parses the key count and the COUNT option of LMPOP, ZMPOP, BLMPOP and BZMPOP. */
import { ERRORS } from '#protocol/resp/errors.ts';
import type { CommandContext } from './spec.ts';

/**
 * Returns the argument index after the keys, which follow their count at `countAt`. Writes an error and returns
 * undefined if the count is invalid.
 */
export function readKeysEnd({ args, reply }: CommandContext, countAt: number): number | undefined {
  const keyCount = args.clampedInteger(countAt);
  if (keyCount !== undefined && keyCount >= 1) return countAt + 1 + keyCount;
  reply.error(ERRORS.numKeysNotPositive);
  return undefined;
}

/**
 * Parses the optional COUNT, which must be all that remains from argument `from`. Returns 1 if it is absent, or
 * undefined after writing an error.
 */
export function readPopCount({ args, reply }: CommandContext, from: number): number | undefined {
  if (args.count === from) return 1;
  const isCount = args.count > from + 1 && args.equalsIgnoreCase(from, 'COUNT');
  const count = isCount ? args.clampedInteger(from + 1) : 1;
  if (count === undefined || count < 1) {
    reply.error(ERRORS.countNotPositive);
    return undefined;
  }
  if (isCount && args.count === from + 2) return count;
  reply.error(ERRORS.syntax);
  return undefined;
}
