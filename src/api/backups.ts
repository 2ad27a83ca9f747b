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

const volumeClaim = object('Stores backups on a PersistentVolumeClaim in the same namespace.', {
  name: requiredName('The name of the PersistentVolumeClaim.'),
  path: defaulted(
    text('The folder on the volume. Defaults to the root of the volume.', FOLDERS),
    '',
  ),
});

const s3 = object('Stores backups in a bucket of Amazon S3 or an S3-compatible object store.', {
  bucket: required(
    text('The name of the bucket, which must exist.', {
      minLength: 1,
      maxLength: 255,
      pattern: '^[a-zA-Z0-9][-._a-zA-Z0-9]*$',
    }),
  ),
  prefix: defaulted(
    text('The prefix of all object names, without a leading or trailing slash.', FOLDERS),
    '',
  ),
  endpoint: defaulted(
    text(
      'The URL of the object store, such as https://minio.example:9000. Defaults to Amazon S3.',
      {
        maxLength: 1024,
        pattern: '^(https?://[^ /]+(/[^ ]*)?)?$',
      },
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
  serviceAccountName: objectName(
    'The ServiceAccount that authenticates to the object store. Defaults to spec.serviceAccountName of the cluster.',
  ),
  caSecretName: objectName('A Secret whose ca.crt verifies the certificate of the object store.'),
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

const encryption = present(
  object('Encrypts the backup before it leaves the cluster.', {
    secretName: objectName(
      'The Secret with the keys, in the same format as for storage.encryption. The backup cannot be read without it.',
    ),
  }),
);

const locationFields = { volumeClaim, s3, encryption };

/** Declares a backup location field. The location is unset if it has neither `volumeClaim` nor `s3`. */
export function backupLocation(description: string) {
  return present(object(description, locationFields));
}

export const optionalBackupLocation = object('The location of the backup.', locationFields);

export type BackupLocation = ValueOf<typeof optionalBackupLocation>;

/** Returns whether the location is set. */
export function hasLocation({ volumeClaim, s3 }: BackupLocation): boolean {
  return volumeClaim !== undefined || s3 !== undefined;
}

/** Returns whether backups are encrypted before they are sent to the location. */
export function isEncrypted({ encryption }: BackupLocation): boolean {
  return encryption.secretName !== '';
}

/** Formats the location for messages and status. */
export function describeLocation({ volumeClaim, s3 }: BackupLocation): string {
  if (s3 !== undefined) return `s3://${s3.bucket}${s3.prefix === '' ? '' : `/${s3.prefix}`}`;
  const { name = '', path = '' } = volumeClaim ?? {};
  return `volume claim ${name}${path === '' ? '' : `, folder ${path}`}`;
}

/** Returns the rule that `field` must not set both a volume claim and a bucket. */
export function oneLocationRule<Field extends string>(
  id: string,
  field: Field,
): Rule<Readonly<Record<Field, BackupLocation>>> {
  return rule({
    id,
    name: 'OnePlace',
    field,
    cel: `!has(self.${field}) || !has(self.${field}.volumeClaim) || !has(self.${field}.s3)`,
    message: `${field} must set only one of volumeClaim and s3`,
    check: ({ [field]: location }) =>
      location.volumeClaim === undefined || location.s3 === undefined,
  });
}
