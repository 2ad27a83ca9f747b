/**
 * Implements the format of an encrypted backup object, which src/backup/store/FORMAT.md specifies: a header, then the
 * content in frames of up to 256 KiB, each encrypted with AES-256-GCM. A frame's nonce contains its position and
 * whether it is the last frame, so decryption fails if frames are reordered, dropped or appended.
 */
import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';

/** The first bytes of every encrypted object. */
export const MAGIC_TEXT = 'HOLDSEAL';
const MAGIC = Buffer.from(MAGIC_TEXT);
const VERSION = 1;
export const HEADER_BYTES = 128;
const VERSION_AT = 8;
const ID_LENGTH_AT = 9;
const SALT_AT = 16;
const SALT_BYTES = 32;
const ID_AT = 48;
const HEADER_TAG_AT = 112;

export const FRAME_BYTES = 256 << 10;
const TAG_BYTES = 16;
export const SEALED_FRAME_BYTES = FRAME_BYTES + TAG_BYTES;

const CIPHER = 'aes-256-gcm';
const TAG = { authTagLength: TAG_BYTES };
const INFO = 'holdfast sealed object';
/** Values of the ninth byte of a nonce. No two encryptions in one object share a nonce. */
const INNER = 0;
const LAST = 1;
const HEADER = 2;

/** Returns the number of frames for this content size, including the last one. An empty object has one frame. */
function framesOf(sizeBytes: number): number {
  return Math.max(1, Math.ceil(sizeBytes / FRAME_BYTES));
}

export function sealedSizeOf(sizeBytes: number): number {
  return HEADER_BYTES + sizeBytes + framesOf(sizeBytes) * TAG_BYTES;
}

/** The inverse of {@link sealedSizeOf}. */
export function plainSizeOf(sealedBytes: number): number {
  const frames = Math.ceil((sealedBytes - HEADER_BYTES) / SEALED_FRAME_BYTES);
  return Math.max(0, sealedBytes - HEADER_BYTES - frames * TAG_BYTES);
}

/**
 * Returns the frame at which to start reading for byte `from`. At a frame boundary this is the previous frame, because
 * the object may end there.
 */
export function frameAt(from: number): { readonly number: number; readonly firstByte: number } {
  const number = from === 0 ? 0 : Math.floor((from - 1) / FRAME_BYTES);
  return { number, firstByte: number * FRAME_BYTES };
}

/** Encrypts and decrypts the frames of one object. */
export class ObjectCipher {
  readonly header: Buffer;
  readonly #secret: KeyObject;

  private constructor(header: Buffer, key: KeyObject) {
    this.header = header;
    const salt = header.subarray(SALT_AT, SALT_AT + SALT_BYTES);
    this.#secret = createSecretKey(Buffer.from(hkdfSync('sha256', key, salt, INFO, 32)));
  }

  /** Creates the cipher and header for a new object. */
  static create(name: string, keyId: string, key: KeyObject): ObjectCipher {
    const header = Buffer.alloc(HEADER_BYTES);
    MAGIC.copy(header);
    header[VERSION_AT] = VERSION;
    header[ID_LENGTH_AT] = keyId.length;
    randomBytes(SALT_BYTES).copy(header, SALT_AT);
    header.write(keyId, ID_AT, 'latin1');
    const made = new ObjectCipher(header, key);
    const cipher = createCipheriv(CIPHER, made.#secret, nonceOf(0, HEADER));
    cipher.setAAD(associatedData(header, name)).final();
    cipher.getAuthTag().copy(header, HEADER_TAG_AT);
    return made;
  }

  /** Creates the cipher for an existing object. Returns null if the key, name or header fails authentication. */
  static of(name: string, header: Buffer, key: KeyObject): ObjectCipher | null {
    const made = new ObjectCipher(header, key);
    const tag = header.subarray(HEADER_TAG_AT);
    const decipher = createDecipheriv(CIPHER, made.#secret, nonceOf(0, HEADER), TAG);
    decipher.setAAD(associatedData(header, name)).setAuthTag(tag);
    return isAuthentic(decipher) ? made : null;
  }

  /** Encrypts a frame. Returns the ciphertext, which is valid until the next call, and its tag. */
  seal(plain: Uint8Array, number: number, isLast: boolean): readonly [Uint8Array, Uint8Array] {
    const cipher = createCipheriv(CIPHER, this.#secret, nonceOf(number, isLast ? LAST : INNER));
    const text = cipher.update(plain);
    cipher.final();
    return [text, cipher.getAuthTag()];
  }

  /** Decrypts a frame. Returns null if it fails authentication with this number and `isLast`. */
  open(frame: Uint8Array, number: number, isLast: boolean): Uint8Array | null {
    if (frame.length < TAG_BYTES) return null;
    const end = frame.length - TAG_BYTES;
    const nonce = nonceOf(number, isLast ? LAST : INNER);
    const decipher = createDecipheriv(CIPHER, this.#secret, nonce, TAG);
    decipher.setAuthTag(frame.subarray(end));
    const plain = decipher.update(frame.subarray(0, end));
    return isAuthentic(decipher) ? plain : null;
  }
}

/** Parses a header without authenticating it. Returns null if the bytes are not a header. */
export function readHeader(
  header: Buffer,
): { readonly version: number; readonly keyId: string } | null {
  if (header.length < HEADER_BYTES || !header.subarray(0, MAGIC.length).equals(MAGIC)) return null;
  const keyId = header.toString(
    'latin1',
    ID_AT,
    Math.min(ID_AT + header[ID_LENGTH_AT], HEADER_TAG_AT),
  );
  return { version: header[VERSION_AT], keyId };
}

export function isKnownVersion(version: number): boolean {
  return version === VERSION;
}

function associatedData(header: Buffer, name: string): Buffer {
  return Buffer.concat([header.subarray(0, HEADER_TAG_AT), Buffer.from(name, 'latin1')]);
}

function nonceOf(number: number, kind: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeBigUInt64LE(BigInt(number));
  nonce[8] = kind;
  return nonce;
}

function isAuthentic(decipher: ReturnType<typeof createDecipheriv>): boolean {
  try {
    decipher.final();
    return true;
  } catch {
    return false;
  }
}
