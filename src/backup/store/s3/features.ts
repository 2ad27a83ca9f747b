/**
 * Detects which optional parts of the S3 API a store supports: conditional writes and CRC32 checksums. Stores refuse
 * them with different errors or ignore them, so the detection writes hidden objects and observes the outcome.
 */
import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { Checksum } from '#backup/store/bucket.ts';
import { statusOf } from './errors.ts';

/** The checksum that the store verifies for each uploaded body. All stores accept the Content-MD5 header. */
export type ChecksumKind = 'crc32' | 'md5';

export interface WriteMode {
  /** The store refuses a write with `If-None-Match: *` if the object exists. */
  readonly isConditional: boolean;
  readonly checksum: ChecksumKind;
}

export class Crc32 implements Checksum {
  #sum = 0;

  update(bytes: Uint8Array): this {
    this.#sum = crc32(bytes, this.#sum);
    return this;
  }

  digest(): string {
    const bytes = Buffer.alloc(4);
    bytes.writeUInt32BE(this.#sum);
    return bytes.toString('base64');
  }
}

/** Returns the request parameter with the checksum of `body`. */
export function checksumOf(
  kind: ChecksumKind,
  body: Uint8Array,
): { readonly ChecksumCRC32: string } | { readonly ContentMD5: string } {
  return kind === 'crc32'
    ? { ChecksumCRC32: new Crc32().update(body).digest() }
    : { ContentMD5: createHash('md5').update(body).digest('base64') };
}

/** Errors with status 400 that no header causes. */
const UNRELATED = /Token|Timeout|Incomplete|Authorization|Bucket|Quota|KMS/;

/**
 * True if the error may mean that the store does not support a header of the request. Google Cloud Storage reports an
 * unknown checksum header as a wrong signature.
 */
export function isRefusal(error: unknown): boolean {
  const { name } = error as Error;
  const status = statusOf(error);
  if (status === 400) return !UNRELATED.test(name);
  return status === 501 || name === 'SignatureDoesNotMatch';
}

/**
 * Returns the strongest mode in which `put` works. If none works, rejects with the error of the simplest request.
 * @param put writes the same hidden object each time. Rejects with the SDK's error.
 */
export async function detectWriteMode(
  put: (mode: WriteMode) => Promise<void>,
  checksums: readonly ChecksumKind[],
): Promise<WriteMode> {
  let refusal: unknown;
  for (const isConditional of [true, false]) {
    for (const checksum of checksums) {
      const mode = { isConditional, checksum };
      try {
        await put(mode);
        // A store that also accepts the second write ignores the condition.
        if (isConditional) await put(mode);
        return { isConditional: false, checksum };
      } catch (error) {
        if (statusOf(error) === 412) return mode;
        if (!isRefusal(error)) throw error;
        refusal = error;
      }
    }
  }
  throw refusal;
}
