/**
 * Stores backups as block blobs in a container of Azure Blob Storage. The blocks of a large object become visible only
 * when their list is committed. Azure deletes uncommitted blocks after a week.
 */
import { type BlockBlobClient, ContainerClient, type RestError } from '@azure/storage-blob';
import { createHash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { bucketUrl } from '#protocol/backup/location.ts';
import { type AzureLocation, azureAccess } from './credentials.ts';
import {
  type Bucket,
  type Checksum,
  type Page,
  isOnePiece,
  pieceBytesFor,
  Prefix,
  type ReceivedRange,
  type Upload,
  type WantedRange,
} from '#backup/store/bucket.ts';
import { gather, sendInPieces } from '#backup/store/chunks.ts';
import { checkEndpoint, type Fault, type Meaning } from '#backup/store/remote-errors.ts';
import { REQUEST_MS, Requests, UPLOAD_MS } from '#backup/store/requests.ts';
import { ifMissing, StoreError } from '#backup/store/store.ts';

/** The metadata key for {@link Upload.writer}. Azure allows no hyphen in it. */
const WRITER = 'holdfastwriter';
/** One less than for S3, because this SDK needs more memory. */
const BUFFERS = 3;
/** Azure's limit on the number of blocks of one blob. */
const MAX_BLOCKS = 50_000;
const IF_ABSENT = { ifNoneMatch: '*' } as const;

export class AzureContainer implements Bucket {
  readonly location: string;
  readonly requests: Requests;
  readonly #container: ContainerClient;
  readonly #prefix: Prefix;

  constructor(at: AzureLocation) {
    const location = bucketUrl(at);
    const standard = `https://${at.account}.blob.core.windows.net`;
    checkEndpoint(location, at.serviceUrl, standard);
    const server = (at.serviceUrl || standard).replace(/\/+$/, '');
    const { query, credential } = azureAccess(at, location);
    this.location = location;
    this.#prefix = new Prefix(at.prefix);
    this.#container = new ContainerClient(`${server}/${at.bucket}${query}`, credential, {
      retryOptions: { maxTries: 1 },
    });
    this.requests = new Requests({
      location,
      faultOf: (error) => faultOf(error, at.bucket, server),
      firstAttempts: 3,
    });
  }

  async write(upload: Upload): Promise<void> {
    const { name, size, content, writer } = upload;
    if (!isOnePiece(size)) {
      await this.#writeBlocks(upload);
      return;
    }
    const body = await gather(content, size);
    await this.requests.run(`write ${name}`, async () => {
      const options = { ...newBlob(writer, md5Of(body)), ...within(UPLOAD_MS) };
      await this.#blob(name).upload(body, size, options);
    });
  }

  async writerOf(name: string): Promise<string> {
    return (await this.#properties(name)).metadata?.[WRITER] ?? '';
  }

  newChecksum(): Checksum {
    return createHash('md5');
  }

  async storedChecksum(name: string, version: string): Promise<string> {
    const { etag, contentMD5 = [] } = (await this.#properties(name).catch(ifMissing(null))) ?? {};
    return etag === version ? Buffer.from(contentMD5).toString('base64') : '';
  }

  async getRange({ name, first, last, version, signal }: WantedRange): Promise<ReceivedRange> {
    const response = await this.#blob(name).download(first, last + 1 - first, {
      conditions: version === '' ? {} : { ifMatch: version },
      maxRetryRequests: 0,
      ...within(REQUEST_MS, signal),
    });
    const { readableStreamBody, contentRange = '', etag = '' } = response;
    return { body: readableStreamBody as Readable, contentRange, version: etag };
  }

  async getPage(prefix: string, token: string): Promise<Page> {
    const pages = this.#container
      .listBlobsFlat({ prefix: this.#prefix.keyOf(prefix), ...within(REQUEST_MS) })
      .byPage(token === '' ? {} : { continuationToken: token });
    for await (const { segment, continuationToken = '' } of pages) {
      const objects = segment.blobItems.map(({ name, properties }) => ({
        name: this.#prefix.nameOf(name),
        sizeBytes: properties.contentLength ?? 0,
        modifiedMs: properties.lastModified.getTime(),
      }));
      return { objects, token: continuationToken === '' ? null : continuationToken };
    }
    return { objects: [], token: null };
  }

  async delete(name: string): Promise<void> {
    await this.#blob(name).delete(within(REQUEST_MS));
  }

  /** The SDK shares its connections within the process, and idle ones do not keep the process alive. */
  close(): void {}

  #blob(name: string): BlockBlobClient {
    return this.#container.getBlockBlobClient(this.#prefix.keyOf(name));
  }

  #properties(name: string): ReturnType<BlockBlobClient['getProperties']> {
    return this.requests.run(`read the metadata of ${name}`, () =>
      this.#blob(name).getProperties(within(REQUEST_MS)),
    );
  }

  async #writeBlocks({ name, size, content, writer }: Upload): Promise<void> {
    const what = `write ${name}`;
    const blob = this.#blob(name);
    const ids: string[] = [];
    const sum = createHash('md5');
    await sendInPieces(content, {
      size,
      pieceBytes: pieceBytesFor(size, MAX_BLOCKS),
      buffers: BUFFERS,
      send: async (piece, number, signal) => {
        sum.update(piece);
        // All writers of a name share its uncommitted blocks, and all IDs must have the same length.
        const id = btoa(`${writer}${String(number).padStart(7, '0')}`);
        ids.push(id);
        const transactionalContentMD5 = md5Of(piece);
        const stage = () =>
          blob.stageBlock(id, piece, piece.length, {
            transactionalContentMD5,
            ...within(UPLOAD_MS, signal),
          });
        await this.requests.run(what, stage, signal);
      },
    });
    const options = newBlob(writer, sum.digest());
    try {
      await this.requests.run(what, () =>
        blob.commitBlockList(ids, { ...options, ...within(UPLOAD_MS) }),
      );
    } catch (error) {
      // Another writer's commit discards the blocks of this one.
      const isLost = ((error as Error).cause as RestError | undefined)?.code === 'InvalidBlockList';
      if (!isLost || (await this.#properties(name).catch(() => null)) === null) throw error;
      throw new StoreError('Exists', `cannot ${what} in ${this.location}: it already exists`);
    }
  }
}

function newBlob(writer: string, blobContentMD5: Buffer) {
  return {
    conditions: IF_ABSENT,
    metadata: { [WRITER]: writer },
    blobHTTPHeaders: { blobContentMD5 },
  };
}

function md5Of(bytes: Uint8Array): Buffer {
  return createHash('md5').update(bytes).digest();
}

/** Returns the option that limits the duration of a request, including its response body. */
function within(timeoutMs: number, signal?: AbortSignal): { readonly abortSignal: AbortSignal } {
  const deadline = AbortSignal.timeout(timeoutMs);
  return { abortSignal: signal === undefined ? deadline : AbortSignal.any([signal, deadline]) };
}

const PERMISSIONS: Meaning = {
  code: 'Denied',
  advice:
    'access denied. Check the account and its key. An identity needs the role Storage Blob Data Contributor, and a ' +
    'SAS token needs the permissions read, write, delete and list',
};
const NO_TOKEN =
  'the workload identity cannot get an access token. Check its federated credential and the client ID on the ServiceAccount';

function faultOf(thrown: unknown, container: string, server: string): Fault {
  const { name, message, statusCode: status = 0, code, details } = thrown as RestError;
  // The response to a HEAD request has the code only in a header.
  const own = code ?? (details as { readonly errorCode?: string } | undefined)?.errorCode;
  const text = own === undefined || message.includes(own) ? message : `${own}: ${message}`;
  const meaningOf = (): Meaning | undefined => {
    if (/^(Authentication|CredentialUnavailable)/.test(name)) {
      // The identity SDK keeps the code of the underlying failure only in its message.
      return message.includes('network_error')
        ? { code: 'Unreachable' }
        : { code: 'Denied', advice: NO_TOKEN };
    }
    if (own === 'ContainerNotFound') {
      return { code: 'NoPlace', advice: `there is no container ${container} at ${server}` };
    }
    if (own === 'BlobAlreadyExists') return { code: 'Exists', advice: 'it already exists' };
    if (own === 'Md5Mismatch') return { code: 'Damaged' };
    // Other failed preconditions, such as a lease on the blob, do not mean that a write found an existing object.
    if (status === 412 && own !== 'ConditionNotMet') return { code: 'Failed' };
    return status === 401 || status === 403 || own === 'InvalidAuthenticationInfo'
      ? PERMISSIONS
      : undefined;
  };
  return { names: [name, code], status, text, meaning: meaningOf(), server };
}
