/** Stores backups in a bucket of S3 or an S3-compatible service. */
import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import type { Readable } from 'node:stream';
import { BucketStore } from '#backup/store/bucket-store.ts';
import {
  type Bucket,
  type Checksum,
  type Page,
  isOnePiece,
  type ReceivedRange,
  type Upload,
  type WantedRange,
} from '#backup/store/bucket.ts';
import { gather } from '#backup/store/chunks.ts';
import type { Requests } from '#backup/store/requests.ts';
import { S3Connection, type S3Location } from './connection.ts';
import { statusOf } from './errors.ts';
import { checksumOf, Crc32, detectWriteMode, isRefusal, type WriteMode } from './features.ts';
import { supportsFullCrc32, sweepUploads, uploadInPieces } from './upload.ts';
import { ifMissing } from '#backup/store/store.ts';

/** An invalid object name that is written twice, to check that the store rejects the second write. */
const PROBE = '.create-only';

export class S3Store extends BucketStore {
  /** @param warn receives a message if the store lacks conditional writes. */
  constructor(location: S3Location, warn: (message: string) => void = () => undefined) {
    super(new S3Bucket(location, warn));
  }
}

class S3Bucket implements Bucket {
  readonly location: string;
  readonly requests: Requests;
  readonly #s3: S3Connection;
  readonly #warn: (message: string) => void;
  readonly #isAws: boolean;
  readonly #swept = new Set<string>();
  #mode: Promise<WriteMode> | null = null;
  #hasFullCrc32: Promise<boolean> | null = null;

  constructor(location: S3Location, warn: (message: string) => void) {
    this.#s3 = new S3Connection(location);
    this.#warn = warn;
    const { AWS_ENDPOINT_URL = '', AWS_ENDPOINT_URL_S3 = '' } = process.env;
    this.#isAws = location.endpoint + AWS_ENDPOINT_URL + AWS_ENDPOINT_URL_S3 === '';
    this.location = this.#s3.location;
    this.requests = this.#s3.requests;
  }

  async write(upload: Upload): Promise<void> {
    const { name, size, content, writer } = upload;
    const what = `write ${name}`;
    const mode = await (this.#mode ??= this.#detect(what));
    if (!isOnePiece(size)) {
      await this.#sweep(name);
      await uploadInPieces(this.#s3, upload, await this.#multipartMode(mode));
      return;
    }
    const body = await gather(content, size);
    await this.requests.run(what, async () => {
      // Checked before each attempt, so that a late retry does not replace another writer's object.
      if (!mode.isConditional) await this.#s3.requireAbsent(name);
      try {
        await this.#put(name, body, writer, mode);
      } catch (error) {
        // A store may have refused the probe as a duplicate without checking its checksum header.
        if (mode.checksum === 'md5' || !isRefusal(error)) throw error;
        await this.#put(name, body, writer, { ...mode, checksum: 'md5' });
      }
    });
  }

  writerOf(name: string): Promise<string> {
    return this.#s3.writerOf(name);
  }

  newChecksum(): Checksum {
    return new Crc32();
  }

  async storedChecksum(name: string, version: string): Promise<string> {
    const input = { ...this.#s3.object(name), ChecksumMode: 'ENABLED' } as const;
    const head = async () => {
      try {
        return await this.#s3.client.send(new HeadObjectCommand(input));
      } catch (error) {
        // The object was just read, so a 403 also refers to the checksum header. A HEAD response has no error name.
        if (isRefusal(error) || statusOf(error) === 403) return null;
        throw error;
      }
    };
    const stored = await this.requests
      .run(`read the metadata of ${name}`, head)
      .catch(ifMissing(null));
    const { ETag, ChecksumCRC32 = '', ChecksumType } = stored ?? {};
    // The composite checksum of a multipart upload, which usually ends in `-N`, cannot be compared.
    const isComposite = ChecksumType === 'COMPOSITE' || ChecksumCRC32.includes('-');
    return ETag !== version || isComposite ? '' : ChecksumCRC32;
  }

  async getRange({ name, first, last, version, signal }: WantedRange): Promise<ReceivedRange> {
    const command = new GetObjectCommand({
      ...this.#s3.object(name),
      Range: `bytes=${first}-${last}`,
      ...(version === '' ? {} : { IfMatch: version }),
    });
    const response = await this.#s3.client.send(command, { abortSignal: signal });
    const { Body, ContentRange = '', ETag = '' } = response;
    return { body: Body as Readable, contentRange: ContentRange, version: ETag };
  }

  async getPage(prefix: string, token: string): Promise<Page> {
    const { Bucket, Key: Prefix } = this.#s3.object(prefix);
    const from = token === '' ? {} : { ContinuationToken: token };
    const page = await this.#s3.client.send(new ListObjectsV2Command({ Bucket, Prefix, ...from }));
    const { Contents = [], NextContinuationToken: next = '', IsTruncated = next !== '' } = page;
    const objects = Contents.map(({ Key = '', Size = 0, LastModified }) => ({
      name: this.#s3.prefix.nameOf(Key),
      sizeBytes: Size,
      modifiedMs: LastModified?.getTime() ?? 0,
    }));
    return { objects, token: IsTruncated ? next : null };
  }

  async delete(name: string): Promise<void> {
    await this.#s3.client.send(new DeleteObjectCommand(this.#s3.object(name)));
  }

  close(): void {
    this.#s3.close();
  }

  async #put(name: string, Body: Buffer, writer: string, mode: WriteMode): Promise<void> {
    const command = new PutObjectCommand({
      ...this.#s3.newObject(name, writer),
      ...checksumOf(mode.checksum, Body),
      ...(mode.isConditional ? { IfNoneMatch: '*' } : {}),
      Body,
    });
    await this.#s3.client.send(command);
  }

  async #detect(what: string): Promise<WriteMode> {
    const put = (mode: WriteMode): Promise<void> => this.#put(PROBE, Buffer.alloc(0), '', mode);
    try {
      const mode = await this.requests.run(what, async () => {
        return await detectWriteMode(put, await this.#s3.allowedChecksums());
      });
      if (!mode.isConditional) {
        this.#warn(
          `${this.location} does not support conditional writes: if two jobs write a backup with the same name at the same moment, the later one replaces the earlier one`,
        );
      }
      return mode;
    } catch (error) {
      this.#mode = null;
      throw error;
    }
  }

  async #multipartMode(mode: WriteMode): Promise<WriteMode> {
    if (mode.checksum === 'md5' || this.#isAws) return mode;
    const hasFullCrc32 = await (this.#hasFullCrc32 ??= supportsFullCrc32(this.#s3));
    return hasFullCrc32 ? mode : { ...mode, checksum: 'md5' };
  }

  /** Aborts abandoned uploads, but only in this cluster's folder. Other uploads may belong to other programs. */
  async #sweep(name: string): Promise<void> {
    const [cluster, id, ...rest] = name.split('/');
    const folder = `${cluster}/${id}/`;
    if (rest.length === 0 || this.#swept.has(folder)) return;
    this.#swept.add(folder);
    // Uploads must work even without the permission to list them.
    await sweepUploads(this.#s3, folder).catch(() => undefined);
  }
}
