/**
 * Uploads large objects to an S3 bucket as multipart uploads, which become visible only when complete. An upload that a
 * killed backup job left behind is invisible but costs money, so a later job aborts it.
 */
import { Readable } from 'node:stream';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  type CompletedPart,
  CreateMultipartUploadCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { isBackupObjectName } from '#protocol/backup/names.ts';
import { pieceBytesFor, type Upload } from '#backup/store/bucket.ts';
import { sendInPieces } from '#backup/store/chunks.ts';
import type { S3Connection } from './connection.ts';
import { checksumOf, Crc32, isRefusal, type WriteMode } from './features.ts';

const BUFFERS = 4;
const SLICE_BYTES = 256 * 1024;
/** S3's limit on the number of parts of one object. */
const MAX_PARTS = 10_000;
const OLD_MS = 24 * 3600_000;
/** An invalid object name, so listings omit it. */
const PROBE = '.multipart-checksum';
const FULL_OBJECT = { ChecksumType: 'FULL_OBJECT' } as const;
const FULL_CRC32 = { ...FULL_OBJECT, ChecksumAlgorithm: 'CRC32' } as const;

/** Creates the object unless the name exists. A failed upload is aborted. */
export async function uploadInPieces(
  s3: S3Connection,
  { name, size, content, writer }: Upload,
  { isConditional, checksum }: WriteMode,
): Promise<void> {
  const what = `write ${name}`;
  const { UploadId } = await s3.requests.run(what, async () => {
    const created = { ...s3.newObject(name, writer), ...(checksum === 'crc32' ? FULL_CRC32 : {}) };
    return await s3.client.send(new CreateMultipartUploadCommand(created));
  });
  const upload = { ...s3.object(name), UploadId };
  try {
    const parts: CompletedPart[] = [];
    const sum = new Crc32();
    await sendInPieces(content, {
      size,
      pieceBytes: pieceBytesFor(size, MAX_PARTS),
      buffers: BUFFERS,
      send: async (Body, number, signal) => {
        if (checksum === 'crc32') sum.update(Body);
        const PartNumber = number + 1;
        const ofPart = checksumOf(checksum, Body);
        const send = async () => {
          const command = new UploadPartCommand({ ...upload, ...ofPart, PartNumber, Body });
          writeInSlices(command, Body);
          return await s3.client.send(command, { abortSignal: signal });
        };
        const { ETag } = await s3.requests.run(what, send, signal);
        parts[number] = { PartNumber, ETag, ...(checksum === 'crc32' ? ofPart : {}) };
      },
    });
    // Some stores honor `If-None-Match` only for single-request writes, and ignore or refuse it here.
    await s3.requireAbsent(name);
    const ofObject = checksum === 'crc32' ? { ...FULL_OBJECT, ChecksumCRC32: sum.digest() } : {};
    const complete = async (condition: { readonly IfNoneMatch?: '*' }): Promise<void> => {
      const input = { ...upload, ...ofObject, ...condition, MultipartUpload: { Parts: parts } };
      await s3.longTimeoutClient.send(new CompleteMultipartUploadCommand(input));
    };
    await s3.requests.run(what, async () => {
      try {
        await complete(isConditional ? { IfNoneMatch: '*' } : {});
      } catch (error) {
        if (!isConditional || !isRefusal(error)) throw error;
        await complete({});
      }
    });
  } catch (error) {
    await abort(s3, upload);
    throw error;
  }
}

/**
 * TLS copies all bytes of one write, which would double the memory of a part. The body becomes a stream only in the
 * last step of each attempt, because the SDK neither signs nor retries a stream.
 */
function writeInSlices(command: UploadPartCommand, part: Buffer): void {
  function* slices(): Generator<Buffer> {
    for (let at = 0; at < part.length; at += SLICE_BYTES) yield part.subarray(at, at + SLICE_BYTES);
  }
  command.middlewareStack.add(
    (next) => (args) =>
      next({ ...args, request: { ...(args.request as object), body: Readable.from(slices()) } }),
    { step: 'deserialize', priority: 'low' },
  );
}

/**
 * Returns whether the store accepts and keeps a CRC32 of the whole object in multipart uploads. A store may refuse it
 * only in the last request, and the content of a real upload cannot be read again. So this uploads one byte.
 */
export async function supportsFullCrc32(s3: S3Connection): Promise<boolean> {
  const { client } = s3;
  const Body = Buffer.alloc(1);
  const sum = { ChecksumCRC32: new Crc32().update(Body).digest() };
  const object = s3.object(PROBE);
  let UploadId: string | undefined;
  try {
    const created = { ...s3.newObject(PROBE, ''), ...FULL_CRC32 };
    ({ UploadId } = await client.send(new CreateMultipartUploadCommand(created)));
    const upload = { ...object, UploadId, ...sum };
    const { ETag } = await client.send(new UploadPartCommand({ ...upload, PartNumber: 1, Body }));
    const MultipartUpload = { Parts: [{ PartNumber: 1, ETag, ...sum }] };
    await client.send(
      new CompleteMultipartUploadCommand({ ...upload, ...FULL_OBJECT, MultipartUpload }),
    );
    const stored = await client.send(new HeadObjectCommand({ ...object, ChecksumMode: 'ENABLED' }));
    return stored.ChecksumCRC32 === sum.ChecksumCRC32;
  } catch {
    // MD5 works with every store. If the error has another cause, the real upload reports it.
    if (UploadId !== undefined) await abort(s3, { ...object, UploadId });
    return false;
  }
}

/** If the abort fails, a later cleanup removes the upload. */
async function abort(
  { client }: S3Connection,
  upload: { readonly Bucket: string; readonly Key: string; readonly UploadId: string | undefined },
): Promise<void> {
  await client.send(new AbortMultipartUploadCommand(upload)).catch(() => undefined);
}

/** Aborts the uploads of backup objects below `folder` that began a day ago or earlier. */
export async function sweepUploads(s3: S3Connection, folder: string): Promise<void> {
  const { client, prefix } = s3;
  const { Bucket, Key: Prefix } = s3.object(folder);
  const { Uploads = [] } = await client.send(new ListMultipartUploadsCommand({ Bucket, Prefix }));
  for (const { Key = '', UploadId, Initiated } of Uploads) {
    if (!isBackupObjectName(prefix.nameOf(Key))) continue;
    if (Initiated === undefined || Initiated.getTime() > Date.now() - OLD_MS) continue;
    await client.send(new AbortMultipartUploadCommand({ Bucket, Key, UploadId }));
  }
}
