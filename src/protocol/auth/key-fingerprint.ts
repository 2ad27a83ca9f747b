/** Identifies an encryption key without revealing it. */
import { createHmac } from 'node:crypto';

/** Returns `<id>:<16 hexadecimal digits>`. Two keys with the same ID have different fingerprints. */
export function keyFingerprint(id: string, key: Uint8Array): string {
  const digest = createHmac('sha256', key).update('holdfast key fingerprint').digest('hex');
  return `${id}:${digest.slice(0, 16)}`;
}
