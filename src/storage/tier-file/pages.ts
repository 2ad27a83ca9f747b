/**
 * Protects the pages of the tier file. A page has 4 KiB, of which the last 16 bytes are its tag. The tag depends on the
 * segment's ID, the page's number and a secret of this process, so a page that is stale or misplaced fails like a
 * damaged one.
 */
import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  randomBytes,
  randomInt,
} from 'node:crypto';
import { crc32 } from 'node:zlib';

export const PAGE_BYTES = 4096;
const TAG_BYTES = 16;
export const PAYLOAD_BYTES = PAGE_BYTES - TAG_BYTES;

/** Both methods work in place on the page that starts at `at`. */
export interface PageSeal {
  seal(buffer: Buffer, at: number, segmentId: number, page: number): void;
  /** Returns false if the page is not the one that was sealed. */
  open(buffer: Buffer, at: number, segmentId: number, page: number): boolean;
}

export class PageChecksums implements PageSeal {
  readonly #seed = randomInt(2 ** 31);

  seal(buffer: Buffer, at: number, segmentId: number, page: number): void {
    const tagAt = at + PAYLOAD_BYTES;
    buffer.writeUInt32LE(crc32(buffer.subarray(at, tagAt)), tagAt);
    buffer.writeUInt32LE(segmentId, tagAt + 4);
    buffer.writeUInt32LE(page, tagAt + 8);
    buffer.writeUInt32LE(this.#seed, tagAt + 12);
  }

  open(buffer: Buffer, at: number, segmentId: number, page: number): boolean {
    const tagAt = at + PAYLOAD_BYTES;
    return (
      buffer.readUInt32LE(tagAt) === crc32(buffer.subarray(at, tagAt)) &&
      buffer.readUInt32LE(tagAt + 4) === segmentId &&
      buffer.readUInt32LE(tagAt + 8) === page &&
      buffer.readUInt32LE(tagAt + 12) === this.#seed
    );
  }
}

/**
 * AES-256-GCM with a random key that exists only in memory. The nonce is the segment's ID and the page's number. It
 * repeats only if a write is retried, and then with the same content.
 */
export class PageCipher implements PageSeal {
  readonly #key = createSecretKey(randomBytes(32));
  readonly #nonce = Buffer.alloc(12);

  seal(buffer: Buffer, at: number, segmentId: number, page: number): void {
    const cipher = createCipheriv('aes-256-gcm', this.#key, this.#nonceOf(segmentId, page));
    buffer.set(cipher.update(buffer.subarray(at, at + PAYLOAD_BYTES)), at);
    cipher.final();
    buffer.set(cipher.getAuthTag(), at + PAYLOAD_BYTES);
  }

  open(buffer: Buffer, at: number, segmentId: number, page: number): boolean {
    const decipher = createDecipheriv('aes-256-gcm', this.#key, this.#nonceOf(segmentId, page));
    decipher.setAuthTag(buffer.subarray(at + PAYLOAD_BYTES, at + PAGE_BYTES));
    buffer.set(decipher.update(buffer.subarray(at, at + PAYLOAD_BYTES)), at);
    try {
      decipher.final();
      return true;
    } catch (error) {
      // A script may overflow the stack here, which says nothing about the page.
      if (error instanceof RangeError) throw error;
      return false;
    }
  }

  #nonceOf(segmentId: number, page: number): Buffer {
    this.#nonce.writeUInt32LE(segmentId, 0);
    this.#nonce.writeUInt32LE(page, 4);
    return this.#nonce;
  }
}
