/**
 * The checksum of log segments and the hard state: CRC-32 as in zlib (polynomial 0x04C11DB7, reflected). It is used
 * instead of CRC-32C because Node implements it natively, several times as fast as JavaScript tables, and every member
 * checksums every byte of the log.
 */
import { crc32 } from 'node:zlib';

type Crc32 = (bytes: Uint8Array, start: number, end: number, seed: number) => number;

let compute: Crc32 = (bytes, start, end, seed) => crc32(bytes.subarray(start, end), seed);

/** Replaces Node's implementation for this thread. `faster` only receives ranges inside the array. */
export function useCrc32(faster: Crc32): void {
  compute = faster;
}

/** Returns the CRC-32 of bytes[start, end). `seed` is the CRC of the preceding bytes, or 0 at the start. */
export function checksum(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  const last = Math.min(end, bytes.length);
  return start < last ? compute(bytes, start, last, seed) : seed;
}
