/** Tests how backup locations reach a backup job or a companion. */
import { expect, test } from 'vitest';
import { type BackupLocation, bucketOf, describeLocation } from '#api/backups.ts';
import { parseDefaultLocation } from '#api/default-location.ts';
import { bucketUrl, parseLocation } from '#protocol/backup/location.ts';
import {
  accessTo,
  locationLabels,
  locationParts,
  recordLocation,
  withIdentity,
} from './backup-location.ts';
import { identitiesOf } from './backup-pod.ts';

const GCS = { bucket: 'backups', prefix: 'a/b' };
const AZURE = { account: 'shop', container: 'backups', prefix: 'a/b' };

function location(backups: object): BackupLocation {
  const parsed = parseDefaultLocation(backups);
  if (!parsed.ok || parsed.value === null) throw new Error(JSON.stringify(parsed));
  return parsed.value;
}

test.for([
  [{ gcs: GCS }, 'gs://backups/a/b'],
  [{ azure: AZURE }, 'azure://shop/backups/a/b'],
] as const)('the status and the CLI name %j by the same URL', ([backups, url]) => {
  const { store } = accessTo(location(backups));
  expect(describeLocation(location(backups))).toBe(url);
  expect(store.kind !== 'folder' && bucketUrl(store)).toBe(url);
  expect(store).toMatchObject(
    parseLocation(`${url}/`, { endpoint: '', region: '' }) ?? { kind: 'none' },
  );
});

test.for([
  'gcs://backups',
  'az://backups',
  'azure://shop',
  'https://host/backups',
  'gs://',
  's3:/backups',
  's3://backups/a/../b',
])('%s is rejected instead of being used as a folder', (url) =>
  expect(parseLocation(url, { endpoint: '', region: '' })).toBeNull(),
);

test('a copy between two stores reads the credentials of each from its own variables', () => {
  const source = location({ gcs: { ...GCS, secretName: 'google', caSecretName: 'ca' } });
  const target = location({ azure: { ...AZURE, secretName: 'azure' } });
  expect(accessTo(source, 'source').store).toMatchObject({
    variablePrefix: 'SOURCE_',
    caFile: '/source/tls/store/ca.crt',
  });
  expect(locationParts(source, 'source').environment).toEqual([
    {
      name: 'SOURCE_GOOGLE_CREDENTIALS',
      valueFrom: { secretKeyRef: { name: 'google', key: 'GOOGLE_CREDENTIALS' } },
    },
  ]);
  expect(accessTo(target, 'target').store).toMatchObject({ variablePrefix: 'TARGET_' });
  expect(locationParts(target, 'target').environment).toMatchObject([
    { name: 'TARGET_AZURE_STORAGE_KEY', valueFrom: { secretKeyRef: { optional: true } } },
    { name: 'TARGET_AZURE_STORAGE_SAS_TOKEN', valueFrom: { secretKeyRef: { optional: true } } },
  ]);
  expect(locationLabels(target, source)).toEqual({});
});

test("without a Secret, a location uses the cluster's ServiceAccount, and Azure gets its pod label", () => {
  const [gcs, azure] = [location({ gcs: GCS }), location({ azure: AZURE })];
  for (const backups of [gcs, azure]) {
    expect(bucketOf(withIdentity(backups, 'shop'))?.serviceAccountName).toBe('shop');
    expect(locationParts(backups, 'only')).toEqual({ volumes: [], mounts: [], environment: [] });
  }
  expect(locationLabels(gcs, undefined)).toEqual({});
  expect(locationLabels(gcs, azure)).toEqual({ 'azure.workload.identity/use': 'true' });
});

function bucket(s3: object, more: object = {}): BackupLocation {
  return location({ s3: { bucket: 'east', ...s3 }, ...more });
}

test('a second location is needed for another place or other credentials, but not for another key', () => {
  const main = bucket({ secretName: 'keys' });
  const encryption = { secretName: 'other-key' };
  expect(recordLocation(bucket({ secretName: 'keys' }, { encryption }), main)).toBeNull();
  for (const s3 of [{ secretName: 'read-only' }, { secretName: 'keys', prefix: 'west' }])
    expect(recordLocation(bucket(s3, { encryption }), main)).toEqual(bucket(s3));
});

test.each([
  [{ serviceAccountName: 'main' }, ['main']],
  [{}, []],
  [{ secretName: 'keys' }, ['other']],
])('a second location does not change the identity that %j uses', (s3, identities) => {
  const backups = bucket(s3);
  const source = recordLocation(bucket({ bucket: 'west', serviceAccountName: 'other' }), backups);
  expect(source && identitiesOf({ backups, source })).toEqual(identities);
});
