/** Identifies an encryption key without revealing it. */
import { createHmac } from 'node:crypto';
import { readKeyLines } from '#base/key-file.ts';

/** Returns `<id>:<16 hexadecimal digits>`. Two keys with the same ID have different fingerprints. */
export function keyFingerprint(id: string, key: Uint8Array): string {
  const digest = createHmac('sha256', key).update('holdfast key fingerprint').digest('hex');
  return `${id}:${digest.slice(0, 16)}`;
}

/** Returns the fingerprints of the keys in the content of a key file, in order; none if it is invalid. */
export function fingerprintsIn(content: string): readonly string[] {
  const lines = readKeyLines(content);
  if (typeof lines === 'string') return [];
  return lines.map(({ id, digits }) => keyFingerprint(id, Buffer.from(digits, 'hex')));
}
