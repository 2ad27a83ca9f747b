/** Stores backups in a bucket of S3 or an S3-compatible service. */
import { DeleteObjectCommand, ListObjectsV2Command, PutObjectCommand } from '@aws-sdk/client-s3';
import { randomBytes } from 'node:crypto';
import { gather } from './chunks.ts';
import { Bucket, type BucketLocation, RETRY_MS } from './s3-bucket.ts';
import { download } from './s3-download.ts';
import { PIECE_BYTES, sweepUploads, uploadInPieces } from './s3-upload.ts';
import { checkName, isObjectName, type Store, StoreError, type StoredObject } from './store.ts';

/** A metadata key on each object. It lets a writer whose response was lost recognize its own object. */
const WRITER = 'holdfast-writer';
/** An invalid object name that is written twice, to check that the store rejects the second write. */
const PROBE = '.create-only';
const REMOVED_AT_ONCE = 8;
/** Consoles create an empty object with a trailing slash for each folder. */
const HIDDEN_OR_FOLDER = /(^|\/)(\.|$)/;

export class S3Store implements Store {
  readonly location: string;
  readonly keyId = '';
  readonly #bucket: Bucket;
  readonly #swept = new Set<string>();
  #probed: Promise<void> | null = null;

  constructor(location: BucketLocation, retryMs = RETRY_MS) {
    this.#bucket = new Bucket(location, retryMs);
    this.location = this.#bucket.location;
  }

  async create(name: string, sizeBytes: number, content: AsyncIterable<Uint8Array>): Promise<void> {
    checkName(name);
    await (this.#probed ??= this.#probe(`write ${name}`));
    const metadata = { [WRITER]: randomBytes(16).toString('hex') };
    try {
      if (sizeBytes > PIECE_BYTES) {
        await this.#sweep(name);
        await uploadInPieces(this.#bucket, { name, sizeBytes, content, metadata });
      } else {
        await this.#put(`write ${name}`, name, await gather(content, sizeBytes), metadata);
      }
    } catch (error) {
      // A request whose response was lost is retried, and may conflict with the object that it created.
      const found = error instanceof StoreError ? await this.#writerOf(name) : null;
      if (found !== metadata[WRITER]) throw error;
    }
  }

  async *read(name: string, from = 0): AsyncIterable<Uint8Array> {
    checkName(name);
    yield* download(this.#bucket, name, from);
  }

  async *list(prefix: string, onSkipped?: (name: string) => void): AsyncIterable<StoredObject> {
    const { client, name: Bucket } = this.#bucket;
    const listed = { Bucket, Prefix: this.#bucket.keyOf(prefix) };
    let ContinuationToken: string | undefined;
    do {
      const command = new ListObjectsV2Command({ ...listed, ContinuationToken });
      const page = await this.#bucket.request('list objects', () => client.send(command));
      for (const { Key = '', Size = 0, LastModified } of page.Contents ?? []) {
        const name = this.#bucket.nameOf(Key);
        if (isObjectName(name)) {
          yield { name, sizeBytes: Size, modifiedMs: LastModified?.getTime() ?? 0 };
        } else if (!HIDDEN_OR_FOLDER.test(name)) {
          onSkipped?.(name);
        }
      }
      ContinuationToken = page.NextContinuationToken;
    } while (ContinuationToken !== undefined);
  }

  async remove(names: readonly string[]): Promise<void> {
    const { client, name: Bucket } = this.#bucket;
    for (let at = 0; at < names.length; at += REMOVED_AT_ONCE) {
      const removed = names.slice(at, at + REMOVED_AT_ONCE).map(async (name) => {
        checkName(name);
        const command = new DeleteObjectCommand({ Bucket, Key: this.#bucket.keyOf(name) });
        await this.#bucket.request(`remove ${name}`, () => client.send(command));
      });
      await Promise.all(removed);
    }
  }

  close(): void {
    this.#bucket.close();
  }

  async #put(
    what: string,
    name: string,
    body: Buffer,
    metadata: Record<string, string>,
  ): Promise<void> {
    const { client, name: Bucket, encryption } = this.#bucket;
    const object = { Bucket, Key: this.#bucket.keyOf(name), ...encryption, Metadata: metadata };
    const command = new PutObjectCommand({ ...object, Body: body, IfNoneMatch: '*' });
    await this.#bucket.request(what, () => client.send(command));
  }

  /** Refuses a store that lets a second writer overwrite an object, because a backup could be lost there. */
  async #probe(what: string): Promise<void> {
    for (let round = 0; round < 2; round += 1) {
      try {
        await this.#put(what, PROBE, Buffer.alloc(0), {});
      } catch (error) {
        if ((error as StoreError).code === 'Exists') return;
        this.#probed = null;
        throw error;
      }
    }
    const why = 'this store ignores If-None-Match and overwrites objects';
    throw new StoreError(
      'Failed',
      `cannot ${what} in ${this.location}: ${why}; use a store that supports conditional writes`,
    );
  }

  async #writerOf(name: string): Promise<string | null> {
    const head = await this.#bucket.head(name).catch(() => null);
    return head?.Metadata?.[WRITER] ?? null;
  }

  /** Aborts abandoned uploads, but only in this cluster's folder. Other uploads may belong to other programs. */
  async #sweep(name: string): Promise<void> {
    const [cluster, id, ...rest] = name.split('/');
    const folder = `${cluster}/${id}/`;
    if (rest.length === 0 || this.#swept.has(folder)) return;
    this.#swept.add(folder);
    // Uploads must work even without the permission to list them.
    await sweepUploads(this.#bucket, folder).catch(() => undefined);
  }
}
