/**
 * Uploads large objects to a bucket as multipart uploads, which become visible only when complete. An upload that a
 * killed backup job left behind is invisible but costs money, so a later job aborts it.
 */
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  type CompletedPart,
  CreateMultipartUploadCommand,
  ListMultipartUploadsCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { crc32 } from 'node:zlib';
import { isBackupObjectName } from '#backup/catalog/names.ts';
import { sendInPieces } from './chunks.ts';
import type { Bucket } from './s3-bucket.ts';
import { StoreError } from './store.ts';

/**
 * Also the limit for a single-request write. With the connection buffers, a backup job uses about eight times this
 * size.
 */
export const PIECE_BYTES = 8 << 20;
const BUFFERS = 4;
/** S3's limit on the number of parts of one object. */
const MAX_PARTS = 10_000;
const OLD_MS = 24 * 3600_000;

export interface Upload {
  readonly name: string;
  readonly sizeBytes: number;
  readonly content: AsyncIterable<Uint8Array>;
  readonly metadata: Record<string, string>;
}

/** Creates the object unless the name exists. A failed upload is aborted. */
export async function uploadInPieces(
  bucket: Bucket,
  { name, sizeBytes, content, metadata }: Upload,
): Promise<void> {
  const what = `write ${name}`;
  const key = { Bucket: bucket.name, Key: bucket.keyOf(name) };
  const sums = (await bucket.client.config.requestChecksumCalculation()) === 'WHEN_SUPPORTED';
  const kind = sums ? ({ ChecksumAlgorithm: 'CRC32', ChecksumType: 'FULL_OBJECT' } as const) : {};
  const { UploadId } = await bucket.request(what, async () => {
    const made = { ...key, ...kind, ...bucket.encryption, Metadata: metadata };
    return await bucket.client.send(new CreateMultipartUploadCommand(made));
  });
  const upload = { ...key, UploadId };
  try {
    const parts: CompletedPart[] = [];
    let sum = 0;
    await sendInPieces(content, {
      sizeBytes,
      pieceBytes: pieceBytesFor(sizeBytes),
      buffers: BUFFERS,
      send: async (piece, number, signal) => {
        sum = crc32(piece, sum);
        const part = {
          PartNumber: number + 1,
          ...(sums ? { ChecksumCRC32: base64Of(crc32(piece)) } : {}),
        };
        const ask = async () => {
          const command = new UploadPartCommand({ ...upload, ...part, Body: piece });
          return await bucket.client.send(command, { abortSignal: signal });
        };
        const { ETag } = await bucket.request(what, ask, signal);
        parts[number] = { ...part, ETag };
      },
    });
    // Some stores honor `If-None-Match` only for single-request writes.
    if ((await bucket.head(name)) !== null) {
      throw new StoreError('Exists', `cannot ${what} in ${bucket.location}: it already exists`);
    }
    const whole = sums
      ? ({ ChecksumCRC32: base64Of(sum), ChecksumType: 'FULL_OBJECT' } as const)
      : {};
    const complete = { ...upload, ...whole, MultipartUpload: { Parts: parts }, IfNoneMatch: '*' };
    await bucket.request(what, async () => {
      await bucket.longTimeoutClient.send(new CompleteMultipartUploadCommand(complete));
    });
  } catch (error) {
    // If the abort fails, a later cleanup removes the upload.
    await bucket.client.send(new AbortMultipartUploadCommand(upload)).catch(() => undefined);
    throw error;
  }
}

function pieceBytesFor(sizeBytes: number): number {
  const megabytes = Math.ceil(sizeBytes / MAX_PARTS / (1 << 20));
  return Math.max(PIECE_BYTES, megabytes * (1 << 20));
}

function base64Of(sum: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(sum);
  return bytes.toString('base64');
}

/** Aborts the uploads of backup objects below `folder` that began a day ago or earlier. */
export async function sweepUploads(bucket: Bucket, folder: string): Promise<void> {
  const { client, name } = bucket;
  const below = { Bucket: name, Prefix: bucket.keyOf(folder) };
  const { Uploads = [] } = await client.send(new ListMultipartUploadsCommand(below));
  for (const { Key = '', UploadId, Initiated } of Uploads) {
    if (!isBackupObjectName(bucket.nameOf(Key))) continue;
    if (Initiated === undefined || Initiated.getTime() > Date.now() - OLD_MS) continue;
    await client.send(new AbortMultipartUploadCommand({ Bucket: name, Key, UploadId }));
  }
}
