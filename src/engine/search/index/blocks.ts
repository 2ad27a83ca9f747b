/** Reads and writes the 32-bit words of arena blocks. */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import type { Arena } from '#storage/data/arena.ts';

export const WORD_BYTES = 4;

export function wordAt(arena: Arena, block: number, index: number): number {
  return arena.words[block >>> CHUNK_SHIFT][((block & UNIT_MASK) << WORD_SHIFT) + index];
}

export function setWordAt(arena: Arena, block: number, index: number, value: number): void {
  arena.words[block >>> CHUNK_SHIFT][((block & UNIT_MASK) << WORD_SHIFT) + index] = value;
}

/** Returns a view of the words from `start` up to but excluding `end`. */
export function wordsAt(arena: Arena, block: number, start: number, end: number): Int32Array {
  const base = (block & UNIT_MASK) << WORD_SHIFT;
  return arena.words[block >>> CHUNK_SHIFT].subarray(base + start, base + end);
}
