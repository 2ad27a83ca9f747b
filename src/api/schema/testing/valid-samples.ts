/** The sample objects that all validation rules must accept. rule-samples.ts adds the invalid ones. */
import type { Kind } from '#api/kinds.ts';
import type { Json } from '#api/object.ts';

export type Spec = Readonly<Record<string, Json>>;

export interface RuleSample {
  readonly title: string;
  readonly kind: Kind;
  /** Default: `sample`. */
  readonly name?: string;
  readonly spec: Spec;
  /** The previous spec, for transition rules. */
  readonly previous?: Spec;
  /** The rule that rejects the sample, as in `FieldError.rule`; null if the sample is valid. */
  readonly refusedBy: string | null;
  /** The field that the error names, for rejected samples. */
  readonly field?: string;
}

export const CLAIM = { name: 'backups' };
export const BUCKET = { bucket: 'backups' };

export const VALID_SAMPLES: readonly RuleSample[] = [
  { title: 'the minimal cluster', kind: 'MemoryCluster', spec: { numShards: 1 }, refusedBy: null },
  {
    title: 'load balancers with all settings',
    kind: 'MemoryCluster',
    spec: {
      aclName: 'apps',
      external: {
        type: 'LoadBalancer',
        hostTemplate: '{member}.{cluster}-{namespace}.example.com',
        labels: { team: 'shop' },
        annotations: { 'external-dns.alpha.kubernetes.io/hostname': '{host}' },
        loadBalancerClass: 'example.com/internal',
        loadBalancerSourceRanges: ['203.0.113.0/24', '2001:db8::/32'],
        externalTrafficPolicy: 'Local',
      },
    },
    refusedBy: null,
  },
  { title: 'an empty spec', kind: 'MemoryCluster', spec: {}, refusedBy: null },
  {
    title: 'unset fields as null, empty strings and empty objects',
    kind: 'MemoryCluster',
    spec: {
      description: '',
      nodeType: '',
      parameters: {},
      snapshotName: '',
      snapshotWindow: '',
      image: '',
      resources: {},
      external: null,
      imagePullSecrets: [],
      transactionLog: { copies: 3, resources: {}, storage: { size: null } },
      storage: { storageClassName: null, adoptClusterId: '', encryption: { secretName: '' } },
      topology: { zoneSpread: null, zones: [] },
      scheduling: { nodeSelector: {}, tolerations: [], priorityClassName: '' },
      podMetadata: { labels: {}, annotations: {} },
      tls: { issuerRef: null, secretName: '', extraNames: [], clientAuth: 'None' },
      access: { from: null },
      service: { annotations: {}, labels: {} },
    },
    refusedBy: null,
  },
  {
    title: 'exactly 500 data members',
    kind: 'MemoryCluster',
    spec: { numShards: 250, numReplicasPerShard: 1 },
    refusedBy: null,
  },
  {
    title: 'plaintext with users',
    kind: 'MemoryCluster',
    spec: { tlsEnabled: false, aclName: 'apps' },
    refusedBy: null,
  },
  {
    title: 'a memory limit alone, cpu as a number',
    kind: 'MemoryCluster',
    spec: { resources: { requests: { cpu: 1 }, limits: { memory: '1Gi' } } },
    refusedBy: null,
  },
  {
    title: 'peers of every kind',
    kind: 'MemoryCluster',
    spec: {
      access: {
        from: [
          { podSelector: {} },
          { podSelector: {}, namespaceSelector: { matchLabels: { team: 'shop' } } },
          { ipBlock: { cidr: '10.0.0.0/8', except: ['10.1.0.0/16'] } },
          {
            namespaceSelector: {
              matchExpressions: [
                { key: 'team', operator: 'NotIn', values: ['guests'] },
                { key: 'team', operator: 'Exists' },
              ],
            },
          },
        ],
      },
    },
    refusedBy: null,
  },
  {
    title: 'a changed description',
    kind: 'MemoryCluster',
    spec: { description: 'after' },
    previous: { description: 'before' },
    refusedBy: null,
  },
  {
    title: 'a standalone cluster whose description changes',
    kind: 'MemoryCluster',
    spec: { clusterMode: false, description: 'after' },
    previous: { clusterMode: false },
    refusedBy: null,
  },
  {
    title: 'cluster mode turned on',
    kind: 'MemoryCluster',
    spec: {},
    previous: { clusterMode: false },
    refusedBy: null,
  },
  {
    title: 'an encryption Secret set for the first time',
    kind: 'MemoryCluster',
    spec: { storage: { encryption: { secretName: 'key' } } },
    previous: {},
    refusedBy: null,
  },
  {
    title: 'a name of 40 characters',
    kind: 'MemoryCluster',
    name: 'a'.repeat(40),
    spec: {},
    refusedBy: null,
  },
  {
    title: 'a password user',
    kind: 'User',
    spec: {
      accessString: 'on ~app:* %R~ro:* +@all -@dangerous (+get ~x)',
      authenticationMode: { type: 'password', passwords: [{ name: 'secret', key: 'password' }] },
    },
    refusedBy: null,
  },
  {
    title: 'a user without password',
    kind: 'User',
    spec: { accessString: 'on ~* +@read', authenticationMode: { type: 'no-password' } },
    refusedBy: null,
  },
  {
    title: 'words that only contain forbidden ones',
    kind: 'User',
    spec: {
      accessString: 'on resetkeys resetchannels ~resetpass:* ~a>b +@all',
      authenticationMode: { type: 'no-password', passwords: [] },
    },
    refusedBy: null,
  },
  {
    title: 'an ACL with two users',
    kind: 'ACL',
    spec: { userNames: ['app', 'default'] },
    refusedBy: null,
  },
  { title: 'an ACL without users', kind: 'ACL', spec: { userNames: [] }, refusedBy: null },
  { title: 'a snapshot', kind: 'Snapshot', spec: { clusterName: 'shop' }, refusedBy: null },
  {
    title: 'a snapshot with its own location',
    kind: 'Snapshot',
    spec: { clusterName: 'shop', backups: { volumeClaim: CLAIM }, deletionPolicy: 'Delete' },
    refusedBy: null,
  },
  {
    title: 'a copy of a snapshot',
    kind: 'Snapshot',
    spec: { copyOf: 'nightly', backups: { s3: BUCKET } },
    refusedBy: null,
  },
  {
    title: 'a copy to Google Cloud Storage',
    kind: 'Snapshot',
    spec: { copyOf: 'nightly', backups: { gcs: BUCKET } },
    refusedBy: null,
  },
  {
    title: 'a restore from Azure Blob Storage',
    kind: 'MemoryCluster',
    spec: {
      restoreFrom: {
        backups: { azure: { account: 'shop', container: 'backups' } },
        manifest: 'shop/id/nightly.json',
      },
    },
    refusedBy: null,
  },
  {
    title: 'a bucket for backups',
    kind: 'MemoryCluster',
    spec: {
      backups: {
        s3: {
          bucket: 'backups',
          prefix: 'shop/nightly',
          endpoint: 'http://minio:9000',
          pathStyle: true,
        },
        encryption: { secretName: 'keys' },
      },
    },
    refusedBy: null,
  },
  {
    title: 'a corrected restore location',
    kind: 'MemoryCluster',
    spec: { restoreFrom: { backups: { s3: BUCKET }, manifest: 'shop/id/nightly.json' } },
    previous: {
      restoreFrom: { backups: { volumeClaim: CLAIM }, manifest: 'shop/id/nightly.json' },
    },
    refusedBy: null,
  },
  {
    title: 'a restore from a Snapshot with shifted expiry times',
    kind: 'MemoryCluster',
    spec: { restoreFrom: { snapshotName: 'nightly', expiry: 'shift' } },
    previous: { restoreFrom: { snapshotName: 'nightly' } },
    refusedBy: null,
  },
];
