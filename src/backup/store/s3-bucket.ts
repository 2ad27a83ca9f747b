/**
 * Connects to one S3 bucket, and handles its endpoint, credentials, timeouts, retries and errors. Every operation of a
 * {@link Store} on a bucket goes through {@link Bucket.request}.
 */
import {
  HeadObjectCommand,
  type HeadObjectCommandOutput,
  S3Client,
  type S3ClientConfig,
} from '@aws-sdk/client-s3';
import { setTimeout as delay } from 'node:timers/promises';
import type { StoreLocation } from '#backup/catalog/task.ts';
import { type BucketDetails, describe } from './s3-errors.ts';
import { StoreError } from './store.ts';

export type BucketLocation = Extract<StoreLocation, { kind: 's3' }>;

const CONNECT_MS = 4000;
const SILENT_MS = 30_000;
/** Some stores assemble a large object only when the upload completes, and send nothing in the meantime. */
const COMPLETE_SILENT_MS = 30 * 60_000;
/** How long requests are retried if the bucket has responded before. */
export const RETRY_MS = 60_000;
const LONGEST_PAUSE_MS = 8000;

export class Bucket {
  readonly location: string;
  readonly name: string;
  readonly client: S3Client;
  /** A client with a long socket timeout. */
  readonly longTimeoutClient: S3Client;
  /** Server-side encryption parameters for new objects. */
  readonly encryption: BucketEncryption;
  readonly #details: BucketDetails;
  readonly #prefix: string;
  readonly #retryMs: number;
  #hasAnswered = false;

  constructor(location: BucketLocation, retryMs: number) {
    this.#retryMs = retryMs;
    // Otherwise missing credentials cause a long wait for the metadata service, which responds only on EC2.
    process.env['AWS_EC2_METADATA_DISABLED'] ??= 'true';
    this.name = location.bucket;
    this.#prefix = location.prefix === '' ? '' : `${location.prefix}/`;
    this.location = `s3://${[location.bucket, location.prefix].filter((part) => part !== '').join('/')}`;
    const { endpoint, bucket, region } = location;
    this.#details = { location: this.location, bucket, region, endpoint };
    this.encryption = encryptionOf(location);
    const config = configOf(location, this.location);
    this.client = new S3Client({ ...config, requestHandler: handlerOf(SILENT_MS) });
    this.longTimeoutClient = new S3Client({
      ...config,
      credentials: this.client.config.credentials,
      requestHandler: handlerOf(COMPLETE_SILENT_MS),
    });
  }

  /** Returns the S3 key of an object name. */
  keyOf(name: string): string {
    return this.#prefix + name;
  }

  nameOf(key: string): string {
    return key.slice(this.#prefix.length);
  }

  /**
   * Runs `call`, which must be safe to repeat. Transient failures are retried only if the bucket has responded before,
   * so that a wrong endpoint is reported immediately. Rejects with {@link StoreError}.
   */
  async request<T>(what: string, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const untilMs = Date.now() + this.#retryMs;
    for (let pauseMs = 250; ; pauseMs = Math.min(pauseMs * 2, LONGEST_PAUSE_MS)) {
      try {
        const answer = await call();
        this.#hasAnswered = true;
        return answer;
      } catch (error) {
        const described = describe(error, what, this.#details);
        const passes = described.code === 'Unreachable' || described.code === 'Damaged';
        const mayWait = this.#hasAnswered && Date.now() + pauseMs < untilMs;
        if (!passes || !mayWait || signal?.aborted === true) throw described;
      }
      // After an abort, the next call throws.
      await delay(pauseMs, undefined, signal && { signal }).catch(() => undefined);
    }
  }

  /** Returns the object's metadata, or null if it does not exist. */
  async head(name: string): Promise<HeadObjectCommandOutput | null> {
    const object = { Bucket: this.name, Key: this.keyOf(name), ChecksumMode: 'ENABLED' } as const;
    try {
      return await this.request(`read the metadata of ${name}`, async () => {
        return await this.client.send(new HeadObjectCommand(object));
      });
    } catch (error) {
      if ((error as StoreError).code === 'Missing') return null;
      throw error;
    }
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

function encryptionOf({ serverSideEncryption, kmsKeyId }: BucketLocation): BucketEncryption {
  if (serverSideEncryption === '') return {};
  const key = kmsKeyId === '' ? {} : { SSEKMSKeyId: kmsKeyId };
  return { ServerSideEncryption: serverSideEncryption, ...key };
}

function configOf(at: BucketLocation, location: string): S3ClientConfig {
  const { endpoint, region, pathStyle, variablePrefix } = at;
  if (endpoint !== '' && !/^https?:\/\/[^/]/.test(endpoint)) {
    const why = `the endpoint must be a URL such as https://s3.example.com, not ${endpoint}`;
    throw new StoreError('Failed', `cannot use ${location}: ${why}`);
  }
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
  return { connectionTimeout: CONNECT_MS, socketTimeout };
}
