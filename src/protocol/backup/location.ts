/** Parses and formats a backup location as users write it: a folder path or the URL of a bucket. */
import type { StoreLocation } from './task.ts';

export const BUCKET_URL_FORMS =
  's3://BUCKET/PREFIX, gs://BUCKET/PREFIX or azure://ACCOUNT/CONTAINER/PREFIX';

/** Also matches a bucket URL that lacks a slash, so that the typo does not create a folder. */
const SCHEME = /^(?:[a-z][a-z0-9+]*:\/\/|(?:s3|gs|azure):\/)/i;
const DOT_SEGMENT = /\/\.\.?(?:\/|$)/;
const S3 = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*?))?\/?$/;
const GCS = /^gs:\/\/([a-z0-9][a-z0-9._-]{1,220}[a-z0-9])(?:\/(.*?))?\/?$/;
const AZURE = /^azure:\/\/([a-z0-9]{3,24})\/([a-z0-9][a-z0-9-]{1,61}[a-z0-9])(?:\/(.*?))?\/?$/;

export interface BucketOptions {
  /** A URL; '' for the vendor's default. For S3 it implies path-style requests, which most other providers expect. */
  readonly endpoint: string;
  /** Applies only to S3. */
  readonly region: string;
}

/** Returns null if the text is a URL, but not the valid URL of a bucket. */
export function parseLocation(
  text: string,
  { endpoint, region }: BucketOptions,
): StoreLocation | null {
  if (!SCHEME.test(text)) return { kind: 'folder', path: text };
  if (DOT_SEGMENT.test(text)) return null;
  const gcs = GCS.exec(text);
  if (gcs !== null) {
    const [, bucket, prefix = ''] = gcs;
    return { kind: 'gcs', bucket, prefix, serviceUrl: endpoint };
  }
  const azure = AZURE.exec(text);
  if (azure !== null) {
    const [, account, bucket, prefix = ''] = azure;
    return { kind: 'azure', account, bucket, prefix, serviceUrl: endpoint };
  }
  const s3 = S3.exec(text);
  if (s3 === null) return null;
  const [, bucket, prefix = ''] = s3;
  const pathStyle = endpoint !== '';
  const at = { kind: 's3', bucket, prefix, endpoint, region, pathStyle } as const;
  return { ...at, serverSideEncryption: '', kmsKeyId: '' };
}

/** The inverse of {@link parseLocation} for buckets. */
export function bucketUrl(at: Exclude<StoreLocation, { kind: 'folder' }>): string {
  const start =
    at.kind === 'azure' ? `azure://${at.account}/` : at.kind === 'gcs' ? 'gs://' : 's3://';
  return `${start}${at.bucket}${at.prefix === '' ? '' : `/${at.prefix}`}`;
}
