/**
 * Lists sample objects that the CEL rules and their equivalent functions must accept or reject alike. A unit test runs
 * the samples through the parser, and a Kubernetes test sends them to a real API server as a dry run. Each rejected
 * sample violates exactly one rule.
 */
import { AUTOSCALING_SAMPLES } from './autoscaling-samples.ts';
import { FOLLOW_SAMPLES } from './follow-samples.ts';
import { RECOVERY_SAMPLES } from './recovery-samples.ts';
import { CAPTURE_SAMPLES } from './capture-samples.ts';
import { TIERING_SAMPLES } from './tiering-samples.ts';
import { BUCKET, CLAIM, type RuleSample, type Spec, VALID_SAMPLES } from './valid-samples.ts';

const NODE_PORT = { type: 'NodePort' };

const schemaBroken: readonly RuleSample[] = [
  cluster('no shards', { numShards: 0 }, 'minimum', 'spec.numShards'),
  cluster('too many replicas', { numReplicasPerShard: 6 }, 'maximum', 'spec.numReplicasPerShard'),
  cluster('an unknown engine version', { engineVersion: '5.0' }, 'enum', 'spec.engineVersion'),
  cluster(
    'an impossible window',
    { snapshotWindow: '25:00-26:00' },
    'pattern',
    'spec.snapshotWindow',
  ),
  cluster(
    'a folder above the volume',
    { backups: { volumeClaim: { name: 'backups', path: '../etc' } } },
    'pattern',
    'spec.backups.volumeClaim.path',
  ),
  cluster('a port below 1024', { port: 80 }, 'minimum', 'spec.port'),
  cluster('a number for a string', { description: 5 }, 'type', 'spec.description'),
  cluster('a long description', { description: 'x'.repeat(256) }, 'maxLength', 'spec.description'),
  cluster('a negative size', { storage: { size: '-1Gi' } }, 'quantity', 'spec.storage.size'),
  cluster(
    'a zone named twice',
    { topology: { zones: ['a', 'a'] } },
    'duplicate',
    'spec.topology.zones[1]',
  ),
  {
    title: 'three passwords',
    kind: 'User',
    spec: {
      accessString: 'on',
      authenticationMode: {
        type: 'password',
        passwords: ['a', 'b', 'c'].map((key) => ({ name: 'secret', key })),
      },
    },
    refusedBy: 'maxItems',
    field: 'spec.authenticationMode.passwords',
  },
  {
    title: 'a user without an access string',
    kind: 'User',
    spec: { authenticationMode: { type: 'no-password' } },
    refusedBy: 'required',
    field: 'spec.accessString',
  },
];

const ruleBroken: readonly RuleSample[] = [
  named('a name of 41 characters', 'MemoryCluster', 'a'.repeat(41), 'N1 Name'),
  named('a name with two hyphens', 'MemoryCluster', 'a--b', 'N1 Name'),
  named('a name that begins with a digit', 'MemoryCluster', '1a', 'N1 Name'),
  named('the built-in ACL', 'ACL', 'open-access', 'A2 NotBuiltIn'),
  named('the ACL of generated passwords', 'ACL', 'generated-password', 'A2 NotBuiltIn'),
  named('a long name of an ACL', 'ACL', 'a'.repeat(41), 'A1 Name'),
  cluster(
    'more than 500 data members',
    { numShards: 251, numReplicasPerShard: 1 },
    'S1 NodeCount',
    'spec.numShards',
  ),
  cluster('the metrics port', { port: 9121 }, 'S2 PortReserved', 'spec.port'),
  cluster('the heartbeat port', { port: 16380 }, 'S2 PortReserved', 'spec.port'),
  cluster(
    'a cpu limit without a memory limit',
    { resources: { limits: { cpu: '1' } } },
    'S6 MemoryLimit',
    'spec.resources',
  ),
  cluster(
    'a memory request without a limit',
    { resources: { requests: { memory: '1Gi' } } },
    'S6 MemoryLimit',
    'spec.resources',
  ),
  cluster(
    'log members with requests only',
    { transactionLog: { resources: { requests: { cpu: '1' } } } },
    'S6 LogMemoryLimit',
    'spec.transactionLog.resources',
  ),
  cluster(
    'a reserved label',
    { podMetadata: { labels: { 'holdfast.dev/cluster': 'other' } } },
    'S7 ReservedMetadata',
    'spec.podMetadata',
  ),
  cluster(
    'a reserved label on backup pods',
    { backupPods: { podMetadata: { labels: { 'holdfast.dev/cluster': 'other' } } } },
    'S7 ReservedBackupMetadata',
    'spec.backupPods.podMetadata',
  ),
  cluster(
    'a variable with two sources',
    {
      backupPods: {
        env: [{ name: 'A', value: 'a', valueFrom: { secretKeyRef: { name: 'a', key: 'a' } } }],
      },
    },
    'S22 OneVariableSource',
    'spec.backupPods.env',
  ),
  cluster(
    'a variable with an empty source',
    { backupPods: { env: [{ name: 'A', valueFrom: {} }] } },
    'S22 OneVariableSource',
    'spec.backupPods.env',
  ),
  cluster(
    'a reserved annotation',
    { podMetadata: { annotations: { 'app.kubernetes.io/name': 'other' } } },
    'S7 ReservedMetadata',
    'spec.podMetadata',
  ),
  cluster(
    'two sources of a certificate',
    { tls: { issuerRef: { name: 'ca' }, secretName: 'mine' } },
    'S8 OneSource',
    'spec.tls',
  ),
  cluster(
    'an even number of log copies',
    { transactionLog: { copies: 4 } },
    'S9 LogCopies',
    'spec.transactionLog.copies',
  ),
  cluster('an empty peer', { access: { from: [{}] } }, 'S11 PeerKind', 'spec.access.from'),
  cluster(
    'a peer with both an address range and a selector',
    { access: { from: [{ ipBlock: { cidr: '10.0.0.0/8' }, podSelector: {} }] } },
    'S11 PeerKind',
    'spec.access.from',
  ),
  cluster(
    'an In selector without values',
    {
      access: {
        from: [{ podSelector: { matchExpressions: [{ key: 'app', operator: 'In' }] } }],
      },
    },
    'S12 PeerValues',
    'spec.access.from',
  ),
  cluster(
    'log reads with async durability',
    { reads: 'log', durability: 'async' },
    'S13 LoggedReadsNeedSync',
    'spec.reads',
  ),
  cluster(
    'standalone mode with two shards',
    { clusterMode: false, numShards: 2 },
    'S14 PlainIsOneShard',
    'spec.clusterMode',
  ),
  cluster(
    'two locations for backups',
    { backups: { volumeClaim: CLAIM, s3: BUCKET } },
    'S16 OnePlace',
    'spec.backups',
  ),
  cluster(
    'two object stores for backups',
    { backups: { gcs: BUCKET, azure: { account: 'shop', container: 'backups' } } },
    'S16 OnePlace',
    'spec.backups',
  ),
  cluster(
    'two object stores to restore from',
    { restoreFrom: { backups: { s3: BUCKET, gcs: BUCKET }, manifest: 'a.json' } },
    'S17 RestorePlace',
    'spec.restoreFrom',
  ),
  cluster(
    'two locations for copies',
    { backupCopies: { volumeClaim: CLAIM, s3: BUCKET } },
    'S16 OnePlace',
    'spec.backupCopies',
  ),
  cluster(
    'a manifest without a location',
    { restoreFrom: { backups: {}, manifest: 'a.json' } },
    'S17 RestorePlace',
    'spec.restoreFrom',
  ),
  cluster(
    'a location without a manifest',
    { restoreFrom: { backups: { s3: BUCKET } } },
    'S17 RestorePlace',
    'spec.restoreFrom',
  ),
  cluster(
    'both a Snapshot and a location',
    { restoreFrom: { snapshotName: 'nightly', backups: { s3: BUCKET } } },
    'S17 RestorePlace',
    'spec.restoreFrom',
  ),
  cluster(
    'both snapshotName and restoreFrom',
    { snapshotName: 'nightly', restoreFrom: { backups: { s3: BUCKET }, manifest: 'a.json' } },
    'S18 OneOrigin',
    'spec.restoreFrom',
  ),
  changed(
    'a changed manifest to restore',
    { restoreFrom: { backups: { s3: BUCKET }, manifest: 'a.json' } },
    { restoreFrom: { backups: { s3: BUCKET }, manifest: 'b.json' } },
    'S5 RestoreFromImmutable',
    'spec.restoreFrom',
  ),
  changed(
    'a changed Snapshot to restore',
    { restoreFrom: { snapshotName: 'monday' } },
    { restoreFrom: { snapshotName: 'tuesday' } },
    'S5 RestoreFromImmutable',
    'spec.restoreFrom',
  ),
  changed(
    'cluster mode turned off',
    {},
    { clusterMode: false },
    'S15 ClusterModeStays',
    'spec.clusterMode',
  ),
  cluster(
    'external with open access',
    { external: NODE_PORT, aclName: 'open-access' },
    'S19 ExternalNeedsAuthentication',
    'spec.external',
  ),
  cluster(
    'external without TLS',
    { external: NODE_PORT, tlsEnabled: false },
    'S19 ExternalNeedsAuthentication',
    'spec.external',
  ),
  changed(
    'external added with open access',
    { aclName: 'open-access' },
    { external: NODE_PORT, aclName: 'open-access' },
    'S19 ExternalNeedsAuthentication',
    'spec.external',
  ),
  changed(
    'an exposed cluster opened',
    exposed(NODE_PORT),
    { external: NODE_PORT, aclName: 'open-access' },
    'S19 ExternalNeedsAuthentication',
    'spec.external',
  ),
  changed(
    'the backup key omitted',
    { backups: { encryption: { secretName: 'key' } } },
    {},
    'S40 BackupKeyStays',
    'spec.backups',
  ),
  changed('access.from omitted', { access: { from: [] } }, {}, 'S40 PeersStay', 'spec.access.from'),
  changed(
    'security groups omitted',
    { securityGroupIds: ['web'] },
    {},
    'S40 PeersStay',
    'spec.access.from',
  ),
  changed(
    'source ranges omitted',
    exposed({ type: 'LoadBalancer', loadBalancerSourceRanges: ['203.0.113.0/24'] }),
    exposed({ type: 'LoadBalancer' }),
    'S40 SourceRangesStay',
    'spec.external.loadBalancerSourceRanges',
  ),
  changed(
    'required client certificates omitted',
    { tls: { clientAuth: 'Required' } },
    {},
    'S40 ClientAuthStays',
    'spec.tls.clientAuth',
  ),
  ...['{pod}.example.com', 'DB.example.com', 'db..com', 'db-.com', 'db.example.com:6379'].map(
    (hostTemplate) =>
      cluster(
        `the host template ${hostTemplate}`,
        exposed({ ...NODE_PORT, hostTemplate }),
        'S20 ExternalHost',
        'spec.external.hostTemplate',
      ),
  ),
  changed(
    'one host for all load balancers',
    exposed({ ...NODE_PORT, hostTemplate: 'db.example.com' }),
    exposed({ type: 'LoadBalancer', hostTemplate: 'db.example.com' }),
    'S20 ExternalHost',
    'spec.external.hostTemplate',
  ),
  cluster(
    'source ranges for node ports',
    exposed({ ...NODE_PORT, loadBalancerSourceRanges: ['10.0.0.0/8'] }),
    'S21 LoadBalancerFields',
    'spec.external',
  ),
  changed('another port', {}, { port: 7000 }, 'S2 PortImmutable', 'spec.port'),
  changed('the default port again', { port: 7000 }, {}, 'S2 PortImmutable', 'spec.port'),
  changed('TLS turned off', {}, { tlsEnabled: false }, 'S3 TlsImmutable', 'spec.tlsEnabled'),
  changed(
    'snapshotName removed',
    { snapshotName: 'backup' },
    {},
    'S5 RestoreImmutable',
    'spec.snapshotName',
  ),
  changed(
    'another encryption Secret',
    { storage: { encryption: { secretName: 'key' } } },
    { storage: { encryption: { secretName: 'other' } } },
    'S10 EncryptionImmutable',
    'spec.storage',
  ),
  changed(
    'encryption turned off',
    { storage: { encryption: { secretName: 'key' } } },
    { storage: null },
    'S10 EncryptionImmutable',
    'spec.storage',
  ),
  ...['on >secret-password', 'on <old', 'on #abc', 'on !abc', 'on NoPass ~*', 'resetpass', 'reset']
    .concat('on (+get >x)', '~* (nopass)')
    .map(
      (accessString): RuleSample => ({
        title: `the access string "${accessString}"`,
        kind: 'User',
        spec: { accessString, authenticationMode: { type: 'no-password' } },
        refusedBy: 'U2 NoSecrets',
        field: 'spec.accessString',
      }),
    ),
  {
    title: 'type no-password with a password',
    kind: 'User',
    spec: {
      accessString: 'on',
      authenticationMode: { type: 'no-password', passwords: [{ name: 's', key: 'k' }] },
    },
    refusedBy: 'U3 PasswordsMatchType',
    field: 'spec.authenticationMode',
  },
  {
    title: 'ServiceAccounts without type iam',
    kind: 'User',
    spec: {
      accessString: 'on',
      authenticationMode: { type: 'no-password', serviceAccounts: ['app'] },
    },
    refusedBy: 'U4 ServiceAccountsMatchType',
    field: 'spec.authenticationMode',
  },
  {
    title: 'a built-in parameter group',
    kind: 'ParameterGroup',
    name: 'default.memorydb-redis7',
    spec: {},
    refusedBy: 'G1 NotBuiltIn',
    field: 'metadata.name',
  },
  {
    title: 'a changed family',
    kind: 'ParameterGroup',
    spec: {},
    previous: { family: 'memorydb_redis6' },
    refusedBy: 'G2 FamilyImmutable',
    field: 'spec.family',
  },
  {
    title: 'the built-in subnet group',
    kind: 'SubnetGroup',
    name: 'default',
    spec: { subnetIds: ['zone-a'] },
    refusedBy: 'G3 NotDefault',
    field: 'metadata.name',
  },
  {
    title: 'a subnet group without subnets',
    kind: 'SubnetGroup',
    spec: { subnetIds: [] },
    refusedBy: 'G4 HasSubnets',
    field: 'spec.subnetIds',
  },
  {
    title: 'a snapshot of another cluster',
    kind: 'Snapshot',
    spec: { clusterName: 'b' },
    previous: { clusterName: 'a' },
    refusedBy: 'P1 ClusterImmutable',
    field: 'spec.clusterName',
  },
  {
    title: 'a copy of another snapshot',
    kind: 'Snapshot',
    spec: { copyOf: 'b', backups: { s3: BUCKET } },
    previous: { copyOf: 'a', backups: { s3: BUCKET } },
    refusedBy: 'P1 CopyImmutable',
    field: 'spec.copyOf',
  },
  {
    title: 'a snapshot without a source',
    kind: 'Snapshot',
    spec: { verify: true },
    refusedBy: 'P3 OneOrigin',
    field: 'spec.clusterName',
  },
  {
    title: 'a snapshot of a cluster and of a snapshot',
    kind: 'Snapshot',
    spec: { clusterName: 'a', copyOf: 'b', backups: { s3: BUCKET } },
    refusedBy: 'P3 OneOrigin',
    field: 'spec.clusterName',
  },
  {
    title: 'a copy without a destination',
    kind: 'Snapshot',
    spec: { copyOf: 'a', backups: {} },
    refusedBy: 'P4 CopyPlace',
    field: 'spec.backups',
  },
  {
    title: 'a snapshot with two locations',
    kind: 'Snapshot',
    spec: { clusterName: 'a', backups: { volumeClaim: CLAIM, s3: BUCKET } },
    refusedBy: 'P2 OnePlace',
    field: 'spec.backups',
  },
];

export const RULE_SAMPLES: readonly RuleSample[] = [
  ...VALID_SAMPLES,
  ...schemaBroken,
  ...ruleBroken,
  ...RECOVERY_SAMPLES,
  ...FOLLOW_SAMPLES,
  ...TIERING_SAMPLES,
  ...AUTOSCALING_SAMPLES,
  ...CAPTURE_SAMPLES,
];

function cluster(title: string, spec: Spec, refusedBy: string, field: string): RuleSample {
  return { title, kind: 'MemoryCluster', spec, refusedBy, field };
}

function exposed(external: Spec): Spec {
  return { aclName: 'apps', external };
}

function changed(
  title: string,
  previous: Spec,
  spec: Spec,
  refusedBy: string,
  field: string,
): RuleSample {
  return { title, kind: 'MemoryCluster', previous, spec, refusedBy, field };
}

function named(title: string, kind: 'MemoryCluster' | 'ACL', name: string, refusedBy: string) {
  return { title, kind, name, spec: {}, refusedBy, field: 'metadata.name' } satisfies RuleSample;
}
