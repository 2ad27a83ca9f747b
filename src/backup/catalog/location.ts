/** Parses a backup location as users write it: a folder path or `s3://bucket/prefix`. */
import type { StoreLocation } from './task.ts';

const BUCKET = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:\/(.*?))?\/?$/;

export interface BucketOptions {
  /** A URL; '' for AWS itself. A custom endpoint implies path-style requests, which most other providers expect. */
  readonly endpoint: string;
  readonly region: string;
}

/** Returns null if the text starts with `s3://` but is not a valid bucket URL. */
export function parseLocation(
  text: string,
  { endpoint, region }: BucketOptions,
): StoreLocation | null {
  if (!text.startsWith('s3://')) return { kind: 'folder', path: text };
  const found = BUCKET.exec(text);
  if (found === null) return null;
  const [, bucket, prefix = ''] = found;
  const pathStyle = endpoint !== '';
  const at = { kind: 's3', bucket, prefix, endpoint, region, pathStyle } as const;
  return { ...at, serverSideEncryption: '', kmsKeyId: '' };
}
