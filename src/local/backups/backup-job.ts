/**
 * Runs backup jobs as child processes. A backup location that names a PersistentVolumeClaim is stored in the local
 * folder `volume.<claim>`.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { type BackupLocation, bucketOf } from '#api/backups.ts';
import type { Access, Report, Task } from '#backup/catalog/task.ts';
import { accessTo, credentialKeys } from '#operator/resources/backup-location.ts';
import { ENCRYPTION_KEY, encryptionKeyProblem } from '#operator/resources/encryption-key.ts';
import { sharedFiles, writeFile } from '#local/files.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import { BACKUP_MAIN, EXIT_WITH_PARENT } from '#local/programs.ts';

/** A backup location with the content of its Secrets. */
export interface ResolvedLocation {
  readonly backups: BackupLocation;
  /** The bucket's credentials, as environment variables. */
  readonly keys: Readonly<Record<string, string>>;
  /** File contents; '' for none. */
  readonly encryptionKey: string;
  readonly storeCa: string;
}

/** The final report of a backup job. */
export type JobResult<T extends Report['type']> = Extract<Report, { type: T | 'failed' }>;

/** Gives the job access to a location. A job with two locations needs a `prefix` for the variables of one. */
export type OpenLocation<Location> = (location: Location, prefix?: string) => Access;

export interface JobOptions {
  /** The data folder. */
  readonly directory: string;
  /** Stops the job, which then fails. */
  readonly signal?: AbortSignal;
}

export function resolveLocation(
  backups: BackupLocation,
  secrets: Manifests['secrets'],
  problem: (text: string) => void,
): ResolvedLocation {
  const valueOf = (secretName: string, key: string): string => {
    if (secretName === '') return '';
    const value = secrets.get(secretName)?.data.get(key);
    if (value !== undefined) return new TextDecoder().decode(value);
    const isThere = secrets.has(secretName);
    const wrong = isThere
      ? `has no ${key} [SecretInvalid]`
      : 'is not in the manifests [SecretNotFound]';
    problem(`backups: Secret ${secretName} ${wrong}`);
    return '';
  };
  const { secretName = '', caSecretName = '' } = bucketOf(backups) ?? {};
  const allowed = credentialKeys(backups);
  const given = allowed.filter(
    ({ key, optional }) => !optional || secrets.get(secretName)?.data.has(key) === true,
  );
  // If all keys are optional, the Secret must still have one. Absent keys are cleared, so that none is inherited.
  const keys = Object.fromEntries(allowed.map(({ key }) => [key, '']));
  for (const { key } of given.length > 0 ? given : allowed.slice(0, 1)) {
    keys[key] = valueOf(secretName, key);
  }
  const encryptionKey = valueOf(backups.encryption.secretName, ENCRYPTION_KEY);
  const wrong = encryptionKey === '' ? null : encryptionKeyProblem(encryptionKey);
  if (wrong !== null)
    problem(`backups: Secret ${backups.encryption.secretName}: ${wrong} [SecretInvalid]`);
  return { backups, keys, encryptionKey, storeCa: valueOf(caSecretName, 'ca.crt') };
}

/** Runs the task that `build` returns, and resolves to its report of the type `expected` or to its failure. */
export async function runJob<T extends Report['type']>(
  { directory, signal }: JobOptions,
  expected: T,
  build: (open: OpenLocation<ResolvedLocation>) => Task,
): Promise<JobResult<T>> {
  const folder = join(sharedFiles(directory).jobs, randomUUID());
  const env = { ...process.env };
  const file = (name: string, content: string): string => {
    writeFile(join(folder, name), content, 0o600);
    return join(folder, name);
  };
  const open = (
    { backups, keys, encryptionKey, storeCa }: ResolvedLocation,
    prefix = '',
  ): Access => {
    const encryptionKeyFile = encryptionKey === '' ? '' : file(`${prefix}key`, encryptionKey);
    const { store } = accessTo(backups);
    if (store.kind === 'folder') {
      const { name = '', path = '' } = backups.volumeClaim ?? {};
      return {
        store: { ...store, path: resolve(directory, `volume.${name}`, path) },
        encryptionKeyFile,
      };
    }
    for (const [key, value] of Object.entries(keys)) env[prefix + key] = value;
    const ca = storeCa === '' ? {} : { caFile: file(`${prefix}ca.crt`, storeCa) };
    const isPrefixed = prefix !== '' && bucketOf(backups)?.secretName !== '';
    const variables = isPrefixed ? { variablePrefix: prefix } : {};
    return { store: { ...store, ...ca, ...variables }, encryptionKeyFile };
  };
  try {
    const taskFile = file('task.json', JSON.stringify(build(open)));
    // The job gets its own process group, so that Ctrl-C is not mistaken for a failure of the job.
    const child = spawn(process.execPath, ['--import', EXIT_WITH_PARENT, BACKUP_MAIN, taskFile], {
      env,
      signal,
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    let end = failure('the backup job exited without a result');
    child.on('error', ({ message }) => {
      end = failure(message);
    });
    for await (const line of createInterface({ input: child.stdout })) {
      const report = JSON.parse(line) as Report;
      if (report.type === expected || report.type === 'failed') end = report;
    }
    return end as JobResult<T>;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function failure(message: string): Report {
  return { type: 'failed', code: 'Failed', message };
}
