/** Hashes a HyperLogLog element to a register index and a register value, with the same function and seed as Redis. */
import { murmurHash64 } from '#storage/data/murmur-hash.ts';

const SEED = 0xadc83b19 | 0;
const hash = new Int32Array(2);

/** The number of hash bits that select the register. */
const REGISTER_BITS = 14;

/** The result of the last hash. `run` is the 1-based position of the first 1 among the remaining bits. */
export const element = { register: 0, run: 0 };

/** Hashes the element bytes[start, end). */
export function hashElement(bytes: Uint8Array, start: number, end: number): void {
  hash[0] = SEED;
  hash[1] = 0;
  murmurHash64(bytes, start, end, hash);
  locate(hash[1], hash[0]);
}

function locate(high: number, low: number): void {
  const next = (low >>> REGISTER_BITS) | (high << (32 - REGISTER_BITS));
  // A sentinel bit above the hash limits the run length.
  const rest = (high >>> REGISTER_BITS) | (1 << (32 - REGISTER_BITS));
  element.register = low & ((1 << REGISTER_BITS) - 1);
  element.run = next === 0 ? 33 + trailingZeros(rest) : 1 + trailingZeros(next);
}

/** Counts the trailing zero bits. */
function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word);
}
