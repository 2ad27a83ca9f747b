/** Declares the backup location block that MemoryCluster, Snapshot and `restoreFrom` share. */
import { objectName, requiredName } from './schema/blocks.ts';
import { rule } from './schema/rules.ts';
import type { Rule } from './schema/rules.ts';
import { choice, defaulted, flag, object, present, required, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

/** Folder names separated by slashes. No name starts with a dot. */
const FOLDERS = {
  maxLength: 512,
  pattern: '^([-_a-zA-Z0-9][-._a-zA-Z0-9]*(/[-_a-zA-Z0-9][-._a-zA-Z0-9]*)*)?$',
};

const URL_OR_EMPTY = { maxLength: 1024, pattern: '^(https?://[^ /]+(/[^ ]*)?)?$' };

const bucket = required(
  text('The name of the bucket, which must exist.', {
    minLength: 1,
    maxLength: 255,
    pattern: '^[a-zA-Z0-9][-._a-zA-Z0-9]*$',
  }),
);
const prefix = defaulted(
  text('The prefix of all object names, without a leading or trailing slash.', FOLDERS),
  '',
);
const serviceAccountName = objectName(
  'The ServiceAccount that authenticates to the object store. Defaults to spec.serviceAccountName of the cluster.',
);
const caSecretName = objectName(
  'A Secret whose ca.crt verifies the certificate of the object store.',
);

const volumeClaim = object('Stores backups on a PersistentVolumeClaim in the same namespace.', {
  name: requiredName('The name of the PersistentVolumeClaim.'),
  path: defaulted(
    text('The folder on the volume. Defaults to the root of the volume.', FOLDERS),
    '',
  ),
});

const s3 = object('Stores backups in a bucket of Amazon S3 or an S3-compatible object store.', {
  bucket,
  prefix,
  endpoint: defaulted(
    text(
      'The URL of the object store, such as https://minio.example:9000. Defaults to Amazon S3.',
      URL_OR_EMPTY,
    ),
    '',
  ),
  region: defaulted(
    text('The region of the bucket.', { maxLength: 63, pattern: '^[-a-zA-Z0-9]*$' }),
    'us-east-1',
  ),
  pathStyle: defaulted(
    flag(
      'Use path-style URLs instead of putting the bucket in the host name. Many S3-compatible stores require this.',
    ),
    false,
  ),
  secretName: objectName(
    'A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally, AWS_SESSION_TOKEN. If unset, the ' +
      'identity of the ServiceAccount is used.',
  ),
  serviceAccountName,
  caSecretName,
  serverSideEncryption: defaulted(
    choice('Server-side encryption: AES256 or aws:kms. Defaults to the setting of the bucket.', [
      '',
      'AES256',
      'aws:kms',
    ]),
    '',
  ),
  kmsKeyId: defaulted(
    text('The KMS key for aws:kms. Defaults to the key of the bucket.', { maxLength: 2048 }),
    '',
  ),
});

const gcs = object('Stores backups in a bucket of Google Cloud Storage.', {
  bucket,
  prefix,
  endpoint: defaulted(
    text('The URL of the service. Defaults to https://storage.googleapis.com.', URL_OR_EMPTY),
    '',
  ),
  secretName: objectName(
    'A Secret whose GOOGLE_CREDENTIALS contains the JSON key of a service account. If unset, the workload identity of ' +
      'the ServiceAccount is used.',
  ),
  serviceAccountName,
  caSecretName,
});

const azure = object('Stores backups in a container of Azure Blob Storage.', {
  account: required(
    text('The name of the storage account.', {
      minLength: 3,
      maxLength: 24,
      pattern: '^[a-z0-9]+$',
    }),
  ),
  container: required(
    text('The name of the container, which must exist.', {
      minLength: 3,
      maxLength: 63,
      pattern: '^[a-z0-9][-a-z0-9]*[a-z0-9]$',
    }),
  ),
  prefix,
  endpoint: defaulted(
    text(
      'The URL of the storage account. Defaults to https://ACCOUNT.blob.core.windows.net.',
      URL_OR_EMPTY,
    ),
    '',
  ),
  secretName: objectName(
    'A Secret with AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN. If unset, the workload identity of the ' +
      'ServiceAccount is used.',
  ),
  serviceAccountName,
  caSecretName,
});

const encryption = present(
  object('Encrypts the backup before it leaves the cluster.', {
    secretName: objectName(
      'The Secret with the keys, in the same format as for storage.encryption. The backup cannot be read without it. ' +
        'If unset, a backup uses the key of its cluster, and a copy uses the key of the original.',
    ),
    plaintext: flag(
      'If true and secretName is unset, the backup is not encrypted even if its source is.',
    ),
  }),
);

const locationFields = { volumeClaim, s3, gcs, azure, encryption };

/** The fields of a location that name an object store. */
export const BUCKET_KINDS = ['s3', 'gcs', 'azure'] as const;
/** A location sets at most one of these fields. */
const LOCATION_KINDS = ['volumeClaim', ...BUCKET_KINDS] as const;

/** Declares a backup location field. The location is unset if it has neither a volume claim nor a bucket. */
export function backupLocation(description: string) {
  return present(object(description, locationFields));
}

export const optionalBackupLocation = object('The location of the backup.', locationFields);

export type BackupLocation = ValueOf<typeof optionalBackupLocation>;

/** Returns the number of volume claims and buckets that the location sets. */
export function locationCount(location: BackupLocation): number {
  return LOCATION_KINDS.filter((kind) => location[kind] !== undefined).length;
}

/** Returns CEL for {@link locationCount} of the location at `path`, which must be present. */
export function locationCountCel(path: string): string {
  return `(${LOCATION_KINDS.map((kind) => `(has(${path}.${kind}) ? 1 : 0)`).join(' + ')})`;
}

/** Returns whether the location is set. */
export function hasLocation(location: BackupLocation): boolean {
  return locationCount(location) > 0;
}

/** The settings that all kinds of object stores have. */
export type BucketAccess = Pick<
  ValueOf<typeof s3>,
  'secretName' | 'serviceAccountName' | 'caSecretName'
>;

/** Returns undefined for a volume claim and for an unset location. */
export function bucketOf(location: BackupLocation): BucketAccess | undefined {
  return location.s3 ?? location.gcs ?? location.azure;
}

/** Returns whether backups are encrypted before they are sent to the location. */
export function isEncrypted({ encryption }: BackupLocation): boolean {
  return encryption.secretName !== '';
}

export type Encryption = BackupLocation['encryption'];

/** Returns whether the field names a key or asks for plaintext. */
export function isChosen({ secretName, plaintext }: Encryption): boolean {
  return secretName !== '' || plaintext === true;
}

/** Gives a location that makes no choice of its own the key of `source`, so that no omission decrypts data. */
export function withKeyOf(
  source: { readonly encryption: Encryption },
  location: BackupLocation,
): BackupLocation {
  if (isChosen(location.encryption)) return location;
  return { ...location, encryption: { secretName: source.encryption.secretName } };
}

/** Returns where a Snapshot stores its backup. It takes the place and the key from its cluster unless it sets them. */
export function snapshotLocation(own: BackupLocation, ofCluster: BackupLocation): BackupLocation {
  return withKeyOf(
    ofCluster,
    hasLocation(own) ? own : { ...ofCluster, encryption: own.encryption },
  );
}

/** Returns why a new cluster with this `storage` must not get the data of an encrypted backup or archive, or ''. */
export function whyNotPlaintext({ encryption }: { readonly encryption: Encryption }): string {
  return isChosen(encryption)
    ? ''
    : 'the source of the data is encrypted, but the volumes would not be: set storage.encryption.secretName, or set storage.encryption.plaintext to true';
}

/** Formats the location for messages and status. */
export function describeLocation({ volumeClaim, s3, gcs, azure }: BackupLocation): string {
  const url = (start: string, rest: string): string => (rest === '' ? start : `${start}/${rest}`);
  if (s3 !== undefined) return url(`s3://${s3.bucket}`, s3.prefix);
  if (gcs !== undefined) return url(`gs://${gcs.bucket}`, gcs.prefix);
  if (azure !== undefined) return url(`azure://${azure.account}/${azure.container}`, azure.prefix);
  const { name = '', path = '' } = volumeClaim ?? {};
  return `volume claim ${name}${path === '' ? '' : `, folder ${path}`}`;
}

/** Returns the rule that `field` sets at most one volume claim or bucket. */
export function oneLocationRule<Field extends string>(
  id: string,
  field: Field,
): Rule<Readonly<Record<Field, BackupLocation>>> {
  return rule({
    id,
    name: 'OnePlace',
    field,
    cel: `!has(self.${field}) || ${locationCountCel(`self.${field}`)} <= 1`,
    message: `${field} must set only one of volumeClaim, s3, gcs and azure`,
    check: ({ [field]: location }) => locationCount(location) <= 1,
  });
}
