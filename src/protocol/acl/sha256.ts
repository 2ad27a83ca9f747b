/** Hashes and compares passwords. It does not use `node:crypto`, because this module is pure. */
import { sha256 as digestOf } from '@noble/hashes/sha2.js';
import { hex } from '#base/bytes.ts';

/** Returns the digest as 64 lower-case hexadecimal digits. */
export function sha256(bytes: Uint8Array): string {
  return hex(digestOf(bytes));
}

/** Compares two digests in constant time. */
export function equalDigests(a: string, b: string): boolean {
  if (a.length !== b.length) return false;
  let difference = 0;
  for (let i = 0; i < a.length; i++) difference |= a.charCodeAt(i) ^ b.charCodeAt(i);
  return difference === 0;
}
