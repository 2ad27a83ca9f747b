import { expect, test } from 'vitest';
import { withDefaultLocation } from '#api/default-location.ts';
import type { Kind } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import type { ObservedSnapshot } from './step.ts';
import { backupJobInput, copyJobInput } from './task.ts';

const [EAST, WEST] = ['east', 'west'].map((bucket) => ({ s3: { bucket } }));
const key = (secretName: string) => ({ encryption: { secretName } });
const PLAINTEXT = { encryption: { plaintext: true } };
const SHARD = { name: '0001', slots: ['0-16383'], state: 'available', bootstrapped: true };

function parsed<K extends Kind>(kind: K, spec: object, status: object = {}) {
  const metadata = { name: 'shop', namespace: 'app' };
  const result = parseManifest(kind, {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind,
    metadata,
    spec,
    status,
  });
  if (!result.ok) throw new Error(JSON.stringify(result.errors));
  return result;
}

test.each([
  ['the key of the volumes', { backups: EAST, storage: key('disks') }, {}, 'disks'],
  [
    'the key for backups',
    { backups: { ...EAST, ...key('own') }, storage: key('disks') },
    {},
    'own',
  ],
  ["its cluster's key in another bucket", { backups: { ...EAST, ...key('own') } }, WEST, 'own'],
  ["its own key in its cluster's bucket", { backups: EAST }, key('single'), 'single'],
  [
    'no key if the cluster asks for that',
    { backups: { ...EAST, ...PLAINTEXT }, storage: key('disks') },
    {},
    '',
  ],
  ['no key if the Snapshot asks for that', { backups: EAST, storage: key('disks') }, PLAINTEXT, ''],
])('a backup uses %s', (_, spec, backups, secretName) => {
  const cluster = withDefaultLocation(
    parsed('MemoryCluster', spec, { clusterId: 'id', shards: [SHARD] }),
    null,
  );
  const { value } = parsed('Snapshot', { clusterName: 'shop', backups });
  const input = backupJobInput(value, { cluster, clusterDomain: 'local' } as ObservedSnapshot);
  expect(input).toMatchObject({ backups: key(secretName) });
});

test.each([
  [{}, 'original'],
  [key('other'), 'other'],
  [PLAINTEXT, ''],
])('a copy of an encrypted backup with %j uses the key "%s"', (encryption, secretName) => {
  const status = {
    backups: { ...EAST, ...key('original') },
    manifest: 'm',
    completedAt: '2026-01-01T00:00:00Z',
  };
  const source = parsed('Snapshot', { clusterName: 'shop' }, status);
  const { value } = parsed('Snapshot', { copyOf: 'first', backups: { ...WEST, ...encryption } });
  expect(copyJobInput(value, source, null)).toMatchObject({
    backups: { ...WEST, ...key(secretName) },
  });
});
