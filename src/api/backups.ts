/** Where backups lie: the same block in a MemoryCluster, in a Snapshot and in `restoreFrom`. */
import { objectName, requiredName } from './schema/blocks.ts';
import { rule } from './schema/rules.ts';
import type { Rule } from './schema/rules.ts';
import { choice, defaulted, flag, object, present, required, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

/** Folders with slashes between them; none begins with a dot. */
const FOLDERS = {
  maxLength: 512,
  pattern: '^([-_a-zA-Z0-9][-._a-zA-Z0-9]*(/[-_a-zA-Z0-9][-._a-zA-Z0-9]*)*)?$',
};

const volumeClaim = object('A volume, through its claim in the same namespace.', {
  name: requiredName('The name of the PersistentVolumeClaim.'),
  path: defaulted(text('A folder in the volume; its root when unset.', FOLDERS), ''),
});

const s3 = object('A bucket of S3, or of a store that speaks its protocol.', {
  bucket: required(
    text('The name of the bucket, which must exist.', {
      minLength: 1,
      maxLength: 255,
      pattern: '^[a-zA-Z0-9][-._a-zA-Z0-9]*$',
    }),
  ),
  prefix: defaulted(text('What all names in the bucket begin with, without a slash.', FOLDERS), ''),
  endpoint: defaulted(
    text('The URL of the store, such as https://minio.example:9000; AWS itself when unset.', {
      maxLength: 1024,
      pattern: '^(https?://[^ /]+(/[^ ]*)?)?$',
    }),
    '',
  ),
  region: defaulted(
    text('The region of the bucket.', { maxLength: 63, pattern: '^[-a-zA-Z0-9]*$' }),
    'us-east-1',
  ),
  pathStyle: defaulted(
    flag('Is the bucket a part of the path, as many stores want it, and not of the host name?'),
    false,
  ),
  secretName: objectName(
    'A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and AWS_SESSION_TOKEN if there is one. When unset ' +
      'the identity of the ServiceAccount counts.',
  ),
  serviceAccountName: objectName(
    'The ServiceAccount whose identity the store knows; when unset that of spec.serviceAccountName of the cluster.',
  ),
  caSecretName: objectName('A Secret with ca.crt, by which the certificate of the store is known.'),
  serverSideEncryption: defaulted(
    choice('Encryption by the store: AES256 or aws:kms; what the bucket says when unset.', [
      '',
      'AES256',
      'aws:kms',
    ]),
    '',
  ),
  kmsKeyId: defaulted(
    text('The key for aws:kms; that of the bucket when unset.', { maxLength: 2048 }),
    '',
  ),
});

const encryption = present(
  object('Encryption before anything leaves the cluster.', {
    secretName: objectName(
      'The Secret with the keys, in the form of storage.encryption. Without it a backup cannot be read.',
    ),
  }),
);

const places = { volumeClaim, s3, encryption };

/** A place for backups; without `volumeClaim` and `s3` it is none. */
export function backupPlace(description: string) {
  return present(object(description, places));
}

export const someBackupPlace = object('Where the backup lies.', places);

export type BackupPlace = ValueOf<typeof someBackupPlace>;

/** Is there a place at all? */
export function isPlace({ volumeClaim, s3 }: BackupPlace): boolean {
  return volumeClaim !== undefined || s3 !== undefined;
}

/** Is everything encrypted before it goes there? */
export function isEncrypted({ encryption }: BackupPlace): boolean {
  return encryption.secretName !== '';
}

/** For people. */
export function describePlace({ volumeClaim, s3 }: BackupPlace): string {
  if (s3 !== undefined) return `s3://${s3.bucket}${s3.prefix === '' ? '' : `/${s3.prefix}`}`;
  const { name = '', path = '' } = volumeClaim ?? {};
  return `volume claim ${name}${path === '' ? '' : `, folder ${path}`}`;
}

/** Not a claim and a bucket at a time in `field`. */
export function onePlaceRule<Field extends string>(
  id: string,
  field: Field,
): Rule<Readonly<Record<Field, BackupPlace>>> {
  return rule({
    id,
    name: 'OnePlace',
    field,
    cel: `!has(self.${field}) || !has(self.${field}.volumeClaim) || !has(self.${field}.s3)`,
    message: `${field} lie either in volumeClaim or in s3`,
    check: ({ [field]: place }) => place.volumeClaim === undefined || place.s3 === undefined,
  });
}
