/** Joins fragments of compact text that were cut between tokens, and adds or drops commas at the joints. */
import { allocate, totalLength } from '#storage/json/buffers.ts';
import { COLON, COMMA, isClosing, isOpening } from './scan.ts';

export function joinFragments(fragments: readonly Uint8Array[]): Uint8Array {
  const out = allocate(totalLength(fragments) + fragments.length);
  let length = 0;
  for (const fragment of fragments) {
    const start = fragment[0] === COMMA ? 1 : 0;
    const end = fragment.length - (fragment.at(-1) === COMMA ? 1 : 0);
    if (start >= end) continue;
    const followsValue = length > 0 && out[length - 1] !== COLON && !isOpening(out[length - 1]);
    if (followsValue && !isClosing(fragment[start])) out[length++] = COMMA;
    out.set(fragment.subarray(start, end), length);
    length += end - start;
  }
  return out.subarray(0, length);
}
