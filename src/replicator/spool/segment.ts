/**
 * Defines the format of a spool segment: a salt and a key check, followed by frames. A frame has a length, a nonce,
 * AES-256-GCM ciphertext and a tag. Its offset is authenticated, so a frame is valid at only one position of one file.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';

const CIPHER = 'aes-256-gcm';
const SALT_BYTES = 16;
const CHECK_BYTES = 16;
const KEY_BYTES = 32;
const LENGTH_BYTES = 4;
const FRAME_HEAD_BYTES = LENGTH_BYTES + 12;
const TAG_BYTES = 16;

export const HEADER_BYTES = SALT_BYTES + CHECK_BYTES;
export const FRAME_OVERHEAD_BYTES = FRAME_HEAD_BYTES + TAG_BYTES;
export const MAX_FRAME_CONTENT_BYTES = 64 * 1024;

/** Derives the key of a segment, and the header from which `findKey` recovers it. */
export function deriveKey(
  masterKey: Buffer,
  salt: Buffer = randomBytes(SALT_BYTES),
): { key: Buffer; header: Buffer } {
  const derived = Buffer.from(
    hkdfSync('sha256', masterKey, salt, 'holdfast spool', KEY_BYTES + CHECK_BYTES),
  );
  return {
    key: derived.subarray(0, KEY_BYTES),
    header: Buffer.concat([salt, derived.subarray(KEY_BYTES)]),
  };
}

export function findKey(masterKeys: readonly Buffer[], header: Buffer): Buffer | null {
  const candidates = masterKeys.map((key) => deriveKey(key, header.subarray(0, SALT_BYTES)));
  return candidates.find((candidate) => candidate.header.equals(header))?.key ?? null;
}

export function encryptFrame(key: Buffer, offset: number, content: Buffer): Buffer {
  const head = randomBytes(FRAME_HEAD_BYTES);
  head.writeUInt32LE(content.length);
  const cipher = createCipheriv(CIPHER, key, head.subarray(LENGTH_BYTES));
  cipher.setAAD(Buffer.from(String(offset)));
  return Buffer.concat([head, cipher.update(content), cipher.final(), cipher.getAuthTag()]);
}

/** Returns the content of the frame at the start of `bytes`, or null if the frame is incomplete or damaged. */
export function decryptFrame(key: Buffer, offset: number, bytes: Buffer): Buffer | null {
  if (bytes.length < FRAME_OVERHEAD_BYTES) return null;
  const end = FRAME_HEAD_BYTES + bytes.readUInt32LE();
  if (end + TAG_BYTES > bytes.length) return null;
  const decipher = createDecipheriv(CIPHER, key, bytes.subarray(LENGTH_BYTES, FRAME_HEAD_BYTES));
  decipher.setAAD(Buffer.from(String(offset))).setAuthTag(bytes.subarray(end, end + TAG_BYTES));
  const content = decipher.update(bytes.subarray(FRAME_HEAD_BYTES, end));
  try {
    decipher.final();
    return content;
  } catch {
    return null;
  }
}
