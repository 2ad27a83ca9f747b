import { expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { parseArguments } from '#protocol/config/arguments.ts';
import type { Member } from '#control/topology/members.ts';
import type { ClusterContext } from './manifest.ts';
import { inputsHash, memberClaim, memberInputs, memberStatefulSet } from './member.ts';
import type { MemberChoices } from './member.ts';

const DATA: Member = { name: 'shop-0001-001', shard: '0001', kind: 'data', ordinal: 1 };
const LOG: Member = { name: 'shop-0001-l01', shard: '0001', kind: 'log', ordinal: 1 };

function context(spec: object = {}): ClusterContext {
  const metadata = { name: 'shop', namespace: 'app' };
  const object = { apiVersion: API_VERSION, kind: 'MemoryCluster', metadata, spec };
  const parsed = parseManifest('MemoryCluster', object);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return {
    name: 'shop',
    namespace: 'app',
    uid: 'uid-1',
    spec: parsed.value.spec,
    clusterDomain: 'cluster.local',
    operatorNamespace: 'holdfast-system',
    userId: 1000,
  };
}

function choices(changes: Partial<MemberChoices> = {}): MemberChoices {
  return {
    member: DATA,
    image: 'holdfast:1',
    zone: 'zone-a',
    zoneSpread: 'Required',
    claimGeneration: 1,
    resources: { requests: { cpu: '100m', memory: '512Mi' }, limits: { memory: '512Mi' } },
    maxmemoryBytes: 192 * 2 ** 20,
    maxResidentBytes: 0,
    oldSpaceMib: 320,
    ...changes,
  };
}

/** Returns the pod template of a member's StatefulSet, loosely typed for inspection. */
function template(spec: object, changes: Partial<MemberChoices> = {}) {
  const whole = context(spec);
  const all = choices(changes);
  const set = memberStatefulSet(whole, all.member, memberInputs(whole, all));
  return (set['spec'] as { template: { metadata: object; spec: PodSpec } }).template;
}

interface PodSpec {
  readonly affinity: { readonly nodeAffinity?: object };
  readonly volumes: readonly { readonly name: string; readonly secret?: { secretName: string } }[];
  readonly containers: readonly [{ readonly args: readonly string[]; readonly resources: object }];
  readonly [field: string]: unknown;
}

test('a member runs as the configured user ID, or as any non-root user if none is configured', () => {
  const security = (userId: number | null): object => {
    const whole = { ...context(), userId };
    const set = memberStatefulSet(whole, DATA, memberInputs(whole, choices()));
    const { template } = set['spec'] as { template: { spec: { securityContext: object } } };
    return template.spec.securityContext;
  };
  const always = {
    runAsNonRoot: true,
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  };
  const ids = { runAsUser: 12_345, runAsGroup: 12_345, fsGroup: 12_345 };
  expect(security(12_345)).toEqual({ ...always, ...ids });
  expect(security(null)).toEqual(always);
});

test('the StatefulSet of a data member is exactly that of the golden file', async () => {
  const whole = context();
  const inputs = memberInputs(whole, choices());
  const text = JSON.stringify(memberStatefulSet(whole, DATA, inputs), null, 2);
  await expect(`${text}\n`).toMatchFileSnapshot('testing/member.golden.json');
});

test('the claim of a member matches the snapshot', () => {
  const claim = {
    member: DATA,
    generation: 1,
    size: '1Gi',
    clusterId: 'id-1',
    notes: { 'holdfast.dev/member-id': 'a1b2' },
    zone: 'zone-a',
  };
  expect(memberClaim(context(), claim)).toMatchInlineSnapshot(`
    {
      "apiVersion": "v1",
      "kind": "PersistentVolumeClaim",
      "metadata": {
        "annotations": {
          "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
          "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
          "holdfast.dev/cluster-id": "id-1",
          "holdfast.dev/member-id": "a1b2",
          "holdfast.dev/zone": "zone-a",
        },
        "labels": {
          "app.kubernetes.io/component": "data",
          "app.kubernetes.io/instance": "shop",
          "app.kubernetes.io/managed-by": "holdfast-operator",
          "app.kubernetes.io/name": "holdfast",
          "holdfast.dev/cluster": "shop",
          "holdfast.dev/member": "shop-0001-001",
          "holdfast.dev/shard": "0001",
        },
        "name": "shop-0001-001-1",
        "namespace": "app",
      },
      "spec": {
        "accessModes": [
          "ReadWriteOnce",
        ],
        "resources": {
          "requests": {
            "storage": "1Gi",
          },
        },
      },
    }
  `);
  const spec = { storage: { reclaimPolicy: 'Delete', storageClassName: 'fast' } };
  expect(memberClaim(context(spec), claim)).toMatchObject({
    metadata: { ownerReferences: [{ uid: 'uid-1' }] },
    spec: { storageClassName: 'fast' },
  });
});

test('the node accepts the arguments of any member', () => {
  const specs = [
    {},
    { tlsEnabled: false },
    { durability: 'async', asyncLossBoundMs: 10, engineVersion: '6.2', engine: 'valkey' },
    { port: 7000, tls: { clientAuth: 'Required' } },
    { reads: 'log' },
    { ioPath: 'portable' },
    { maxConnections: 65_000, electionTimeoutMs: 2000, maxStallMs: 20_000 },
    { clusterMode: false },
  ];
  for (const spec of specs) {
    for (const member of [DATA, LOG]) {
      const { args } = template(spec, { member }).spec.containers[0];
      const own = args.slice(args.indexOf('/holdfast/dist/node/main.js') + 1);
      expect(parseArguments(own)).toHaveProperty('options');
    }
  }
});

test("only a member on the portable path overrides the image's malloc settings", () => {
  expect(template({}).spec.containers[0]).not.toHaveProperty('env');
  expect(template({ ioPath: 'portable' }).spec.containers[0]).toHaveProperty('env', [
    { name: 'GLIBC_TUNABLES', value: 'glibc.malloc.hugetlb=0' },
    { name: 'MALLOC_MMAP_THRESHOLD_', value: '16384' },
  ]);
});

test('a log member has no client certificate and no memory for keys', () => {
  const { spec } = template({}, { member: LOG });
  expect(spec.volumes.map((volume) => volume.name)).toEqual(['data', 'peer-tls', 'temporary']);
  expect(spec.containers[0].args.join(' ')).not.toMatch(/--maxmemory|--client-tls-dir/);
});

test("plaintext mounts no client certificate, and a user's Secret replaces the generated one", () => {
  const secretOf = (spec: object): string | undefined =>
    template(spec).spec.volumes.find((volume) => volume.name === 'client-tls')?.secret?.secretName;
  expect(secretOf({})).toBe('shop-tls');
  expect(secretOf({ tlsEnabled: false })).toBe(undefined);
  expect(secretOf({ tls: { secretName: 'mine' } })).toBe('mine');
});

test('the zone is required, preferred or unconstrained according to zoneSpread', () => {
  const affinity = (zoneSpread: MemberChoices['zoneSpread'], zone = 'zone-a') =>
    template({}, { zoneSpread, zone }).spec.affinity.nodeAffinity;
  expect(Object.keys(affinity('Required') ?? {})).toEqual([
    'requiredDuringSchedulingIgnoredDuringExecution',
  ]);
  expect(Object.keys(affinity('Preferred') ?? {})).toEqual([
    'preferredDuringSchedulingIgnoredDuringExecution',
  ]);
  expect(affinity('Disabled')).toBe(undefined);
  expect(affinity('Required', '')).toBe(undefined);
});

test("the user's scheduling, metadata and pull secrets reach the pod, and operator labels take precedence", () => {
  const { metadata, spec } = template({
    scheduling: {
      nodeSelector: { disk: 'fast' },
      tolerations: [{ key: 'db', effect: 'NoSchedule' }],
      priorityClassName: 'high',
    },
    podMetadata: { labels: { team: 'shop' }, annotations: { note: 'x' } },
    imagePullSecrets: [{ name: 'registry' }],
    serviceAccountName: 'backup',
  });
  expect(metadata).toMatchObject({
    labels: { team: 'shop', 'holdfast.dev/cluster': 'shop' },
    annotations: { note: 'x' },
  });
  expect(spec).toMatchObject({
    nodeSelector: { disk: 'fast' },
    tolerations: [{ key: 'db', operator: 'Equal', effect: 'NoSchedule' }],
    priorityClassName: 'high',
    imagePullSecrets: [{ name: 'registry' }],
    serviceAccountName: 'backup',
  });
});

test('a suspended cluster has no pods', () => {
  const whole = context({ suspend: true });
  const set = memberStatefulSet(whole, DATA, memberInputs(whole, choices()));
  expect(set['spec']).toMatchObject({ replicas: 0 });
});

test("the hash changes with a member's inputs and with nothing else", () => {
  const hash = (spec: object, changes: Partial<MemberChoices> = {}): string =>
    inputsHash(memberInputs(context(spec), choices(changes)));
  const before = hash({});
  expect(before).toMatch(/^[0-9a-f]{16}$/);
  for (const spec of [
    { description: 'other' },
    { numShards: 3 },
    { suspend: true },
    { paused: true },
    { aclName: 'mine' },
    { storage: { size: '2Gi' } },
    { service: { labels: { a: 'b' } } },
    { access: { from: [] } },
    { podMetadata: { labels: {} } },
  ]) {
    expect(hash(spec)).toBe(before);
  }
  const different = [
    hash({ engineVersion: '7.3' }),
    hash({ durability: 'async' }),
    hash({ reads: 'log' }),
    hash({ clusterMode: false }),
    hash({ podMetadata: { labels: { team: 'shop' } } }),
    hash({}, { image: 'holdfast:2' }),
    hash({}, { zone: 'zone-b' }),
    hash({}, { claimGeneration: 2 }),
    hash({}, { maxmemoryBytes: 2 ** 27 }),
    hash({}, { member: LOG }),
  ];
  expect(new Set([before, ...different]).size).toBe(different.length + 1);
});

test('the hash of a default member is stable, so that an upgrade does not restart every pod', () => {
  expect(inputsHash(memberInputs(context(), choices()))).toMatchInlineSnapshot(
    `"b9ff3e0be80eb343"`,
  );
});

test('members of both kinds mount the key of an encrypted cluster; without one nothing is mounted', () => {
  const spec = { storage: { encryption: { secretName: 'disk-key' } } };
  for (const member of [DATA, LOG]) {
    const { volumes, containers } = template(spec, { member }).spec;
    expect(volumes.find(({ name }) => name === 'encryption')?.secret?.secretName).toBe('disk-key');
    expect(containers[0].args.join(' ')).toContain('--encryption-key-file /encryption/key');
  }
  const plain = template({}).spec;
  expect(plain.volumes.map(({ name }) => name)).not.toContain('encryption');
  expect(plain.containers[0].args).not.toContain('--encryption-key-file');
});

test('only a data member above 27 GiB gets an address unit, in a variable that earlier versions ignore', () => {
  const containerOf = (gib: number, member = DATA) =>
    template({}, { member, maxmemoryBytes: gib * 2 ** 30 }).spec.containers[0];
  expect(containerOf(27)).not.toHaveProperty('env');
  expect(containerOf(92, LOG)).not.toHaveProperty('env');
  expect(containerOf(59)).toHaveProperty('env', [{ name: 'HOLDFAST_ADDRESS_UNIT', value: '16' }]);
  expect(containerOf(92)).toHaveProperty('env', [{ name: 'HOLDFAST_ADDRESS_UNIT', value: '32' }]);
  expect(containerOf(92).args).toHaveLength(containerOf(27).args.length);
});
