/**
 * Resolves backup locations and gives child processes access to them. A location that names a PersistentVolumeClaim is
 * stored in the local folder `volume.<claim>`.
 */
import { resolve } from 'node:path';
import { type BackupLocation, bucketOf } from '#api/backups.ts';
import { effectiveLocation } from '#api/default-location.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import type { Access, StoreLocation } from '#protocol/backup/task.ts';
import { writeFile } from '#local/files.ts';
import type { Manifests } from '#local/manifest/manifest.ts';
import { accessTo, credentialKeys, isSameAccess } from '#control/resources/backup-location.ts';
import { ENCRYPTION_KEY, encryptionKeyProblem } from '#control/resources/encryption-key.ts';

/** A backup location with the content of its Secrets. */
export interface ResolvedLocation {
  readonly backups: BackupLocation;
  /** The bucket's credentials, as environment variables. */
  readonly keys: Readonly<Record<string, string>>;
  /** File contents; '' for none. */
  readonly encryptionKey: string;
  readonly storeCa: string;
}

/** The backup location of objects that set none: the folder `volume.backups`. */
export const DEFAULT_BACKUPS: BackupLocation = {
  volumeClaim: { name: 'backups', path: '' },
  encryption: { secretName: '' },
};

/** Returns the location of a cluster's log archive. */
export function archiveLocationOf(spec: MemoryClusterSpec): BackupLocation {
  return effectiveLocation(spec, DEFAULT_BACKUPS);
}

/** Returns null if archiving is off. */
export function resolveArchiveLocation(
  spec: MemoryClusterSpec,
  secrets: Manifests['secrets'],
  problem: (text: string) => void,
): ResolvedLocation | null {
  return archiveSettings(spec) && resolveLocation(archiveLocationOf(spec), secrets, problem);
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

/**
 * Writes the location's key and CA to `folder`, and returns the environment that a process needs with them.
 * @param directory the data folder.
 * @param prefix distinguishes the files and variables of a second location.
 */
export function grantAccess(
  { backups, keys, encryptionKey, storeCa }: ResolvedLocation,
  directory: string,
  folder: string,
  prefix = '',
): { readonly access: Access; readonly env: Readonly<Record<string, string>> } {
  const file = (name: string, content: string): string => {
    const path = resolve(folder, prefix + name);
    writeFile(path, content, 0o600);
    return path;
  };
  const encryptionKeyFile = encryptionKey === '' ? '' : file('key', encryptionKey);
  const { store } = accessTo(backups);
  if (store.kind === 'folder') {
    const { name = '', path: inVolume = '' } = backups.volumeClaim ?? {};
    const path = resolve(directory, `volume.${name}`, inVolume);
    return { access: { store: { ...store, path }, encryptionKeyFile }, env: {} };
  }
  const ca = storeCa === '' ? {} : { caFile: file('ca.crt', storeCa) };
  const isPrefixed = prefix !== '' && bucketOf(backups)?.secretName !== '';
  const variables = isPrefixed ? { variablePrefix: prefix } : {};
  return {
    access: { store: { ...store, ...ca, ...variables }, encryptionKeyFile },
    env: Object.fromEntries(Object.entries(keys).map(([key, value]) => [prefix + key, value])),
  };
}

/** The prefix of the files and variables of a location that a process needs only for switchover records. */
export const RECORD_PREFIX = 'RECORD_';

/** Returns the location that a process needs for switchover records beside `main`; null if `main` is enough. */
export function recordLocationOf(
  other: ResolvedLocation | null,
  main: ResolvedLocation | null,
): ResolvedLocation | null {
  if (other === null || main === null || isSameAccess(other.backups, main.backups)) return null;
  return { ...other, encryptionKey: '' };
}

/** Like {@link grantAccess}, for a result of {@link recordLocationOf}. */
export function grantRecordAccess(
  location: ResolvedLocation | null,
  directory: string,
  folder: string,
): { readonly store?: StoreLocation; readonly env: Readonly<Record<string, string>> } {
  if (location === null) return { env: {} };
  const { access, env } = grantAccess(location, directory, folder, RECORD_PREFIX);
  return { store: access.store, env };
}
