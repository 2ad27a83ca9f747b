/** Connects to one S3 bucket, and handles its endpoint, credentials, proxy, timeouts and server-side encryption. */
import { HeadObjectCommand, S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { bucketUrl } from '#protocol/backup/location.ts';
import type { StoreLocation } from '#protocol/backup/task.ts';
import { Prefix } from '#backup/store/bucket.ts';
import { checkEndpoint } from '#backup/store/remote-errors.ts';
import { Requests } from '#backup/store/requests.ts';
import { faultOf } from './errors.ts';
import type { ChecksumKind } from './features.ts';
import { ifMissing, StoreError } from '#backup/store/store.ts';

export type S3Location = Extract<StoreLocation, { kind: 's3' }>;

/** The metadata key for {@link Upload.writer}. */
const WRITER = 'holdfast-writer';
const CONNECT_MS = 4000;
const SILENT_MS = 30_000;
/** Some stores assemble a large object only when the upload completes, and send nothing in the meantime. */
const COMPLETE_SILENT_MS = 30 * 60_000;

interface S3Object {
  readonly Bucket: string;
  readonly Key: string;
}

export class S3Connection {
  readonly location: string;
  readonly prefix: Prefix;
  readonly requests: Requests;
  /** Adds no checksum of its own to a request. */
  readonly client: S3Client;
  /** A client with a long socket timeout and the SDK's default checksum setting. */
  readonly longTimeoutClient: S3Client;
  readonly #bucket: string;
  readonly #encryption: BucketEncryption;

  constructor(at: S3Location) {
    // Otherwise missing credentials cause a long wait for the metadata service, which responds only on EC2.
    process.env['AWS_EC2_METADATA_DISABLED'] ??= 'true';
    const location = bucketUrl(at);
    checkEndpoint(location, at.endpoint, 'https://s3.example.com');
    this.location = location;
    this.prefix = new Prefix(at.prefix);
    this.#bucket = at.bucket;
    this.#encryption = encryptionOf(at);
    // The SDK makes three attempts itself.
    this.requests = new Requests({
      location,
      faultOf: (error) => faultOf(error, at),
      firstAttempts: 1,
    });
    const config = configOf(at);
    this.client = new S3Client({
      ...config,
      requestChecksumCalculation: 'WHEN_REQUIRED',
      requestHandler: handlerOf(SILENT_MS),
    });
    this.longTimeoutClient = new S3Client({
      ...config,
      credentials: this.client.config.credentials,
      requestHandler: handlerOf(COMPLETE_SILENT_MS),
    });
  }

  /** Returns the request parameters that address an object. */
  object(name: string): S3Object {
    return { Bucket: this.#bucket, Key: this.prefix.keyOf(name) };
  }

  /** Returns the request parameters that create an object. @param writer '' for none. */
  newObject(
    name: string,
    writer: string,
  ): S3Object & BucketEncryption & { readonly Metadata: Record<string, string> } {
    const Metadata = writer === '' ? {} : { [WRITER]: writer };
    return { ...this.object(name), ...this.#encryption, Metadata };
  }

  /** Returns the checksums to try, in order. AWS_REQUEST_CHECKSUM_CALCULATION=WHEN_REQUIRED excludes CRC32. */
  async allowedChecksums(): Promise<readonly ChecksumKind[]> {
    const setting = await this.longTimeoutClient.config.requestChecksumCalculation();
    return setting === 'WHEN_SUPPORTED' ? ['crc32', 'md5'] : ['md5'];
  }

  /** Returns '' if the object has no writer ID. Rejects with `Missing` if it does not exist. */
  async writerOf(name: string): Promise<string> {
    const { Metadata } = await this.requests.run(`read the metadata of ${name}`, async () => {
      return await this.client.send(new HeadObjectCommand(this.object(name)));
    });
    return Metadata?.[WRITER] ?? '';
  }

  /** Rejects with `Exists` if the object exists. */
  async requireAbsent(name: string): Promise<void> {
    if ((await this.writerOf(name).catch(ifMissing(null))) === null) return;
    throw new StoreError('Exists', `cannot write ${name} in ${this.location}: it already exists`);
  }

  close(): void {
    this.client.destroy();
    this.longTimeoutClient.destroy();
  }
}

interface BucketEncryption {
  readonly ServerSideEncryption?: 'AES256' | 'aws:kms';
  readonly SSEKMSKeyId?: string;
}

function encryptionOf({ serverSideEncryption, kmsKeyId }: S3Location): BucketEncryption {
  if (serverSideEncryption === '') return {};
  const key = kmsKeyId === '' ? {} : { SSEKMSKeyId: kmsKeyId };
  return { ServerSideEncryption: serverSideEncryption, ...key };
}

function configOf(at: S3Location): S3ClientConfig {
  const { endpoint, region, pathStyle, variablePrefix } = at;
  // Most stores other than AWS have a single region with this name.
  const known = region === '' && endpoint !== '' ? 'us-east-1' : region;
  return {
    ...(endpoint === '' ? {} : { endpoint }),
    ...(known === '' ? {} : { region: known }),
    ...(variablePrefix === undefined ? {} : { credentials: prefixedCredentials(variablePrefix) }),
    forcePathStyle: pathStyle,
    // Each `Expect: 100-continue` request would need its own connection.
    expectContinueHeader: false,
    responseChecksumValidation: 'WHEN_REQUIRED',
  };
}

function prefixedCredentials(prefix: string): NonNullable<S3ClientConfig['credentials']> {
  const read = (name: string): string => process.env[`${prefix}${name}`] ?? '';
  const sessionToken = read('AWS_SESSION_TOKEN');
  return {
    accessKeyId: read('AWS_ACCESS_KEY_ID'),
    secretAccessKey: read('AWS_SECRET_ACCESS_KEY'),
    ...(sessionToken === '' ? {} : { sessionToken }),
  };
}

function handlerOf(socketTimeout: number): NonNullable<S3ClientConfig['requestHandler']> {
  // The SDK does not read HTTPS_PROXY, HTTP_PROXY and NO_PROXY itself.
  const agent = { proxyEnv: process.env };
  return { connectionTimeout: CONNECT_MS, socketTimeout, httpAgent: agent, httpsAgent: agent };
}
