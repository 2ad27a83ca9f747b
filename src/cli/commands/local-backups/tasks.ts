/** Reads a backup location from the command line, and runs backup tasks on it in this process. */
import { resolve } from 'node:path';
import { BUCKET_URL_FORMS, parseLocation } from '#protocol/backup/location.ts';
import type { Access, Report, Task } from '#protocol/backup/task.ts';
import { size } from '#management/model/units.ts';
import { planLines } from '#cli/format/recovery.ts';
import { type Flags, type ParsedFlags, UsageError } from '#cli/subcommand.ts';

export const LOCATION_OPTIONS = {
  endpoint: {
    type: 'string',
    value: 'URL',
    help: 'The URL of the object store, such as an S3-compatible server.',
    fallback: 'Amazon S3, Google Cloud Storage or Azure',
  },
  region: {
    type: 'string',
    value: 'NAME',
    help: 'The region of an S3 bucket.',
    fallback: '`us-east-1`',
  },
  'key-file': {
    type: 'string',
    value: 'FILE',
    help: 'The key file for encrypting and decrypting backups.',
    fallback: 'no encryption',
  },
} as const satisfies Flags;

export const LOCATION_HELP =
  '`LOCATION` is a folder, `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `azure://ACCOUNT/CONTAINER/PREFIX`. Credentials are read from `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, from `GOOGLE_CREDENTIALS` or Application Default Credentials, or from `AZURE_STORAGE_KEY` or `AZURE_STORAGE_SAS_TOKEN`.';

/** A backup task failed. */
export class BackupError extends Error {
  override readonly name = 'BackupError';
}

/** Returns the operands, or throws a {@link UsageError} that names the first missing one. */
export function requireOperands(
  operands: readonly string[],
  names: readonly string[],
): readonly string[] {
  const missing = names.at(operands.length);
  if (missing !== undefined) throw new UsageError(`missing argument ${missing}`);
  return operands;
}

export function accessOf(location: string, options: ParsedFlags): Access {
  const { endpoint = '', region = 'us-east-1', 'key-file': keyFile = '' } = options;
  const store = parseLocation(location, { endpoint: String(endpoint), region: String(region) });
  if (store === null)
    throw new UsageError(`${location} is not a valid bucket URL: use ${BUCKET_URL_FORMS}`);
  return {
    store: store.kind === 'folder' ? { ...store, path: resolve(store.path) } : store,
    encryptionKeyFile: String(keyFile),
  };
}

/** The inverse of {@link accessOf}: returns the `LOCATION` operand, followed by its flags. */
export function locationArguments({ store, encryptionKeyFile }: Access): string[] {
  const flag = (name: string, value: string): string[] =>
    value === '' ? [] : [`--${name}`, value];
  const key = flag('key-file', encryptionKeyFile);
  if (store.kind === 'folder') return [store.path, ...key];
  const path = store.prefix === '' ? store.bucket : `${store.bucket}/${store.prefix}`;
  if (store.kind === 's3') {
    return [
      `s3://${path}`,
      ...flag('endpoint', store.endpoint),
      ...flag('region', store.region),
      ...key,
    ];
  }
  const url = store.kind === 'gcs' ? `gs://${path}` : `azure://${store.account}/${path}`;
  return [url, ...flag('endpoint', store.serviceUrl), ...key];
}

/** Runs a backup task and prints its plan, if it has one. Rejects with the task's error message if it fails. */
export async function runTask<T extends Report['type']>(
  task: Task,
  type: T,
): Promise<Extract<Report, { type: T }>> {
  const reports: Report[] = [];
  // Loaded on demand, so that other subcommands start faster.
  const { run } = await import('#backup/job/run-task.ts');
  await run(task, (report) => {
    if (report.type === 'plan') console.log(planLines(report).join('\n'));
    if (report.type === 'progress') showProgress(report.doneBytes, report.totalBytes);
    else reports.push(report);
  });
  const report = reports[reports.length - 1];
  if (report.type === 'failed') throw new BackupError(report.message);
  if (report.type !== type)
    throw new BackupError(`the backup task returned an unexpected result: ${report.type}`);
  return report as Extract<Report, { type: T }>;
}

function showProgress(doneBytes: number, totalBytes: number): void {
  if (!process.stderr.isTTY || totalBytes === 0) return;
  process.stderr.write(`\r${size(doneBytes)} of ${size(totalBytes)} `);
  if (doneBytes >= totalBytes) process.stderr.write('\n');
}
