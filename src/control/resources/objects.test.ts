import { checkServerIdentity } from 'node:tls';
import type { PeerCertificate } from 'node:tls';
import { assert, property, stringMatching } from 'fast-check';
import { expect, test } from 'vitest';
import { API_VERSION } from '#api/kinds.ts';
import {
  caConfigMapName,
  caSecretName,
  claimGeneration,
  claimName,
  clientHost,
  connectionSecretName,
  disruptionBudgetName,
  identityConfigMapName,
  memberDnsNames,
  memberHost,
  memberServiceHost,
  nodesServiceName,
  peerDnsNames,
  peerTlsSecretName,
  podName,
  primaryServiceName,
  servingNames,
  servingSecretName,
} from '#api/names.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { isName } from '#api/schema/rules.ts';
import { clusterMembers, shardName } from '#control/topology/members.ts';
import type { ClusterContext } from './manifest.ts';
import { replicaSelector, selectorText } from './manifest.ts';
import { disruptionBudget, networkPolicy, reachableFrom, serviceAccount } from './policies.ts';
import {
  caConfigMap,
  caSecret,
  connectionSecret,
  identityConfigMap,
  peerTlsSecret,
  servingSecret,
} from './secrets.ts';
import { memberService, services } from './services.ts';

function context(spec: object = {}): ClusterContext {
  const object = {
    apiVersion: API_VERSION,
    kind: 'MemoryCluster',
    metadata: { name: 'shop' },
    spec,
  };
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

const clusterNames = stringMatching(/^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$/).filter(isName);

test("every object name fits Kubernetes' limits, even for the longest cluster name", async () => {
  const shapes = { numShards: 500, numReplicasPerShard: 0, transactionLog: { copies: 7 } };
  await assert(
    property(clusterNames, (cluster) => {
      const members = clusterMembers(cluster, shapes).slice(-7);
      const labels = [
        nodesServiceName(cluster),
        primaryServiceName(cluster),
        servingSecretName(cluster),
        caSecretName(cluster, 'client'),
        connectionSecretName(cluster),
        caConfigMapName(cluster),
        identityConfigMapName(cluster, shardName(500)),
        disruptionBudgetName(cluster, shardName(500)),
        ...members.flatMap((member) => [
          podName(member.name),
          claimName(member.name, 99_999_999),
          // A StatefulSet labels its pods with its name and a hash.
          `${member.name}-5d8f7c9b64`,
        ]),
      ];
      for (const name of labels) {
        expect(name.length).toBeLessThanOrEqual(63);
        expect(name).toMatch(/^[a-z]([-a-z0-9]*[a-z0-9])?$/);
      }
      for (const { name } of members) {
        expect(peerTlsSecretName(cluster, name).length).toBeLessThanOrEqual(253);
      }
    }),
    { numRuns: 20 },
  );
});

test("a claim's generation is parsed only from a claim of that member", () => {
  expect(claimGeneration('shop-0001-001', claimName('shop-0001-001', 12))).toBe(12);
  expect(claimGeneration('shop-0001-001', 'shop-0001-0012-1')).toBe(undefined);
  expect(claimGeneration('shop-0001-001', 'shop-0001-001-x')).toBe(undefined);
});

test('host names are stable DNS names', () => {
  const cluster = context();
  expect(clientHost(cluster)).toBe('shop.app.svc.cluster.local');
  const host = memberHost(cluster, 'shop-0001-001');
  expect(host).toBe('shop-0001-001-0.shop-nodes.app.svc.cluster.local');
  expect(peerDnsNames(cluster, { name: 'shop-0001-001' })).toContain(host);
});

/** True if a client that connects to `host` accepts the certificate of a cluster with `numShards` shards. */
function isTrusted(host: string, numShards = 1): boolean {
  const cluster = context({ numShards });
  const names = servingNames(cluster, clusterMembers('shop', cluster.spec)).map((name) =>
    /^[0-9.]+$|:/.test(name) ? `IP Address:${name}` : `DNS:${name}`,
  );
  const certificate = { subject: { CN: '' }, subjectaltname: names.join(', ') };
  return checkServerIdentity(host, certificate as PeerCertificate) === undefined;
}

test('the certificate is valid for every DNS name of the cluster, and for port-forward', () => {
  for (const service of ['shop', 'shop-primary', 'shop-0001-002', 'shop-0001-002-0.shop-nodes']) {
    for (const rest of ['', '.app', '.app.svc', '.app.svc.cluster.local']) {
      expect([service + rest, isTrusted(service + rest)]).toEqual([service + rest, true]);
    }
  }
  for (const host of ['localhost', '127.0.0.1', '::1']) expect(isTrusted(host)).toBe(true);
});

test('the certificate is valid for no other name in the namespace', () => {
  const others = ['web', 'web.app', 'web.app.svc.cluster.local', 'shop.other', 'shop-0001-l01-0'];
  expect(others.filter((host) => isTrusted(host))).toEqual([]);
});

test('the certificate of a large cluster omits the short member names to stay small', () => {
  expect(isTrusted('shop-0030-002-0.shop-nodes', 30)).toBe(true);
  expect(isTrusted('shop-0001-001-0.shop-nodes', 31)).toBe(false);
  expect(isTrusted('shop-0031-002-0.shop-nodes.app', 31)).toBe(true);
});

test('all Services use the requested IP family policy, and set none by default', () => {
  const policies = (service: object): unknown[] => {
    const whole = context({ service });
    const [member] = clusterMembers('shop', whole.spec);
    const all = [...services(whole), memberService(whole, member)];
    return all.map(({ spec }) => (spec as { ipFamilyPolicy?: string }).ipFamilyPolicy);
  };
  const both = 'PreferDualStack';
  expect(policies({ ipFamilyPolicy: both })).toEqual([both, both, both, both]);
  expect(new Set(policies({}))).toEqual(new Set([undefined]));
});

test('the Services are exactly those of the golden file', async () => {
  const made = services(context({ service: { annotations: { a: 'b' } } }));
  await expect(`${JSON.stringify(made, null, 2)}\n`).toMatchFileSnapshot(
    'testing/services.golden.json',
  );
});

test("a member's Service selects only its pod, ready or not, and the certificate names it", () => {
  const cluster = context();
  const members = clusterMembers('shop', { ...cluster.spec, numShards: 2 });
  const { metadata, spec } = memberService(cluster, members[1]);
  expect(metadata.name).toBe('shop-0001-002');
  expect(spec).toEqual({
    type: 'ClusterIP',
    publishNotReadyAddresses: true,
    selector: { 'holdfast.dev/cluster': 'shop', 'holdfast.dev/member': 'shop-0001-002' },
    ports: [
      { name: 'tcp-redis', port: 6379, protocol: 'TCP', targetPort: 'tcp-redis' },
      { name: 'tcp-sentinel', port: 26379, protocol: 'TCP', targetPort: 26379 },
    ],
  });
  expect(memberDnsNames(cluster, members)).toContain(memberServiceHost(cluster, 'shop-0001-002'));
});

test('member names are omitted from a certificate that they would make too large for clients', () => {
  const cluster = context();
  const many = clusterMembers('shop', { ...cluster.spec, numShards: 250 });
  expect(memberDnsNames(cluster, many)).toHaveLength(500);
  expect(memberDnsNames({ ...cluster, namespace: 'n'.repeat(63) }, many)).toEqual([]);
});

test('only a cluster with one shard has a primary Service', () => {
  const names = services(context({ numShards: 2 })).map((service) => service.metadata.name);
  expect(names).toEqual(['shop', 'shop-nodes']);
});

test('a cluster with one shard exposes the Sentinel port, unless that is its client port', () => {
  const open = (spec: object): unknown[] => {
    const whole = context(spec);
    const [clients] = services(whole);
    const { ports } = clients['spec'] as { ports: { port: number }[] };
    const { ingress } = networkPolicy(whole)['spec'] as {
      ingress: { ports: { port: number }[]; from?: object }[];
    };
    const admitted = ingress.filter(({ ports: [{ port }] }) => port === 6379 || port === 26379);
    return [ports.map(({ port }) => port), admitted.map(({ ports: [{ port }] }) => port)];
  };
  expect(open({})).toEqual([
    [6379, 26379],
    [6379, 26379],
  ]);
  expect(open({ numShards: 2 })).toEqual([[6379], [6379]]);
  expect(open({ port: 26379 })).toEqual([[26379], [26379]]);
  expect(open({ access: { from: [] } })).toEqual([[6379, 26379], []]);
});

test('with access.from, redis-cli in a member pod can still follow redirects', () => {
  const policy = networkPolicy(context({ access: { from: [{ namespaceSelector: {} }] } }));
  const { ingress } = policy['spec'] as { ingress: object[] };
  expect(ingress).toContainEqual({
    ports: [{ port: 6379, protocol: 'TCP' }],
    from: [{ podSelector: { matchLabels: { 'holdfast.dev/cluster': 'shop' } } }],
  });
});

test('the disruption budget allows one unavailable voter per shard', () => {
  expect(disruptionBudget(context(), '0001', 3)).toMatchInlineSnapshot(`
    {
      "apiVersion": "policy/v1",
      "kind": "PodDisruptionBudget",
      "metadata": {
        "labels": {
          "app.kubernetes.io/instance": "shop",
          "app.kubernetes.io/managed-by": "holdfast-operator",
          "app.kubernetes.io/name": "holdfast",
          "holdfast.dev/cluster": "shop",
          "holdfast.dev/shard": "0001",
        },
        "name": "shop-0001",
        "namespace": "app",
        "ownerReferences": [
          {
            "apiVersion": "holdfast.dev/v1alpha1",
            "blockOwnerDeletion": true,
            "controller": true,
            "kind": "MemoryCluster",
            "name": "shop",
            "uid": "uid-1",
          },
        ],
      },
      "spec": {
        "minAvailable": 2,
        "selector": {
          "matchLabels": {
            "holdfast.dev/cluster": "shop",
            "holdfast.dev/shard": "0001",
          },
        },
      },
    }
  `);
});

test('the network policy matches the snapshot', () => {
  expect(networkPolicy(context())).toMatchInlineSnapshot(`
    {
      "apiVersion": "networking.k8s.io/v1",
      "kind": "NetworkPolicy",
      "metadata": {
        "annotations": {
          "kubernetes.io/description": "Admits clients from namespace app, if the network plugin enforces NetworkPolicies; otherwise anywhere.",
        },
        "labels": {
          "app.kubernetes.io/instance": "shop",
          "app.kubernetes.io/managed-by": "holdfast-operator",
          "app.kubernetes.io/name": "holdfast",
          "holdfast.dev/cluster": "shop",
        },
        "name": "shop",
        "namespace": "app",
        "ownerReferences": [
          {
            "apiVersion": "holdfast.dev/v1alpha1",
            "blockOwnerDeletion": true,
            "controller": true,
            "kind": "MemoryCluster",
            "name": "shop",
            "uid": "uid-1",
          },
        ],
      },
      "spec": {
        "ingress": [
          {
            "from": [
              {
                "podSelector": {},
              },
            ],
            "ports": [
              {
                "port": 6379,
                "protocol": "TCP",
              },
            ],
          },
          {
            "from": [
              {
                "podSelector": {},
              },
            ],
            "ports": [
              {
                "port": 26379,
                "protocol": "TCP",
              },
            ],
          },
          {
            "from": [
              {
                "podSelector": {
                  "matchLabels": {
                    "holdfast.dev/cluster": "shop",
                  },
                },
              },
            ],
            "ports": [
              {
                "port": 16379,
                "protocol": "TCP",
              },
            ],
          },
          {
            "from": [
              {
                "podSelector": {
                  "matchLabels": {
                    "holdfast.dev/cluster": "shop",
                  },
                },
              },
            ],
            "ports": [
              {
                "port": 16380,
                "protocol": "TCP",
              },
            ],
          },
          {
            "ports": [
              {
                "port": 9121,
                "protocol": "TCP",
              },
            ],
          },
          {
            "from": [
              {
                "podSelector": {
                  "matchLabels": {
                    "holdfast.dev/courier-of": "shop",
                  },
                },
              },
              {
                "namespaceSelector": {
                  "matchLabels": {
                    "kubernetes.io/metadata.name": "holdfast-system",
                  },
                },
                "podSelector": {
                  "matchLabels": {
                    "app.kubernetes.io/name": "holdfast-operator",
                  },
                },
              },
            ],
            "ports": [
              {
                "port": 9443,
                "protocol": "TCP",
              },
            ],
          },
        ],
        "podSelector": {
          "matchLabels": {
            "holdfast.dev/cluster": "shop",
          },
        },
        "policyTypes": [
          "Ingress",
        ],
      },
    }
  `);
});

test('the policy admits the namespace, any source or the listed peers', () => {
  const client = (spec: object, admitsAnySource = false): unknown => {
    const policy = networkPolicy(context(spec), { admitsAnySource });
    const { ingress } = policy['spec'] as {
      ingress: { ports: { port: number }[]; from?: unknown }[];
    };
    const rule = ingress.find(({ ports }) => ports[0].port === 6379);
    return rule === undefined ? 'none' : (rule.from ?? 'anyone');
  };
  expect(client({})).toEqual([{ podSelector: {} }]);
  expect(client({}, true)).toBe('anyone');
  expect(client({ access: { from: [] } }, true)).toBe('none');
  const from = [
    { namespaceSelector: {} },
    { podSelector: { matchLabels: { app: 'web' } }, ipBlock: null },
    { ipBlock: { cidr: '10.0.0.0/8', except: [] } },
  ];
  expect(client({ access: { from } })).toEqual([
    { namespaceSelector: {} },
    { podSelector: { matchLabels: { app: 'web' } } },
    { ipBlock: { cidr: '10.0.0.0/8' } },
  ]);
});

test('the description of allowed clients does not claim that the policy is enforced', () => {
  const described = (spec: object): string => reachableFrom(context(spec), false);
  const condition = 'if the network plugin enforces NetworkPolicies; otherwise anywhere';
  expect(described({})).toBe(`namespace app, ${condition}`);
  expect(reachableFrom(context(), true)).toBe('anywhere');
  expect(described({ access: { from: [] } })).toBe(`nowhere (access.from: no peers), ${condition}`);
  expect(described({ access: { from: [{ namespaceSelector: {} }] } })).toBe(
    `the peers in access.from, ${condition}`,
  );
});

test('an operator outside this Kubernetes can reach the admin port', () => {
  const policy = networkPolicy({ ...context(), operatorNamespace: '' });
  expect(JSON.stringify(policy)).toContain('{"ports":[{"port":9443,"protocol":"TCP"}]}');
});

test('a ServiceAccount without a token is created unless the user supplies one', () => {
  expect(serviceAccount(context())).toMatchObject({
    metadata: { name: 'shop' },
    automountServiceAccountToken: false,
  });
  expect(serviceAccount(context({ serviceAccountName: 'mine' }))).toBe(undefined);
});

const ANONYMOUS = { ca: '', login: null, external: undefined };

test('Secrets hold certificates and connection details', () => {
  const pair = { certificate: 'CERT', key: 'KEY' };
  const identity = { ...pair, ca: 'CA' };
  const member = { name: 'shop-0001-001', shard: '0001', kind: 'data', ordinal: 1 } as const;
  const secrets = [
    caSecret(context(), 'peer', pair),
    servingSecret(context(), { ...identity, isCopy: false, otherCa: '', since: '' }),
    peerTlsSecret(context(), member, identity),
    connectionSecret(context(), { ...ANONYMOUS, ca: 'CA' }),
    connectionSecret(context({ numShards: 2, tlsEnabled: false }), ANONYMOUS),
  ];
  const shown = secrets.map(({ metadata, data }) => [metadata.name, decoded(data)]);
  expect(shown).toEqual([
    ['shop-peer-ca', { 'tls.crt': 'CERT', 'tls.key': 'KEY' }],
    ['shop-tls', { 'tls.crt': 'CERT', 'tls.key': 'KEY', 'ca.crt': 'CA' }],
    ['shop-peer-tls-shop-0001-001', { 'tls.crt': 'CERT', 'tls.key': 'KEY', 'ca.crt': 'CA' }],
    [
      'shop-connection',
      {
        host: 'shop.app.svc.cluster.local',
        port: '6379',
        type: 'redis',
        provider: 'holdfast',
        ssl: 'true',
        uri: 'rediss://shop.app.svc.cluster.local:6379',
        primaryHost: 'shop-primary.app.svc.cluster.local',
        primaryUri: 'rediss://shop-primary.app.svc.cluster.local:6379',
        'ca.crt': 'CA',
      },
    ],
    [
      'shop-connection',
      {
        host: 'shop.app.svc.cluster.local',
        port: '6379',
        type: 'redis',
        provider: 'holdfast',
        ssl: 'false',
        uri: 'redis://shop.app.svc.cluster.local:6379',
      },
    ],
  ]);
});

test('the identity of a shard is immutable', () => {
  const record = { clusterId: 'id-1', shard: '0001' };
  expect(identityConfigMap(context(), '0001', record)).toMatchObject({
    metadata: { name: 'shop-0001-identity' },
    immutable: true,
    data: { 'record.json': '{"clusterId":"id-1","shard":"0001"}' },
  });
  expect(caConfigMap(context(), 'CA')).toMatchObject({ data: { 'ca.crt': 'CA' } });
});

test('every object is owned by the cluster', () => {
  const owned = [
    ...services(context()),
    disruptionBudget(context(), '0001', 3),
    networkPolicy(context()),
    caConfigMap(context(), ''),
    identityConfigMap(context(), '0001', {}),
    connectionSecret(context(), ANONYMOUS),
  ];
  for (const { metadata } of owned) {
    expect(metadata).toMatchObject({
      namespace: 'app',
      ownerReferences: [{ kind: 'MemoryCluster', uid: 'uid-1', controller: true }],
    });
    expect(metadata.labels).toMatchObject({ 'holdfast.dev/cluster': 'shop' });
  }
});

test('the selector of the scale subresource is text', () => {
  expect(selectorText(replicaSelector('shop', '0001'))).toBe(
    'holdfast.dev/cluster=shop,holdfast.dev/shard=0001,holdfast.dev/role=replica',
  );
});

function decoded(data: unknown): Record<string, string> {
  const entries = Object.entries(data as Record<string, string>);
  return Object.fromEntries(entries.map(([key, text]) => [key, atob(text)]));
}
