/**
 * What a courier needs to reach the place of a backup: the words for it in its task, and what its pod mounts and has in
 * its environment. One that copies has two of them.
 */
import type { Access, StorePlace } from '#backup/catalog/task.ts';
import { isEncrypted } from '#api/backups.ts';
import type { BackupPlace } from '#api/backups.ts';
import { ENCRYPTION_KEY } from './encryption-key.ts';
import { PATHS } from '#api/names.ts';
import { mount, secretVolume } from './pod-parts.ts';

const CA_FILE = 'ca.crt';

/** Which of the places of its courier one is. */
export type PlaceRole = 'only' | 'source' | 'target';

/** What stands before names of volumes, paths and variables. */
const BEFORE: Readonly<
  Record<PlaceRole, { readonly name: string; readonly path: string; readonly variable: string }>
> = {
  only: { name: '', path: '', variable: '' },
  source: { name: 'source-', path: PATHS.source, variable: 'SOURCE_' },
  target: { name: '', path: '', variable: 'TARGET_' },
};

/** Where the courier finds the store. */
export function accessTo(backups: BackupPlace, role: PlaceRole = 'only'): Access {
  const { path } = BEFORE[role];
  return {
    store: storeOf(backups, role),
    encryptionKeyFile: isEncrypted(backups) ? `${path}${PATHS.encryption}/${ENCRYPTION_KEY}` : '',
  };
}

function storeOf({ volumeClaim, s3 }: BackupPlace, role: PlaceRole): StorePlace {
  const before = BEFORE[role];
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
    // Keys that every store could see would come before the identity of the pod.
    ...(role === 'only' || s3.secretName === '' ? {} : { variablePrefix: before.variable }),
    ...(role === 'source' && s3.caSecretName !== ''
      ? { caFile: `${before.path}${PATHS.storeCa}/${CA_FILE}` }
      : {}),
  };
}

/** The store knows the cluster by its ServiceAccount, unless another is named. */
export function withIdentity(backups: BackupPlace, serviceAccountName: string): BackupPlace {
  const { s3 } = backups;
  if (s3 === undefined || s3.serviceAccountName !== '' || serviceAccountName === '') return backups;
  return { ...backups, s3: { ...s3, serviceAccountName } };
}

export interface PlaceParts {
  readonly volumes: readonly object[];
  readonly mounts: readonly object[];
  readonly environment: readonly object[];
}

/** Of the pod. */
export function placeParts(backups: BackupPlace, role: PlaceRole): PlaceParts {
  const { volumeClaim, s3, encryption } = backups;
  const before = BEFORE[role];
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

/** Credentials go where the AWS tools, or the courier, look for them, straight from the user's Secret. */
function environmentOf({ s3 }: BackupPlace, role: PlaceRole): readonly object[] {
  if (s3 === undefined) return [];
  const environment: object[] = [];
  const fromSecret = (key: string, optional: boolean): void => {
    const secretKeyRef = { name: s3.secretName, key, ...(optional ? { optional } : {}) };
    environment.push({ name: `${BEFORE[role].variable}${key}`, valueFrom: { secretKeyRef } });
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
