/** Refuses hash values that a search index would read as malformed vectors. */
import type { CommandContext } from '#engine/commands/spec.ts';
import { refusesUnusableVectors } from '#engine/commands/search/vector-checks.ts';

const FLOAT_BYTES = 4;

/** Returns the number of little-endian FLOAT32 values, or NaN if one of them is not finite. */
function countElements(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start + FLOAT_BYTES - 1; at < end; at += FLOAT_BYTES) {
    // NaN and infinity have all eight exponent bits set.
    if ((bytes[at] & 0x7f) === 0x7f && bytes[at - 1] >= 0x80) return Number.NaN;
  }
  return (end - start) / FLOAT_BYTES;
}

function refusalOf({ given, node }: CommandContext, first: number): string | null {
  const rules = node.search.catalog.hashVectors;
  const { bytes } = given;
  for (let r = 0; r < rules.length; r++) {
    // If a field is repeated, its last value is stored.
    let i = given.count - 2;
    while (i >= first && !rules[r].isNamed(bytes, given.start(i), given.end(i))) i -= 2;
    if (i < first) continue;
    const elements = countElements(bytes, given.start(i + 1), given.end(i + 1));
    const refusal = rules[r].refusal(bytes, given.start(1), given.end(1), elements);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** Checks the field-value pairs from argument `first` on. Returns false after writing an error. */
export function hasValidVectors(context: CommandContext, first: number): boolean {
  if (!refusesUnusableVectors(context)) return true;
  const refusal = refusalOf(context, first);
  if (refusal !== null) context.reply.error(refusal);
  return refusal === null;
}
