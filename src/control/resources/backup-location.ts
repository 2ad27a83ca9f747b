/**
 * Translates a backup location into what a backup job needs to reach it: the description in its task, and its pod's
 * mounts and environment. A copy job has two locations.
 */
import { BUCKET_KINDS, bucketOf, hasLocation, isEncrypted } from '#api/backups.ts';
import type { BackupLocation } from '#api/backups.ts';
import { PATHS } from '#api/names.ts';
import type { Access, StoreLocation } from '#protocol/backup/task.ts';
import { contentHash } from './content-hash.ts';
import { ENCRYPTION_KEY } from './encryption-key.ts';
import { mount, secretVolume } from './pod-parts.ts';

const CA_FILE = 'ca.crt';

/** The role of a location in its backup job. */
export type LocationRole = 'only' | 'source' | 'target';

/** Prefixes of volume names, paths and environment variables. */
const PREFIXES: Readonly<
  Record<LocationRole, { readonly name: string; readonly path: string; readonly variable: string }>
> = {
  only: { name: '', path: '', variable: '' },
  source: { name: 'source-', path: PATHS.source, variable: 'SOURCE_' },
  target: { name: '', path: '', variable: 'TARGET_' },
};

/** Returns the description of the store for the job's task. */
export function accessTo(backups: BackupLocation, role: LocationRole = 'only'): Access {
  const { path } = PREFIXES[role];
  return {
    store: storeOf(backups, role),
    encryptionKeyFile: isEncrypted(backups) ? `${path}${PATHS.encryption}/${ENCRYPTION_KEY}` : '',
  };
}

function storeOf(backups: BackupLocation, role: LocationRole): StoreLocation {
  const { volumeClaim, s3, gcs, azure } = backups;
  const { secretName = '', caSecretName = '' } = bucketOf(backups) ?? {};
  const before = PREFIXES[role];
  const access = {
    // Unprefixed credentials would apply to both stores and override the pod's identity.
    ...(role === 'only' || secretName === '' ? {} : { variablePrefix: before.variable }),
    ...(role === 'source' && caSecretName !== ''
      ? { caFile: `${before.path}${PATHS.storeCa}/${CA_FILE}` }
      : {}),
  };
  if (s3 !== undefined) {
    const { bucket, prefix, endpoint, region, pathStyle, serverSideEncryption, kmsKeyId } = s3;
    const at = { bucket, prefix, endpoint, region, pathStyle };
    return { kind: 's3', ...at, serverSideEncryption, kmsKeyId, ...access };
  }
  if (gcs !== undefined) {
    const { bucket, prefix, endpoint: serviceUrl } = gcs;
    return { kind: 'gcs', bucket, prefix, serviceUrl, ...access };
  }
  if (azure !== undefined) {
    const { account, container: bucket, prefix, endpoint: serviceUrl } = azure;
    return { kind: 'azure', account, bucket, prefix, serviceUrl, ...access };
  }
  const root = `${before.path}${PATHS.backups}`;
  const path = volumeClaim?.path ?? '';
  return { kind: 'folder', path: path === '' ? root : `${root}/${path}` };
}

/** Uses the cluster's ServiceAccount to authenticate to the bucket, unless the location names another one. */
export function withIdentity(backups: BackupLocation, serviceAccountName: string): BackupLocation {
  const kind = BUCKET_KINDS.find((one) => backups[one]?.serviceAccountName === '');
  if (kind === undefined || serviceAccountName === '') return backups;
  return { ...backups, [kind]: { ...backups[kind], serviceAccountName } };
}

/** True if both name the same place with the same credentials. */
export function isSameAccess(one: BackupLocation, other: BackupLocation): boolean {
  return contentHash(withoutEncryption(one)) === contentHash(withoutEncryption(other));
}

function withoutEncryption(backups: BackupLocation): BackupLocation {
  return { ...backups, encryption: { secretName: '' } };
}

/**
 * Returns a location that a pod needs only for switchover records, beside `main`; null if `main` is enough. A pod has
 * one ServiceAccount, and `main` has the first claim to it.
 */
export function recordLocation(other: BackupLocation, main: BackupLocation): BackupLocation | null {
  if (!hasLocation(other) || isSameAccess(other, main)) return null;
  const kind = BUCKET_KINDS.find((one) => other[one] !== undefined);
  if (kind === undefined || bucketOf(main)?.secretName !== '') return withoutEncryption(other);
  return withoutEncryption({ ...other, [kind]: { ...other[kind], serviceAccountName: '' } });
}

/** Returns the pod labels that the locations need. Azure's webhook gives a token only to pods with its label. */
export function locationLabels(
  ...locations: readonly (BackupLocation | undefined)[]
): Readonly<Record<string, string>> {
  const usesAzureIdentity = locations.some((location) => location?.azure?.secretName === '');
  return usesAzureIdentity ? { 'azure.workload.identity/use': 'true' } : {};
}

export interface LocationParts {
  readonly volumes: readonly object[];
  readonly mounts: readonly object[];
  readonly environment: readonly object[];
}

/**
 * Returns the pod's volumes, mounts and environment for a location. The source of a copy also needs its `target`.
 * @param isOptional true if the pod must start even without the location's Secrets
 */
export function locationParts(
  backups: BackupLocation,
  role: LocationRole,
  target?: BackupLocation,
  isOptional = false,
): LocationParts {
  const { volumeClaim, encryption } = backups;
  const bucket = bucketOf(backups);
  const before = PREFIXES[role];
  const volumes: object[] = [];
  const mounts: object[] = [];
  const addSecret = (part: string, secretName: string, path: string): void => {
    if (secretName === '') return;
    const name = `${before.name}${part}`;
    volumes.push(secretVolume(name, secretName, isOptional));
    mounts.push(mount(name, `${before.path}${path}`, true));
  };
  addSecret('encryption', encryption.secretName, PATHS.encryption);
  addSecret('store-ca', bucket?.caSecretName ?? '', PATHS.storeCa);
  if (bucket === undefined && volumeClaim !== undefined) {
    // The kubelet never starts a pod that has two volumes for one claim.
    const isShared = target?.volumeClaim?.name === volumeClaim.name;
    const name = `${(isShared ? PREFIXES.target : before).name}backups`;
    if (!isShared) volumes.push({ name, persistentVolumeClaim: { claimName: volumeClaim.name } });
    mounts.push(mount(name, `${before.path}${PATHS.backups}`, role === 'source'));
  }
  return { volumes, mounts, environment: environmentOf(backups, role, isOptional) };
}

export interface CredentialKey {
  /** The key in the location's Secret, and the environment variable that receives its value. */
  readonly key: string;
  readonly optional: boolean;
}

/** Returns the keys of the location's Secret; none if it names no Secret. */
export function credentialKeys(backups: BackupLocation): readonly CredentialKey[] {
  if ((bucketOf(backups)?.secretName ?? '') === '') return [];
  const needed = (key: string): CredentialKey => ({ key, optional: false });
  const allowed = (key: string): CredentialKey => ({ key, optional: true });
  if (backups.s3 !== undefined) {
    return [
      needed('AWS_ACCESS_KEY_ID'),
      needed('AWS_SECRET_ACCESS_KEY'),
      allowed('AWS_SESSION_TOKEN'),
    ];
  }
  if (backups.gcs !== undefined) return [needed('GOOGLE_CREDENTIALS')];
  // The backup job reports an error if it has neither.
  return [allowed('AZURE_STORAGE_KEY'), allowed('AZURE_STORAGE_SAS_TOKEN')];
}

/** Passes credentials from the user's Secret directly to the variables that the backup job reads. */
function environmentOf(
  backups: BackupLocation,
  role: LocationRole,
  isOptional: boolean,
): readonly object[] {
  const { secretName = '', caSecretName = '' } = bucketOf(backups) ?? {};
  const environment: object[] = credentialKeys(backups).map(({ key, optional }) => {
    const secretKeyRef = {
      name: secretName,
      key,
      ...((optional || isOptional) && { optional: true }),
    };
    return { name: `${PREFIXES[role].variable}${key}`, valueFrom: { secretKeyRef } };
  });
  if (caSecretName !== '' && role !== 'source') {
    environment.push({ name: 'NODE_EXTRA_CA_CERTS', value: `${PATHS.storeCa}/${CA_FILE}` });
  }
  return environment;
}
