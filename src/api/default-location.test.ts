import { expect, test } from 'vitest';
import { describeLocation } from './backups.ts';
import { parseDefaultLocation, withDefaultLocation } from './default-location.ts';
import { API_VERSION } from './kinds.ts';
import { describeErrors, parseManifest } from './schema/parse.ts';

const FOR_ALL = { s3: { bucket: 'all' }, encryption: { secretName: 'common-key' } };

test.for([
  ['nothing', {}, 's3://all', 'common-key'],
  ['a key alone', { encryption: { secretName: 'own-key' } }, 's3://all', 'own-key'],
  ['a location', { volumeClaim: { name: 'own' } }, 'volume claim own', ''],
] as const)(
  'the backup settings of a cluster override the default: %s',
  ([, backups, where, key]) => {
    const kind = 'MemoryCluster';
    const manifest = {
      apiVersion: API_VERSION,
      kind,
      metadata: { name: 'shop' },
      spec: { backups },
    };
    const location = parseDefaultLocation(FOR_ALL);
    const cluster = withDefaultLocation(
      parseManifest(kind, manifest),
      location.ok ? location.value : null,
    );
    if (!cluster.ok) throw new Error(describeErrors(cluster.errors));
    const found = cluster.value.spec.backups;
    expect([describeLocation(found), found.encryption.secretName]).toEqual([where, key]);
  },
);

test('an empty block sets no default location', () => {
  expect(parseDefaultLocation({})).toEqual({ ok: true, value: null });
});

test.for([
  [{ s3: {} }, 'backups.s3.bucket'],
  [{ s3: { bucket: 'all', regoin: 'x' } }, 'backups.s3.regoin'],
  [{ ...FOR_ALL, volumeClaim: { name: 'too' } }, 'OnePlace'],
] as const)('%j is rejected with an error that names the fault', ([backups, words]) => {
  const location = parseDefaultLocation(backups);
  expect(location.ok ? '' : describeErrors(location.errors)).toContain(words);
});
