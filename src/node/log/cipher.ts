/**
 * Implements encryption at rest for log segments and snapshots: AES-256-GCM with a separate key for each file
 * (./FORMAT.md §10).
 *
 * A file's key is derived with HKDF-SHA-256 from a key in the member's key file (`key-file.ts`) and a 32-byte random
 * salt in the file's header. The nonce is the file offset at which the bytes are written. No offset is written twice
 * under one salt: after a crash the log continues in a new file, and a recycled segment file first gets a new salt. A
 * nonce is therefore never reused with the same key, even if data is lost or restored.
 */
import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { text, utf8 } from '#base/bytes.ts';
import { KeyMissingError, KeyWrongError } from './errors.ts';

const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
export const KEY_SALT_BYTES = 32;
export const TAG_BYTES = 16;
const NONCE_BYTES = 12;
const INFO = 'holdfast file';

/** Offsets of the encryption fields in a file header, the same for segments and snapshots. */
const CIPHER_AT = 64;
const ID_LENGTH_AT = 65;
const KEY_SALT_AT = 80;
const ID_AT = KEY_SALT_AT + KEY_SALT_BYTES;
const HEADER_BYTES = 4096;
const HEADER_TAG_AT = HEADER_BYTES - TAG_BYTES;
/** The header's tag starts at the same offset as its checksum coverage. */
const HEADER_CHECKED_AT = 16;
const AES_256_GCM = 1;
const NOTHING = new Uint8Array(0);

/** One line of the key file. */
export interface Key {
  readonly id: string;
  readonly secret: KeyObject;
  readonly fingerprint: string;
}

/** The files of a log or of a snapshot directory. */
export interface EncryptedFiles {
  /** The fingerprints of the keys that opening them could need after a crash. It may contain duplicates. */
  readonly neededKeys: readonly string[];
  /**
   * Replaces one file that is plaintext or whose key has left the key file. Resolves to false if no such file can be replaced now. After
   * a rejection, the files are intact and the call can be repeated. Calls must not overlap.
   */
  reencryptNext(): Promise<boolean>;
}

/** Returns the fingerprints of the keys of the files with these headers. */
export function fingerprintsOf(
  headers: readonly { readonly cipher: FileCipher | null }[],
): string[] {
  return headers.flatMap(({ cipher }) => cipher?.fingerprint ?? []);
}

/** The encryption keys of a member. The first key encrypts new files; all keys can decrypt. */
export class KeyRing {
  /** The fingerprints of the keys in the key file, in order. */
  listed: readonly string[] = [];
  #keys: readonly Key[] = [];

  /** @param keys if empty, files are written in plaintext */
  constructor(keys: readonly Key[]) {
    this.rotate(keys);
  }

  /** The fingerprints of all keys that the key file has had since the start. */
  get loaded(): readonly string[] {
    return this.#keys.map(({ fingerprint }) => fingerprint);
  }

  /** True if the key file lacks one of the keys with these fingerprints. */
  lacksAny(fingerprints: readonly string[]): boolean {
    return fingerprints.some((one) => !this.listed.includes(one));
  }

  /** True if a file with these keys must be replaced: one of them has left the key file, or the file is plaintext. */
  isOutdated(fingerprints: readonly string[]): boolean {
    return fingerprints.length === 0 ? this.encrypts : this.lacksAny(fingerprints);
  }

  get encrypts(): boolean {
    return this.#keys.length > 0;
  }

  /** The id of the key for new files; '' when they are plaintext. */
  get currentId(): string {
    return this.#keys[0]?.id ?? '';
  }

  /**
   * Makes the first of `keys` the key for new files. Previous keys that are not in `keys` are kept for decryption,
   * because existing files may use them.
   */
  rotate(keys: readonly Key[]): void {
    this.listed = keys.map(({ fingerprint }) => fingerprint);
    const kept = this.#keys.filter(({ fingerprint }) => this.lacksAny([fingerprint]));
    this.#keys = [...keys, ...kept];
  }

  /** Returns the cipher for a new file, or null if encryption is off. */
  newCipher(): FileCipher | null {
    return this.encrypts ? new FileCipher(this.#keys[0], randomBytes(KEY_SALT_BYTES)) : null;
  }

  /**
   * Returns the cipher for the file with this header, or null if the file is plaintext. The header's checksum must
   * already be verified. Throws {@link KeyMissingError}, or {@link KeyWrongError} if the key with that id is not the
   * one that encrypted the file.
   */
  cipherOf(header: Uint8Array, file: string): FileCipher | null {
    if (header[CIPHER_AT] !== AES_256_GCM) return null;
    const id = text(header, ID_AT, ID_AT + header[ID_LENGTH_AT]);
    const salt = header.slice(KEY_SALT_AT, KEY_SALT_AT + KEY_SALT_BYTES);
    const tag = header.subarray(HEADER_TAG_AT);
    const known = header.subarray(HEADER_CHECKED_AT, HEADER_TAG_AT);
    const named = this.#keys.filter((key) => key.id === id);
    // Files can need two keys with the same id, and a key file can list both only under different ids.
    for (const key of new Set([...named, ...this.#keys])) {
      const cipher = new FileCipher(key, salt);
      if (cipher.open(0, known, NOTHING, tag) !== null) return cipher;
    }
    throw named.length === 0 ? new KeyMissingError(file, id) : new KeyWrongError(file, id);
  }
}

export const NO_KEYS = new KeyRing([]);

/** Returns whether a file header marks the file as encrypted. */
export function isEncryptedHeader(header: Uint8Array): boolean {
  return header[CIPHER_AT] === AES_256_GCM;
}

/** Encrypts and decrypts the parts of one file. */
export class FileCipher {
  /** Identifies the key from which the file's key is derived. */
  readonly fingerprint: string;
  readonly #keyId: string;
  readonly #keySalt: Uint8Array;
  readonly #secret: KeyObject;
  readonly #nonce = new Uint8Array(NONCE_BYTES);

  constructor(key: Key, keySalt: Uint8Array) {
    this.fingerprint = key.fingerprint;
    this.#keyId = key.id;
    this.#keySalt = keySalt;
    const derived = hkdfSync('sha256', key.secret, keySalt, INFO, KEY_BYTES);
    this.#secret = createSecretKey(new Uint8Array(derived));
  }

  /** Writes the key id, salt and tag into the file header. All other fields except the checksum must be set. */
  describe(header: Uint8Array): void {
    const id = utf8(this.#keyId);
    header[CIPHER_AT] = AES_256_GCM;
    header[ID_LENGTH_AT] = id.length;
    header.set(this.#keySalt, KEY_SALT_AT);
    header.set(id, ID_AT);
    const known = header.subarray(HEADER_CHECKED_AT, HEADER_TAG_AT);
    this.seal(0, known, NOTHING, NOTHING, header.subarray(HEADER_TAG_AT));
  }

  /**
   * Encrypts `plain` into `sealed`, which has the same length and may be the same array. `tag` receives the
   * authentication tag, which also covers the unencrypted associated data `known`. `offset` is the position in the file
   * and serves as the nonce, so each value may be used only once.
   */
  seal(
    offset: number,
    known: Uint8Array,
    plain: Uint8Array,
    sealed: Uint8Array,
    tag: Uint8Array,
  ): void {
    const cipher = createCipheriv(CIPHER, this.#secret, this.#nonceOf(offset));
    cipher.setAAD(known);
    sealed.set(cipher.update(plain));
    cipher.final();
    tag.set(cipher.getAuthTag());
  }

  /** Decrypts bytes that {@link seal} encrypted at `offset`. Returns null if authentication fails. */
  open(offset: number, known: Uint8Array, sealed: Uint8Array, tag: Uint8Array): Uint8Array | null {
    const options = { authTagLength: TAG_BYTES };
    const cipher = createDecipheriv(CIPHER, this.#secret, this.#nonceOf(offset), options);
    cipher.setAAD(known);
    cipher.setAuthTag(tag);
    const plain = cipher.update(sealed);
    try {
      cipher.final();
    } catch {
      return null;
    }
    return plain;
  }

  #nonceOf(offset: number): Uint8Array {
    const view = new DataView(this.#nonce.buffer);
    view.setUint32(0, offset % 0x1_0000_0000, true);
    view.setUint32(4, Math.floor(offset / 0x1_0000_0000), true);
    return this.#nonce;
  }
}
