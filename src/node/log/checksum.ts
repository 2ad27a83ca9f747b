/**
 * The checksum of segments and hard state: CRC-32 as in zlib (polynomial 0x04C11DB7, reflected). Not
 * CRC-32C: Node has this one in native code, several times as fast as tables in
 * JavaScript, and every byte of the log passes through it on every member.
 */
import { crc32 } from 'node:zlib';

/** The CRC-32 of bytes[start, end), continued from `seed` (the CRC of what came before, 0 at first). */
export function checksum(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  return crc32(bytes.subarray(start, end), seed);
}
