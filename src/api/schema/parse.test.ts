import { expect, test } from 'vitest';
import { aclSpec } from '#api/acl.ts';
import { inactiveFields } from '#api/inactive.ts';
import { API_VERSION, KINDS } from '#api/kinds.ts';
import type { Kind, MemoryCluster } from '#api/kinds.ts';
import { describeErrors, parseManifest } from './parse.ts';
import type { FieldError } from './parse.ts';
import { RULE_SAMPLES } from './testing/rule-samples.ts';
import type { RuleSample } from './testing/valid-samples.ts';

function manifest(kind: Kind, spec: unknown, name = 'sample'): object {
  return { apiVersion: API_VERSION, kind, metadata: { name }, spec };
}

function cluster(spec: unknown): MemoryCluster {
  const parsed = parseManifest('MemoryCluster', manifest('MemoryCluster', spec));
  if (!parsed.ok) throw new Error(describeErrors(parsed.errors));
  return parsed.value;
}

function errorsOf(sample: RuleSample): readonly FieldError[] {
  const { kind, spec, name, previous } = sample;
  let options = {};
  if (previous !== undefined) {
    const before = parseManifest(kind, manifest(kind, previous, name));
    if (!before.ok) throw new Error(describeErrors(before.errors));
    options = { previous: before.value };
  }
  const parsed = parseManifest(kind, manifest(kind, spec, name), options);
  return parsed.ok ? [] : parsed.errors;
}

test.each(RULE_SAMPLES)('the parser returns the expected result for $title', (sample) => {
  const { refusedBy, field } = sample;
  const expected = refusedBy === null ? [] : [{ rule: refusedBy, field }];
  expect(errorsOf(sample).map(({ rule, field }) => ({ rule, field }))).toEqual(expected);
});

test('restoreFrom can be removed after the restore, and corrected after a refusal', () => {
  const from = { clusterName: 'shop', time: 'latest' };
  const accepts = (
    restoreFrom: object | undefined,
    status: object,
    old: object | undefined,
  ): boolean => {
    const previous = { ...cluster({ restoreFrom: old }), status } as MemoryCluster;
    return parseManifest('MemoryCluster', manifest('MemoryCluster', { restoreFrom }), { previous })
      .ok;
  };
  const statuses = [
    { phase: 'creating' },
    { phase: 'restore-failed', restore: { manifest: '' } },
    { phase: 'restore-failed', restore: { manifest: 'shop/id/temporary.json' } },
    { phase: 'available' },
  ];
  const results = (to: object | undefined): boolean[] =>
    statuses.map((one) => accepts(to, one, from));
  expect(results(undefined)).toEqual([false, false, false, true]);
  expect(results({ clusterName: 'shop', beforeFlush: true })).toEqual([false, true, false, false]);
  expect(results({ ...from, clusterName: 'other' })).toEqual([false, true, false, false]);
  expect(statuses.filter((one) => accepts(from, one, undefined))).toEqual([]);
});

test('every rule has a sample that it rejects', () => {
  const refused = new Set(RULE_SAMPLES.map((sample) => sample.refusedBy));
  const rules = Object.values(KINDS).flatMap(({ rootRules, updateRules = [], specRules }) => [
    ...updateRules,
    ...rootRules,
    ...specRules,
  ]);
  const unproved = rules.map(({ id, name }) => `${id} ${name}`).filter((id) => !refused.has(id));
  // U1 is the same rule as A1 and N1 under another ID.
  expect(unproved).toEqual(['U1 Name']);
});

test('a minimal cluster gets every documented default', () => {
  expect(cluster({ numShards: 1 }).spec).toMatchInlineSnapshot(`
    {
      "access": {},
      "aclName": "",
      "asyncLossBoundMs": 1000,
      "autoMinorVersionUpgrade": true,
      "backupCopies": {
        "encryption": {
          "secretName": "",
        },
      },
      "backups": {
        "encryption": {
          "secretName": "",
        },
      },
      "changeCaptures": [],
      "clusterMode": true,
      "deletionProtection": false,
      "description": "",
      "durability": "sync",
      "engine": "redis",
      "engineVersion": "7.2",
      "finalSnapshotName": "",
      "image": "",
      "imagePullSecrets": [],
      "ioPath": "auto",
      "maintenanceWindow": "",
      "nodeType": "",
      "numReplicasPerShard": 1,
      "numShards": 1,
      "parameterGroupName": "",
      "parameters": {},
      "paused": false,
      "podMetadata": {
        "annotations": {},
        "labels": {},
      },
      "port": 6379,
      "reads": "lease",
      "resources": {
        "limits": {},
        "requests": {},
      },
      "scheduling": {
        "nodeSelector": {},
        "priorityClassName": "",
        "tolerations": [],
      },
      "securityGroupIds": [],
      "service": {
        "annotations": {},
        "labels": {},
      },
      "serviceAccountName": "",
      "snapshotName": "",
      "snapshotRetentionLimit": 0,
      "snapshotSchedule": "",
      "snapshotTimeZone": "",
      "snapshotVerifyDays": 0,
      "snapshotWindow": "",
      "storage": {
        "adoptClusterId": "",
        "encryption": {
          "secretName": "",
        },
        "reclaimPolicy": "Retain",
        "size": "1Gi",
      },
      "subnetGroupName": "",
      "suspend": false,
      "tls": {
        "caOverlapSeconds": 120,
        "extraNames": [],
        "secretName": "",
      },
      "tlsEnabled": true,
      "topology": {
        "zones": [],
      },
      "transactionLog": {
        "copies": 3,
        "resources": {
          "limits": {},
          "requests": {},
        },
        "storage": {},
      },
    }
  `);
});

test('an explicit value overrides the default, but null and absent fields do not', () => {
  const { spec } = cluster({ numReplicasPerShard: 0, port: null, storage: { size: 2048 } });
  expect(spec.numReplicasPerShard).toBe(0);
  expect(spec.port).toBe(6379);
  expect(spec.storage.size).toBe('2048');
  expect(spec.storage.reclaimPolicy).toBe('Retain');
});

test('an unknown field is an error in a file and is ignored in an object from the API server', () => {
  const object = manifest('MemoryCluster', { numShard: 3, tls: { issuer: 'x' } });
  const parsed = parseManifest('MemoryCluster', object);
  expect(parsed.ok ? [] : parsed.errors.map((error) => `${error.field} ${error.rule}`)).toEqual([
    'spec.tls.issuer unknown',
    'spec.numShard unknown',
  ]);
  expect(parseManifest('MemoryCluster', object, { unknownFields: 'ignore' }).ok).toBe(true);
});

test('a wrong kind, a wrong version or a missing name is an error', () => {
  const errors = [
    manifest('User', {}),
    { ...manifest('MemoryCluster', {}), apiVersion: 'v1' },
    { ...manifest('MemoryCluster', {}), metadata: {} },
    { ...manifest('MemoryCluster', {}), spec: undefined },
    7,
  ].map((object) => {
    const parsed = parseManifest('MemoryCluster', object);
    return parsed.ok ? '' : describeErrors(parsed.errors);
  });
  expect(errors).toEqual([
    'kind: must be MemoryCluster (kind)',
    'apiVersion: must be holdfast.dev/v1alpha1 (apiVersion)',
    'metadata.name: is required (required)',
    'spec: is required (required)',
    ': must be an object (type)',
  ]);
});

test('a status is parsed leniently: missing lists are empty, and an invalid status is dropped', () => {
  const object = { ...manifest('MemoryCluster', {}), status: { phase: 'available', future: 1 } };
  const parsed = parseManifest('MemoryCluster', object);
  expect(parsed.ok && parsed.value.status).toMatchObject({
    phase: 'available',
    shards: [],
    conditions: [],
  });
  const broken = { ...object, status: { phase: 'no such phase' } };
  const again = parseManifest('MemoryCluster', broken);
  expect(again.ok && again.value.status).toBe(undefined);
});

test('a list declares its maximum length', () => {
  expect(aclSpec.schema).toMatchObject({ fields: { userNames: { schema: { maxItems: 100 } } } });
});

test('fields without effect are reported when they are set', () => {
  expect(inactiveFields(cluster({}).spec)).toEqual([]);
  const { spec } = cluster({
    subnetGroupName: 'mine',
    topology: { zones: ['a'] },
    snapshotRetentionLimit: 7,
    snapshotWindow: '03:00-04:00',
  });
  expect(inactiveFields(spec)).toEqual([
    'subnetGroupName',
    'snapshotRetentionLimit',
    'snapshotWindow',
  ]);
});

test('a parameter may be an unquoted integer, unless a double cannot hold it', () => {
  const parametersOf = (value: unknown): unknown => {
    const spec = { parameters: { timeout: value } };
    const manifest = {
      apiVersion: API_VERSION,
      kind: 'MemoryCluster',
      metadata: { name: 'a' },
      spec,
    };
    const parsed = parseManifest('MemoryCluster', manifest);
    return parsed.ok ? parsed.value.spec.parameters : describeErrors(parsed.errors);
  };
  expect([0, -1, '300'].map(parametersOf)).toEqual([
    { timeout: '0' },
    { timeout: '-1' },
    { timeout: '300' },
  ]);
  for (const value of [2 ** 53, 1.5, true])
    expect(parametersOf(value)).toContain('put the value in quotes');
});

test.each<[string, object]>([
  ['open access', { external: { type: 'NodePort' }, aclName: 'open-access' }],
  [
    'an invalid host template',
    { aclName: 'apps', external: { type: 'NodePort', hostTemplate: '{{ .Pod }}' } },
  ],
])(
  'a cluster that already has external with %s can be read and updated, but not created',
  (_, spec) => {
    const object = {
      apiVersion: 'holdfast.dev/v1alpha1',
      kind: 'MemoryCluster',
      metadata: { name: 'shop' },
      spec,
    };
    const stored = parseManifest('MemoryCluster', object, { unknownFields: 'ignore' });
    if (!stored.ok) throw new Error('the operator cannot read the cluster');
    const updated = { ...object, spec: { ...spec, numShards: 2 } };
    expect(parseManifest('MemoryCluster', updated, { previous: stored.value }).ok).toBe(true);
    expect(parseManifest('MemoryCluster', object, { mayExist: true }).ok).toBe(true);
    expect(parseManifest('MemoryCluster', object).ok).toBe(false);
  },
);
