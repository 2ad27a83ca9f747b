/** Stores backups in a bucket of Google Cloud Storage, through its JSON API. */
import { type Bucket as SdkBucket, type FileMetadata, Storage } from '@google-cloud/storage';
import type { GoogleAuth } from 'google-auth-library';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { addAbortSignal } from 'node:stream';
import { bucketUrl } from '#protocol/backup/location.ts';
import {
  type Bucket,
  type Checksum,
  type Page,
  Prefix,
  type ReceivedRange,
  type Upload,
  type WantedRange,
} from '#backup/store/bucket.ts';
import { type GcsLocation, googleAuth, NO_PROJECT } from './credentials.ts';
import { sendContent } from './upload.ts';
import { checkEndpoint, type Fault, type Meaning } from '#backup/store/remote-errors.ts';
import { REQUEST_MS, Requests } from '#backup/store/requests.ts';
import { ifMissing } from '#backup/store/store.ts';

/** The metadata key for {@link Upload.writer}. */
const WRITER = 'holdfast-writer';
const STANDARD_URL = 'https://storage.googleapis.com';

export class GcsBucket implements Bucket {
  readonly location: string;
  readonly requests: Requests;
  readonly #auth: GoogleAuth;
  readonly #bucket: SdkBucket;
  readonly #prefix: Prefix;

  constructor(at: GcsLocation) {
    const location = bucketUrl(at);
    checkEndpoint(location, at.serviceUrl, STANDARD_URL);
    const server = at.serviceUrl || STANDARD_URL;
    this.location = location;
    this.#prefix = new Prefix(at.prefix);
    this.#auth = googleAuth(at, location);
    // The SDK refuses credentials of another universe, such as a sovereign cloud's, unless it is told their domain.
    const universeDomain = this.#auth.cachedCredential?.universeDomain;
    const storage = new Storage({
      ...(at.serviceUrl === ''
        ? {}
        : { apiEndpoint: server, ...(universeDomain && { universeDomain }) }),
      authClient: this.#auth,
      useAuthWithCustomEndpoint: true,
      projectId: NO_PROJECT,
      timeout: REQUEST_MS,
      retryOptions: { autoRetry: false },
    });
    this.#bucket = storage.bucket(at.bucket);
    this.requests = new Requests({
      location,
      faultOf: (error) => faultOf(error, at.bucket, server),
      firstAttempts: 3,
    });
  }

  async write(upload: Upload): Promise<void> {
    const { name, writer } = upload;
    const { requests, location } = this;
    const [url] = await requests.run(`write ${name}`, () =>
      this.#bucket.file(this.#prefix.keyOf(name)).createResumableUpload({
        metadata: { contentType: 'application/octet-stream', metadata: { [WRITER]: writer } },
        preconditionOpts: { ifGenerationMatch: 0 },
      }),
    );
    await sendContent({ url, auth: this.#auth, requests, location }, upload);
  }

  async writerOf(name: string): Promise<string> {
    return String((await this.#metadata(name)).metadata?.[WRITER] ?? '');
  }

  newChecksum(): Checksum {
    return createHash('md5');
  }

  async storedChecksum(name: string, version: string): Promise<string> {
    const { generation, md5Hash = '' } = (await this.#metadata(name).catch(ifMissing(null))) ?? {};
    return String(generation) === version ? md5Hash : '';
  }

  async getRange({ name, first, last, version, signal }: WantedRange): Promise<ReceivedRange> {
    const key = this.#prefix.keyOf(name);
    const file = this.#bucket.file(key, version === '' ? {} : { generation: version });
    const body = file.createReadStream({ start: first, end: last, decompress: false });
    // The SDK may report an error twice, and after the reader has left.
    body.on('error', () => undefined);
    const responded = once(addAbortSignal(signal, body), 'response');
    // The first read sends the request.
    body.read(0);
    const [{ headers }] = (await responded) as [{ readonly headers: Headers }];
    return {
      body,
      contentRange: headers.get('content-range') ?? '',
      version: headers.get('x-goog-generation') ?? '',
    };
  }

  async getPage(prefix: string, token: string): Promise<Page> {
    const [files, next] = await this.#bucket.getFiles({
      prefix: this.#prefix.keyOf(prefix),
      autoPaginate: false,
      ...(token === '' ? {} : { pageToken: token }),
    });
    const objects = files.map(({ name, metadata }) => ({
      name: this.#prefix.nameOf(name),
      sizeBytes: Number(metadata.size ?? 0),
      modifiedMs: Date.parse(metadata.updated ?? ''),
    }));
    return { objects, token: (next as { readonly pageToken?: string } | null)?.pageToken ?? null };
  }

  async delete(name: string): Promise<void> {
    await this.#bucket.file(this.#prefix.keyOf(name)).delete();
  }

  /** The SDK shares its connections within the process, and idle ones do not keep the process alive. */
  close(): void {}

  async #metadata(name: string): Promise<FileMetadata> {
    const [metadata] = await this.requests.run(`read the metadata of ${name}`, () =>
      this.#bucket.file(this.#prefix.keyOf(name)).getMetadata(),
    );
    return metadata;
  }
}

/** The relevant fields of an error of Google's libraries. */
interface GoogleError extends Error {
  readonly code?: string | number;
  readonly response?: { readonly status?: number };
  readonly config?: { readonly url?: URL | string };
}

const PERMISSIONS =
  'access denied. The identity needs the role roles/storage.objectUser on the bucket';
const NO_TOKEN =
  'cannot get an access token. Set GOOGLE_CREDENTIALS (on Kubernetes, in the Secret that secretName names) to a valid ' +
  'service account key, or use a workload identity';

function faultOf(thrown: unknown, bucket: string, server: string): Fault {
  const { name, message, code, cause, response, config } = thrown as GoogleError;
  const status = response?.status ?? 0;
  const url = URL.parse(String(config?.url));
  const inner = cause as NodeJS.ErrnoException | undefined;
  const meaningOf = (): Meaning | undefined => {
    if (url === null || !url.pathname.includes('/storage/v1/')) {
      // The error is not from a storage request, so it occurred while the SDK obtained a token.
      const isTransient = url !== null && (status === 0 || status === 429 || status >= 500);
      return isTransient ? undefined : { code: 'Denied', advice: NO_TOKEN };
    }
    if (status === 401 || status === 403) return { code: 'Denied', advice: PERMISSIONS };
    if (status !== 404) return undefined;
    if (url.searchParams.has('upload_id')) return { code: 'Failed' };
    // A missing bucket and a missing object have the same reason, `notFound`.
    const isOfBucket = url.pathname.endsWith('/o') || message.includes('bucket does not exist');
    return isOfBucket
      ? { code: 'NoPlace', advice: `there is no bucket ${bucket} at ${server}` }
      : undefined;
  };
  const names = [name, code, inner?.name, inner?.code];
  return { names, status, text: message, meaning: meaningOf(), server: url?.origin ?? server };
}
