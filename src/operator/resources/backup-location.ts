/**
 * Translates a backup location into what a backup job needs to reach it: the description in its task, and its pod's
 * mounts and environment. A copy job has two locations.
 */
import { isEncrypted } from '#api/backups.ts';
import type { BackupLocation } from '#api/backups.ts';
import { PATHS } from '#api/names.ts';
import type { Access, StoreLocation } from '#backup/catalog/task.ts';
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

function storeOf({ volumeClaim, s3 }: BackupLocation, role: LocationRole): StoreLocation {
  const before = PREFIXES[role];
  if (s3 === undefined) {
    const root = `${before.path}${PATHS.backups}`;
    const path = volumeClaim?.path ?? '';
    return { kind: 'folder', path: path === '' ? root : `${root}/${path}` };
  }
  const { bucket, prefix, endpoint, region, pathStyle, serverSideEncryption, kmsKeyId } = s3;
  const at = { bucket, prefix, endpoint, region, pathStyle };
  return {
    kind: 's3',
    ...at,
    serverSideEncryption,
    kmsKeyId,
    // Unprefixed credentials would apply to both stores and override the pod's identity.
    ...(role === 'only' || s3.secretName === '' ? {} : { variablePrefix: before.variable }),
    ...(role === 'source' && s3.caSecretName !== ''
      ? { caFile: `${before.path}${PATHS.storeCa}/${CA_FILE}` }
      : {}),
  };
}

/** Uses the cluster's ServiceAccount to authenticate to the bucket, unless the location names another one. */
export function withIdentity(backups: BackupLocation, serviceAccountName: string): BackupLocation {
  const { s3 } = backups;
  if (s3 === undefined || s3.serviceAccountName !== '' || serviceAccountName === '') return backups;
  return { ...backups, s3: { ...s3, serviceAccountName } };
}

export interface LocationParts {
  readonly volumes: readonly object[];
  readonly mounts: readonly object[];
  readonly environment: readonly object[];
}

/** Returns the pod's volumes, mounts and environment for a location. */
export function locationParts(backups: BackupLocation, role: LocationRole): LocationParts {
  const { volumeClaim, s3, encryption } = backups;
  const before = PREFIXES[role];
  const volumes: object[] = [];
  const mounts: object[] = [];
  const addSecret = (part: string, secretName: string, path: string): void => {
    if (secretName === '') return;
    const name = `${before.name}${part}`;
    volumes.push(secretVolume(name, secretName));
    mounts.push(mount(name, `${before.path}${path}`, true));
  };
  addSecret('encryption', encryption.secretName, PATHS.encryption);
  addSecret('store-ca', s3?.caSecretName ?? '', PATHS.storeCa);
  if (s3 === undefined && volumeClaim !== undefined) {
    const name = `${before.name}backups`;
    volumes.push({ name, persistentVolumeClaim: { claimName: volumeClaim.name } });
    mounts.push(mount(name, `${before.path}${PATHS.backups}`, role === 'source'));
  }
  return { volumes, mounts, environment: environmentOf(backups, role) };
}

/** Passes credentials from the user's Secret directly to the variables that the AWS SDK or the backup job reads. */
function environmentOf({ s3 }: BackupLocation, role: LocationRole): readonly object[] {
  if (s3 === undefined) return [];
  const environment: object[] = [];
  const fromSecret = (key: string, optional: boolean): void => {
    const secretKeyRef = { name: s3.secretName, key, ...(optional ? { optional } : {}) };
    environment.push({ name: `${PREFIXES[role].variable}${key}`, valueFrom: { secretKeyRef } });
  };
  if (s3.secretName !== '') {
    fromSecret('AWS_ACCESS_KEY_ID', false);
    fromSecret('AWS_SECRET_ACCESS_KEY', false);
    fromSecret('AWS_SESSION_TOKEN', true);
  }
  if (s3.caSecretName !== '' && role !== 'source') {
    environment.push({ name: 'NODE_EXTRA_CA_CERTS', value: `${PATHS.storeCa}/${CA_FILE}` });
  }
  return environment;
}
