/**
 * Handles Snapshot manifests in local mode. Each is one backup of a local cluster, taken when the cluster is ready. If
 * the backup location already has a backup with that name, it is kept unchanged. A backup location that names a
 * PersistentVolumeClaim is stored in the local folder `volume.<claim>`.
 */
import { spawn } from 'node:child_process';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { type BackupLocation, bucketOf, hasLocation } from '#api/backups.ts';
import type { Snapshot } from '#api/kinds.ts';
import type { BackupTask, Report, StoreLocation } from '#backup/catalog/task.ts';
import { accessTo, credentialKeys } from '#operator/resources/backup-location.ts';
import { ENCRYPTION_KEY, encryptionKeyProblem } from '#operator/resources/encryption-key.ts';
import { type ClusterFiles, writeFile } from './files.ts';
import type { Manifests } from './manifest/manifest.ts';
import type { BackupSource } from './member-access.ts';
import { BACKUP_MAIN, EXIT_WITH_PARENT } from './programs.ts';

export interface SnapshotDefinition {
  readonly name: string;
  readonly backups: BackupLocation;
  /** The bucket's credentials. If empty, those in this process's environment apply. */
  readonly keys: Readonly<Record<string, string>>;
  /** File contents; '' for none. */
  readonly encryptionKey: string;
  readonly storeCa: string;
  /** Fields that are set but have no effect in local mode. */
  readonly inactive: readonly string[];
}

/** Returns the Snapshots of a cluster, in order. */
export function defineSnapshots(
  cluster: string,
  manifests: Manifests,
  problems: string[],
): SnapshotDefinition[] {
  return [...manifests.snapshots.values()]
    .filter(({ spec }) => spec.clusterName === cluster)
    .map((snapshot) => define(snapshot, manifests, problems));
}

/** Returns the problems of Snapshots that do not depend on a cluster's definition. */
export function snapshotProblems({ snapshots, clusters }: Manifests): string[] {
  return [...snapshots.values()].flatMap(({ metadata, spec }) => {
    const what = `Snapshot/${metadata.name}`;
    if (spec.copyOf !== '') return [`${what}: spec.copyOf: local mode does not support copies`];
    const isThere = clusters.has(spec.clusterName);
    return isThere
      ? []
      : [`${what}: spec.clusterName: there is no MemoryCluster ${spec.clusterName}`];
  });
}

function define(
  { metadata: { name }, spec }: Snapshot,
  { clusters, secrets }: Manifests,
  problems: string[],
): SnapshotDefinition {
  const problem = (text: string): void => void problems.push(`Snapshot/${name}: ${text}`);
  const ofCluster = clusters.get(spec.clusterName)?.spec.backups ?? spec.backups;
  const backups = hasLocation(spec.backups) ? spec.backups : ofCluster;
  if (!hasLocation(backups))
    problem('no backup location: set spec.backups on the Snapshot or the MemoryCluster');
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
  return {
    name,
    backups,
    keys,
    encryptionKey,
    storeCa: valueOf(caSecretName, 'ca.crt'),
    inactive: (['verify', 'rdb'] as const).filter((field) => spec[field]),
  };
}

/** The final report of a backup job. */
export type SnapshotEnd = Extract<Report, { type: 'backup' | 'failed' }>;

/** Takes the backup unless one with this name exists. */
export async function makeSnapshot(
  snapshot: SnapshotDefinition,
  source: BackupSource,
  directory: string,
  files: ClusterFiles,
): Promise<SnapshotEnd> {
  const { name, encryptionKey, storeCa } = snapshot;
  const jobFiles = files.backupJob(name);
  if (encryptionKey !== '') writeFile(jobFiles.encryptionKey, encryptionKey, 0o600);
  if (storeCa !== '') writeFile(jobFiles.storeCa, storeCa);
  const task: BackupTask = {
    ...source,
    task: 'backup',
    backup: name,
    source: 'manual',
    store: storeOf(snapshot, directory, jobFiles.storeCa),
    encryptionKeyFile: encryptionKey === '' ? '' : jobFiles.encryptionKey,
  };
  writeFile(jobFiles.task, `${JSON.stringify(task, null, 2)}\n`);
  const child = spawn(
    process.execPath,
    ['--import', EXIT_WITH_PARENT, BACKUP_MAIN, jobFiles.task],
    {
      env: { ...process.env, ...snapshot.keys },
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  let end: SnapshotEnd = {
    type: 'failed',
    code: 'Failed',
    message: 'the backup job exited without a result',
  };
  for await (const line of createInterface({ input: child.stdout })) {
    const report = JSON.parse(line) as Report;
    if (report.type === 'backup' || report.type === 'failed') end = report;
  }
  return end;
}

function storeOf(
  { backups, storeCa }: SnapshotDefinition,
  directory: string,
  caFile: string,
): StoreLocation {
  const { store } = accessTo(backups);
  if (store.kind !== 'folder') return storeCa === '' ? store : { ...store, caFile };
  const { name = '', path = '' } = backups.volumeClaim ?? {};
  return { kind: 'folder', path: resolve(directory, `volume.${name}`, path) };
}
