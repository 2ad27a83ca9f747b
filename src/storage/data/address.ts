/**
 * The layout of an arena address: a signed 32-bit integer that counts address units, where 0 is null.
 * Its high bits are the number of a 16 MiB chunk, and its low bits are the offset in that chunk:
 *
 *     arena.bytes[address >>> CHUNK_SHIFT][(address & UNIT_MASK) << BYTE_SHIFT]
 *
 * Addresses in the upper half are negative: decompose them with `>>>` and `&`, and compare them only with `===`.
 *
 * These values must stay top-level `const` bindings. V8 then compiles them into the member's code like literals.
 */
import { PROCESS_UNIT } from '#storage/process-unit.ts';

/** Every block starts at a multiple of this many bytes, and occupies a multiple of it. */
export const UNIT_BYTES: number = PROCESS_UNIT;

/** Shifting an offset left by these gives the index in a chunk's bytes, 32-bit words and 64-bit floats. */
export const BYTE_SHIFT = 31 - Math.clz32(UNIT_BYTES);
export const WORD_SHIFT = BYTE_SHIFT - 2;
export const FLOAT_SHIFT = BYTE_SHIFT - 3;

export const CHUNK_SHIFT = 24 - BYTE_SHIFT;
export const UNIT_MASK = (1 << CHUNK_SHIFT) - 1;
export const MAX_CHUNKS = 1 << (32 - CHUNK_SHIFT);
