/** Tests the pod of a backup job: its mounts, its network access and its restrictions. */
import { expect, test } from 'vitest';
import type { BackupPods } from '#api/backup-pods.ts';
import type { BackupLocation } from '#api/backups.ts';
import { backupJobName } from '#api/names.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { podHash, podSettings, backupJobObjects, replayMemoryBytes } from './backup-job.ts';
import type { BackupJobRequest } from './backup-job.ts';
import { accessTo } from './backup-location.ts';

function location(backups: object): BackupLocation {
  const parsed = parseManifest('Snapshot', {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'Snapshot',
    metadata: { name: 'monday' },
    spec: { clusterName: 'shop', backups },
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.value.spec.backups;
}

function request(backups: BackupLocation): BackupJobRequest {
  return {
    name: 'monday-backup-12345678',
    namespace: 'app',
    sender: { apiVersion: 'holdfast.dev/v1alpha1', kind: 'Snapshot', name: 'monday', uid: 'u' },
    task: { task: 'list', ...accessTo(backups) },
    backups,
    visits: { cluster: 'shop', identity: { certificate: 'C', key: 'K', ca: 'A' } },
    image: 'holdfast:1',
    userId: 1000,
  };
}

interface Pod {
  readonly serviceAccountName?: string;
  readonly containers: readonly [
    {
      env?: { name: string }[];
      volumeMounts: { mountPath: string }[];
      resources: { limits: { memory: string } };
    },
  ];
  readonly volumes: readonly object[];
}

function podOf(made: BackupJobRequest): Pod {
  const [, , job] = backupJobObjects(made);
  return (job['spec'] as { template: { spec: Pod } }).template.spec;
}

function egressOf(made: BackupJobRequest): readonly object[] {
  const [, policy] = backupJobObjects(made);
  return (policy['spec'] as { egress: readonly object[] }).egress;
}

test('with a volume, the job can reach only DNS and the members of its cluster', () => {
  const made = request(
    location({ volumeClaim: { name: 'backups' }, encryption: { secretName: 'keys' } }),
  );
  expect(egressOf(made)).toEqual([
    { ports: expect.arrayContaining([{ port: 53, protocol: 'UDP' }]) },
    {
      ports: [{ port: 9443, protocol: 'TCP' }],
      to: [{ podSelector: { matchLabels: { 'holdfast.dev/cluster': 'shop' } } }],
    },
  ]);
  const { containers, volumes } = podOf(made);
  expect(containers[0].env).toBeUndefined();
  expect(containers[0].volumeMounts).toEqual([
    { name: 'errand', mountPath: '/errand', readOnly: true },
    { name: 'temporary', mountPath: '/tmp' },
    { name: 'encryption', mountPath: '/encryption', readOnly: true },
    { name: 'backups', mountPath: '/backups' },
  ]);
  expect(volumes).toContainEqual({
    name: 'backups',
    persistentVolumeClaim: { claimName: 'backups' },
  });
  expect(made.task).toMatchObject({ encryptionKeyFile: '/encryption/key' });
});

test("with a bucket, the credentials come only from the user's Secret", () => {
  const s3 = { bucket: 'b', secretName: 'keys', caSecretName: 'ca', serviceAccountName: 'aws' };
  const made = request(location({ s3 }));
  const { containers, serviceAccountName } = podOf(made);
  expect(serviceAccountName).toBe('aws');
  expect(containers[0].env?.map(({ name }) => name)).toEqual([
    'AWS_ACCESS_KEY_ID',
    'AWS_SECRET_ACCESS_KEY',
    'AWS_SESSION_TOKEN',
    'NODE_EXTRA_CA_CERTS',
  ]);
  expect(egressOf(made)).toEqual([{}]);
  const store = { to: [{ ipBlock: { cidr: '10.20.0.0/24' } }], ports: [{ port: 443 }] };
  expect(egressOf({ ...made, storeEgress: [store] })).toMatchObject([
    { ports: [{ port: 53 }, { port: 53 }, { port: 5353 }, { port: 5353 }] },
    { ports: [{ port: 9443 }] },
    store,
  ]);
  expect(made.task).toMatchObject({
    store: { kind: 's3', bucket: 'b', region: 'us-east-1', prefix: '', pathStyle: false },
  });
});

test('a copy job has separate credentials for each location and trusts the CAs of both', () => {
  const bucket = (name: string): BackupLocation =>
    location({ s3: { bucket: name, secretName: `${name}-keys`, caSecretName: `${name}-ca` } });
  const [target, source] = [bucket('there'), bucket('here')];
  const from = accessTo(source, 'source');
  const made: BackupJobRequest = {
    ...request(target),
    task: { task: 'copy', ...accessTo(target, 'target'), from, manifest: 'm', backup: 'b' },
    source,
    visits: null,
  };
  const { containers } = podOf(made);
  expect(containers[0].env?.map(({ name }) => name)).toEqual([
    'TARGET_AWS_ACCESS_KEY_ID',
    'TARGET_AWS_SECRET_ACCESS_KEY',
    'TARGET_AWS_SESSION_TOKEN',
    'NODE_EXTRA_CA_CERTS',
    'SOURCE_AWS_ACCESS_KEY_ID',
    'SOURCE_AWS_SECRET_ACCESS_KEY',
    'SOURCE_AWS_SESSION_TOKEN',
  ]);
  expect(containers[0].volumeMounts.slice(2)).toEqual([
    { name: 'store-ca', mountPath: '/tls/store', readOnly: true },
    { name: 'source-store-ca', mountPath: '/source/tls/store', readOnly: true },
  ]);
  const caFile = '/source/tls/store/ca.crt';
  expect(from.store).toMatchObject({ bucket: 'here', variablePrefix: 'SOURCE_', caFile });
});

test('a copy between volumes can reach only DNS and mounts its source read-only', () => {
  const source = location({ volumeClaim: { name: 'here' }, encryption: { secretName: 'key' } });
  const target = location({ volumeClaim: { name: 'there', path: 'far' } });
  const made: BackupJobRequest = { ...request(target), source, visits: null };
  expect(egressOf(made)).toHaveLength(1);
  const { containers, volumes } = podOf(made);
  expect(containers[0].volumeMounts.slice(2)).toEqual([
    { name: 'backups', mountPath: '/backups' },
    { name: 'source-encryption', mountPath: '/source/encryption', readOnly: true },
    { name: 'source-backups', mountPath: '/source/backups', readOnly: true },
  ]);
  expect(volumes).toContainEqual({
    name: 'source-backups',
    persistentVolumeClaim: { claimName: 'here' },
  });
  expect(accessTo(source, 'source').encryptionKeyFile).toBe('/source/encryption/key');
});

test('a copy within one claim mounts a single volume twice', () => {
  const source = location({ volumeClaim: { name: 'here' } });
  const { containers, volumes } = podOf({ ...request(source), source, visits: null });
  expect(containers[0].volumeMounts.slice(2)).toEqual([
    { name: 'backups', mountPath: '/backups' },
    { name: 'backups', mountPath: '/source/backups', readOnly: true },
  ]);
  expect(volumes.slice(2)).toEqual([
    { name: 'backups', persistentVolumeClaim: { claimName: 'here' } },
  ]);
});

test("selectors for a cluster's members do not match the job", () => {
  const [secret, policy, job] = backupJobObjects(
    request(location({ volumeClaim: { name: 'backups' } })),
  );
  const { template } = job['spec'] as { template: { metadata: { labels: object } } };
  for (const labels of [secret.metadata.labels, policy.metadata.labels, template.metadata.labels]) {
    expect(labels).not.toHaveProperty('holdfast.dev/cluster');
    expect(labels).toMatchObject({ 'app.kubernetes.io/managed-by': 'holdfast-operator' });
  }
});

test('the memory limit grows with the largest value that the job must hold, up to a cap', () => {
  const limitFor = (heldBytes: number): unknown => {
    const { containers } = podOf({
      ...request(location({ volumeClaim: { name: 'b' } })),
      heldBytes,
    });
    return containers[0].resources.limits.memory;
  };
  expect(limitFor(0)).toBe('384Mi');
  expect(limitFor(100 << 20)).toBe('684Mi');
  expect(limitFor(1e12)).toBe('4480Mi');
});

test("the job's name fits in a label and differs for another object with the same name", () => {
  const long = `${'a.'.repeat(120)}b`;
  const name = backupJobName(long, 'restore', '12345678-9abc');
  expect(name).toMatch(/^[a-z]([-a-z0-9]*[a-z0-9])?$/);
  expect(name.length).toBeLessThanOrEqual(57);
  expect(backupJobName('monday', 'backup', '12345678-9abc')).toBe('monday-backup-12345678');
  expect(backupJobName('monday', 'backup', '87654321-9abc')).not.toContain('12345678');
});

/** Returns the request for a bucket with credentials, in a cluster with this spec. */
function requestIn(spec: object): BackupJobRequest {
  const kind = 'MemoryCluster';
  const metadata = { name: 'shop' };
  const cluster = parseManifest(kind, {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind,
    metadata,
    spec,
  });
  if (!cluster.ok) throw new Error(JSON.stringify(cluster.errors));
  const made = request(location({ s3: { bucket: 'b', secretName: 'keys' } }));
  return { ...made, settings: podSettings(cluster.value.spec) };
}

test('backupPods adds metadata and variables, and overrides scheduling field by field', () => {
  const proxy = { name: 'HTTPS_PROXY', valueFrom: { secretKeyRef: { name: 'proxy', key: 'url' } } };
  const made = requestIn({
    scheduling: {
      nodeSelector: { pool: 'db' },
      tolerations: [{ key: 'db' }],
      priorityClassName: 'high',
    },
    backupPods: {
      podMetadata: { labels: { team: 'shop' }, annotations: { note: 'x' } },
      scheduling: { nodeSelector: { pool: 'batch' } },
      env: [proxy, { name: 'AWS_ACCESS_KEY_ID', value: 'other' }],
    },
  });
  const metadata = { labels: { team: 'shop' }, annotations: { note: 'x' } };
  expect(backupJobObjects(made)[2]).toMatchObject({ spec: { template: { metadata } } });
  const pod = podOf(made);
  expect(pod).toMatchObject({ nodeSelector: { pool: 'batch' }, tolerations: [{ key: 'db' }] });
  expect(pod).not.toHaveProperty('priorityClassName');
  expect(pod.containers[0].env?.slice(3)).toEqual([proxy]);
});

test.each([
  [{ limits: { cpu: 1 } }, { cpu: '50m', memory: '128Mi' }, { cpu: '1', memory: '384Mi' }],
  [
    { limits: { cpu: '20m', memory: '100Mi' } },
    { cpu: '20m', memory: '100Mi' },
    { cpu: '20m', memory: '100Mi' },
  ],
  [{ requests: { memory: '1Gi' } }, { cpu: '50m', memory: '1Gi' }, { memory: '1Gi' }],
])('the defaults adapt to backupPods.resources %j', (resources, requests, limits) => {
  const { containers } = podOf(requestIn({ backupPods: { resources } }));
  expect(containers[0].resources).toEqual({ requests, limits });
});

test('a job that replays or restores keys has the address unit of the members', () => {
  const GIB = 2 ** 30;
  const base = request(location({ volumeClaim: { name: 'backups' } }));
  const variablesOf = (task: object) =>
    podOf({ ...base, task: { ...base.task, ...task } }).containers[0].env;
  const unit = (value: string) => [{ name: 'HOLDFAST_ADDRESS_UNIT', value }];
  expect(variablesOf({ task: 'replay', memoryBytes: 27 * GIB })).toBeUndefined();
  expect(variablesOf({ task: 'replay', memoryBytes: 92 * GIB })).toEqual(unit('32'));
  expect(variablesOf({ task: 'check', maxmemoryBytes: 34 * GIB })).toEqual(unit('16'));
  expect(
    variablesOf({ task: 'check', maxmemoryBytes: 200 * GIB, maxResidentBytes: 20 * GIB }),
  ).toBeUndefined();

  const largePod = { resources: { requests: {}, limits: { memory: '100Gi' } } } as BackupPods;
  const replayGib = [1, 34].map((gib) => replayMemoryBytes(gib * GIB, largePod) / GIB);
  expect(replayGib).toEqual([27, 59]);
});

test('a tier volume is ephemeral and writable, and a change of it replaces the pod', () => {
  const base = request(location({ volumeClaim: { name: 'backups' } }));
  const tiered = { ...base, tierVolume: { size: '17Gi', storageClassName: 'nvme' } };
  const { volumes, containers } = podOf(tiered);
  const spec = { storageClassName: 'nvme', resources: { requests: { storage: '17Gi' } } };
  expect(volumes.at(-1)).toMatchObject({
    name: 'tier',
    ephemeral: { volumeClaimTemplate: { spec } },
  });
  expect(containers[0].volumeMounts.at(-1)).toEqual({ name: 'tier', mountPath: '/tier' });
  expect(podHash(tiered)).not.toBe(podHash(base));
});
