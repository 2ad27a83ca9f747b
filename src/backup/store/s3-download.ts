/**
 * Downloads an object from a bucket in chunks, a few at a time, so that one slow connection does not stall the
 * transfer.
 */
import { GetObjectCommand } from '@aws-sdk/client-s3';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { crc32 } from 'node:zlib';
import type { Bucket } from './s3-bucket.ts';
import { StoreError } from './store.ts';

const PIECE_BYTES = 8 << 20;
const AHEAD = 3;

interface Piece {
  readonly bytes: Buffer;
  /** Size of the whole object. */
  readonly sizeBytes: number;
  /** Distinguishes this object from a replacement with the same name. */
  readonly etag: string;
}

/** Reads the object from byte `from`. A read from the start is also verified against the store's checksum. */
export async function* download(
  bucket: Bucket,
  name: string,
  from: number,
): AsyncIterable<Uint8Array> {
  const aborting = new AbortController();
  const { signal } = aborting;
  const ahead: Promise<Piece>[] = [];
  const spare: Buffer[] = [];
  try {
    const first = await readPiece(bucket, { name, from, etag: '', signal, spare });
    const { sizeBytes, etag } = first;
    let next = from + first.bytes.length;
    let sum = 0;
    for (let piece: Piece | undefined = first; piece !== undefined; piece = await ahead.shift()) {
      for (; ahead.length < AHEAD && next < sizeBytes; next += PIECE_BYTES) {
        const wanted = readPiece(bucket, { name, from: next, etag, signal, spare });
        // The promise is awaited later. Prevent an unhandled rejection until then.
        wanted.catch(() => undefined);
        ahead.push(wanted);
      }
      sum = crc32(piece.bytes, sum);
      if (piece.bytes.length > 0) yield piece.bytes;
      spare.push(piece.bytes);
    }
    if (from === 0) await compare(bucket, name, etag, sum);
  } finally {
    aborting.abort();
  }
}

interface Wanted {
  readonly name: string;
  readonly from: number;
  /** The required ETag; '' accepts any. */
  readonly etag: string;
  readonly signal: AbortSignal;
  /** Buffers that can be reused. */
  readonly spare: Buffer[];
}

/** Reads at most {@link PIECE_BYTES}. After a broken connection, it resumes where it stopped. */
async function readPiece(bucket: Bucket, wanted: Wanted): Promise<Piece> {
  const { name, from, signal } = wanted;
  const spare = wanted.spare.pop();
  let { etag } = wanted;
  let bytes: Buffer = Buffer.alloc(0);
  let sizeBytes = 0;
  let filled = 0;
  const ask = async (): Promise<void> => {
    const command = new GetObjectCommand({
      Bucket: bucket.name,
      Key: bucket.keyOf(name),
      Range: `bytes=${from + filled}-${from + PIECE_BYTES - 1}`,
      ...(etag === '' ? {} : { IfMatch: etag }),
    });
    const { Body, ContentRange, ETag } = await bucket.client.send(command, { abortSignal: signal });
    const range = /^bytes (\d+)-(\d+)\/(\d+)$/.exec(ContentRange ?? '');
    if (range === null || Number(range[1]) !== from + filled) {
      throw new StoreError('Failed', `${bucket.location} did not return the requested byte range`);
    }
    if (filled === 0) {
      const pieceBytes = Number(range[2]) + 1 - from;
      bytes = spare?.subarray(0, pieceBytes) ?? Buffer.allocUnsafeSlow(pieceBytes);
    }
    sizeBytes = Number(range[3]);
    etag = ETag ?? '';
    await take(Body as Readable, (chunk) => {
      filled += chunk.copy(bytes, filled);
    });
    if (filled < bytes.length) throw new StoreError('Unreachable', `${name} ended early`);
  };
  try {
    await bucket.request(`read ${name}`, ask, signal);
  } catch (error) {
    const { code, cause } = error as StoreError;
    if ((cause as Error | undefined)?.name === 'InvalidRange') return { bytes, sizeBytes, etag };
    if (code !== 'Exists') throw error;
    const text = `${name} in ${bucket.location} was replaced while it was being read`;
    throw new StoreError('Missing', text, { cause: error });
  }
  return { bytes, sizeBytes, etag };
}

/** Passes every chunk of the body to `each`. The chunks are small, and async iteration would take twice as long. */
async function take(body: Readable, each: (chunk: Buffer) => void): Promise<void> {
  body.on('data', each);
  await finished(body);
}

async function compare(bucket: Bucket, name: string, etag: string, sum: number): Promise<void> {
  const metadata = await bucket.head(name);
  // A composite checksum of a multipart upload, which ends in `-N`, cannot be compared.
  if (metadata === null || metadata.ETag !== etag || !/^[^-]+$/.test(metadata.ChecksumCRC32 ?? ''))
    return;
  const stored = Buffer.from(metadata.ChecksumCRC32 ?? '', 'base64').readUInt32BE();
  if (stored !== sum) {
    const text = `${name} in ${bucket.location} was read with checksum ${sum}, but stored with ${stored}`;
    throw new StoreError('Damaged', text);
  }
}
