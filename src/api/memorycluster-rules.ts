/**
 * Defines the validation rules of MemoryCluster, each as CEL for the API server and as an equivalent function. The rule
 * IDs (S1, S2, …) are defined in this file and appear in validation errors.
 */
import { MIN_AUTOSCALED_SHARDS } from './autoscaling/spec.ts';
import { locationCount, locationCountCel, oneLocationRule } from './backups.ts';
import { changeCaptureRules } from './capture/rules.ts';
import { externalRules } from './external.ts';
import { followRules } from './follow/rules.ts';
import type { MemoryClusterSpec } from './memorycluster.ts';
import { protectionRules } from './rules/protection.ts';
import {
  hasTarget,
  hasValidTime,
  isOneTarget,
  TARGET_CEL,
  TARGET_RULE,
  TIME_RULE,
} from './point-in-time.ts';
import { orEmpty, rule, transition } from './schema/rules.ts';
import type { Rule } from './schema/rules.ts';
import { dataTieringRules } from './tiering/rules.ts';

/** The maximum number of data members across all shards. MemoryDB has the same limit. */
export const MAX_DATA_MEMBERS = 500;

/** Ports that cannot be the client port: metrics, admin, peer and heartbeat. */
export const RESERVED_PORTS: readonly number[] = [9121, 9443, 16379, 16380];

type Resources = MemoryClusterSpec['resources'];

function hasMemoryLimit(resources: Resources): boolean {
  const { requests, limits } = resources;
  const unset = Object.keys(requests).length === 0 && Object.keys(limits).length === 0;
  return unset || limits.memory !== undefined;
}

/** Returns the CEL of rule S6 for the resources at `path`. Unset resources pass. */
function memoryLimitCel(path: string): string {
  const given = (amount: string): string => `${path}.?${amount}.hasValue()`;
  const others = ['requests.?cpu', 'requests.?memory', 'limits.?cpu'].map(given);
  return `${given('limits.?memory')} || !(${others.join(' || ')})`;
}

/** Returns whether a user may set this label or annotation on a pod. */
function isUnreservedKey(key: string): boolean {
  return !key.startsWith('holdfast.dev/') && !key.startsWith('app.kubernetes.io/');
}

function unreservedKeysCel(path: string): string {
  return (
    `(!has(${path}) || ${path}.all(key, !key.startsWith('holdfast.dev/') && ` +
    `!key.startsWith('app.kubernetes.io/')))`
  );
}

type Peer = NonNullable<MemoryClusterSpec['access']['from']>[number];
type Selector = NonNullable<Peer['podSelector']>;

/** Returns whether the peer has an address block or selectors, but not both. */
function isOneKind({ ipBlock, podSelector, namespaceSelector }: Peer): boolean {
  const selects = podSelector !== undefined || namespaceSelector !== undefined;
  return selects !== (ipBlock !== undefined);
}

function hasGoodValues(selector: Selector | undefined): boolean {
  return (selector?.matchExpressions ?? []).every(
    ({ operator, values }) => (operator === 'In' || operator === 'NotIn') === values.length > 0,
  );
}

function goodValuesCel(path: string): string {
  return (
    `(!has(${path}) || !has(${path}.matchExpressions) || ${path}.matchExpressions.all(one, ` +
    `(one.operator in ['In', 'NotIn']) == (has(one.values) && one.values.size() > 0)))`
  );
}

/** Returns CEL that applies `test` to every `peer` in `access.from`. */
function peersCel(test: string): string {
  return `!has(self.access) || !has(self.access.from) || self.access.from.all(peer, ${test})`;
}

const MANIFEST = ['restoreFrom', 'manifest'];
const ORIGIN = ['restoreFrom', 'snapshotName'];
const ARCHIVED = ['restoreFrom', 'clusterName'];
const ARCHIVED_ID = ['restoreFrom', 'clusterId'];
const RESTORE_LOCATIONS = `(has(self.restoreFrom.backups) ? ${locationCountCel('self.restoreFrom.backups')} : 0)`;
const SECRET = ['encryption', 'secretName'];

function isOneOrigin({
  snapshotName,
  manifest,
  backups,
  clusterName,
}: NonNullable<MemoryClusterSpec['restoreFrom']>): boolean {
  const locations = locationCount(backups);
  if (clusterName !== '') return snapshotName === '' && manifest === '' && locations <= 1;
  return snapshotName === ''
    ? manifest !== '' && locations === 1
    : manifest === '' && locations === 0;
}

const autoscalingRules: readonly Rule<MemoryClusterSpec>[] = [
  rule({
    id: 'S27',
    name: 'AutoscalingMinimum',
    field: 'numShards',
    cel: `!has(self.autoscaling) || self.numShards >= ${MIN_AUTOSCALED_SHARDS}`,
    message:
      'autoscaling requires numShards of at least 2, because a second shard removes the primary Service and the Sentinel port',
    check: (self) => self.autoscaling === undefined || self.numShards >= MIN_AUTOSCALED_SHARDS,
  }),
  rule({
    id: 'S27',
    name: 'AutoscalingMaximum',
    field: 'autoscaling.maxShards',
    cel: '!has(self.autoscaling) || self.autoscaling.maxShards >= self.numShards',
    message: 'autoscaling.maxShards must be at least numShards',
    check: (self) => (self.autoscaling?.maxShards ?? Infinity) >= self.numShards,
  }),
  rule({
    id: 'S27',
    name: 'AutoscalingNodeCount',
    field: 'autoscaling.maxShards',
    cel: `!has(self.autoscaling) || self.autoscaling.maxShards * (self.numReplicasPerShard + 1) <= ${MAX_DATA_MEMBERS}`,
    message: `autoscaling.maxShards × (numReplicasPerShard + 1) must be at most ${MAX_DATA_MEMBERS}`,
    check: (self) =>
      (self.autoscaling?.maxShards ?? 0) * (self.numReplicasPerShard + 1) <= MAX_DATA_MEMBERS,
  }),
];

const stateRules: readonly Rule<MemoryClusterSpec>[] = [
  rule({
    id: 'S1',
    name: 'NodeCount',
    field: 'numShards',
    cel: `self.numShards * (self.numReplicasPerShard + 1) <= ${MAX_DATA_MEMBERS}`,
    message: `numShards × (numReplicasPerShard + 1) must be at most ${MAX_DATA_MEMBERS}`,
    check: (self) => self.numShards * (self.numReplicasPerShard + 1) <= MAX_DATA_MEMBERS,
  }),
  rule({
    id: 'S2',
    name: 'PortReserved',
    field: 'port',
    cel: `!(self.port in [${RESERVED_PORTS.join(', ')}])`,
    message: `port must not be ${RESERVED_PORTS.join(', ')}: these ports are reserved`,
    check: (self) => !RESERVED_PORTS.includes(self.port),
  }),
  rule({
    id: 'S6',
    name: 'MemoryLimit',
    field: 'resources',
    cel: memoryLimitCel('self.?resources'),
    message: 'resources, when set, must have limits.memory: maxmemory is derived from it',
    check: (self) => hasMemoryLimit(self.resources),
  }),
  rule({
    id: 'S6',
    name: 'LogMemoryLimit',
    field: 'transactionLog.resources',
    cel: memoryLimitCel('self.transactionLog.?resources'),
    message: 'transactionLog.resources, when set, must have limits.memory',
    check: (self) => hasMemoryLimit(self.transactionLog.resources),
  }),
  rule({
    id: 'S7',
    name: 'ReservedMetadata',
    field: 'podMetadata',
    cel:
      `!has(self.podMetadata) || (${unreservedKeysCel('self.podMetadata.labels')} && ` +
      `${unreservedKeysCel('self.podMetadata.annotations')})`,
    message: 'keys of podMetadata must not begin with holdfast.dev/ or app.kubernetes.io/',
    check: (self) =>
      Object.keys(self.podMetadata.labels).every(isUnreservedKey) &&
      Object.keys(self.podMetadata.annotations).every(isUnreservedKey),
  }),
  rule({
    id: 'S7',
    name: 'ReservedBackupMetadata',
    field: 'backupPods.podMetadata',
    cel:
      '!has(self.backupPods) || !has(self.backupPods.podMetadata) || ' +
      `(${unreservedKeysCel('self.backupPods.podMetadata.labels')} && ` +
      `${unreservedKeysCel('self.backupPods.podMetadata.annotations')})`,
    message:
      'keys of backupPods.podMetadata must not begin with holdfast.dev/ or app.kubernetes.io/',
    check: ({ backupPods }) =>
      Object.keys({
        ...backupPods?.podMetadata.labels,
        ...backupPods?.podMetadata.annotations,
      }).every(isUnreservedKey),
  }),
  rule({
    id: 'S22',
    name: 'OneVariableSource',
    field: 'backupPods.env',
    cel:
      '!has(self.backupPods) || !has(self.backupPods.env) || self.backupPods.env.all(v, !has(v.valueFrom) || ' +
      "((!has(v.value) || v.value == '') && has(v.valueFrom.secretKeyRef) != has(v.valueFrom.configMapKeyRef)))",
    message:
      'each variable of backupPods.env must set only one of value, valueFrom.secretKeyRef and valueFrom.configMapKeyRef',
    check: ({ backupPods }) =>
      (backupPods?.env ?? []).every(
        ({ value, valueFrom }) =>
          valueFrom === undefined ||
          (value === '' &&
            (valueFrom.secretKeyRef === undefined) !== (valueFrom.configMapKeyRef === undefined)),
      ),
  }),
  rule({
    id: 'S8',
    name: 'OneSource',
    field: 'tls',
    cel: "!(has(self.tls.issuerRef) && self.tls.?secretName.orValue('') != '')",
    message: 'tls.issuerRef and tls.secretName are mutually exclusive',
    check: (self) => self.tls.issuerRef === undefined || self.tls.secretName === '',
  }),
  rule({
    id: 'S9',
    name: 'LogCopies',
    field: 'transactionLog.copies',
    cel: 'self.transactionLog.copies in [3, 5, 7]',
    message: 'transactionLog.copies must be 3, 5 or 7',
    check: (self) => [3, 5, 7].includes(self.transactionLog.copies),
  }),
  rule({
    id: 'S11',
    name: 'PeerKind',
    field: 'access.from',
    cel: peersCel('has(peer.ipBlock) != (has(peer.podSelector) || has(peer.namespaceSelector))'),
    message:
      'each peer in access.from must set either ipBlock or a selector (podSelector, namespaceSelector or both)',
    onlyWhenWritten: true,
    check: (self) => (self.access.from ?? []).every(isOneKind),
  }),
  rule({
    id: 'S12',
    name: 'PeerValues',
    field: 'access.from',
    cel: peersCel(
      `${goodValuesCel('peer.podSelector')} && ${goodValuesCel('peer.namespaceSelector')}`,
    ),
    message:
      'in the selectors of access.from, In and NotIn require values; Exists and DoesNotExist allow none',
    onlyWhenWritten: true,
    check: (self) =>
      (self.access.from ?? []).every(
        (peer) => hasGoodValues(peer.podSelector) && hasGoodValues(peer.namespaceSelector),
      ),
  }),
  rule({
    id: 'S13',
    name: 'LoggedReadsNeedSync',
    field: 'reads',
    cel: "self.reads == 'lease' || self.durability == 'sync'",
    message: 'reads: log requires durability: sync',
    check: (self) => self.reads === 'lease' || self.durability === 'sync',
  }),
  rule({
    id: 'S14',
    name: 'PlainIsOneShard',
    field: 'clusterMode',
    cel: 'self.clusterMode || self.numShards == 1',
    message:
      'clusterMode: false requires numShards: 1, because standalone mode keeps all keys in one shard',
    check: (self) => self.clusterMode || self.numShards === 1,
  }),
  oneLocationRule('S16', 'backups'),
  oneLocationRule('S16', 'backupCopies'),
  rule({
    id: 'S17',
    name: 'RestorePlace',
    field: 'restoreFrom',
    cel:
      `!has(self.restoreFrom) || (${orEmpty('self', ARCHIVED)} != '' ? ` +
      `${orEmpty('self', ORIGIN)} == '' && ${orEmpty('self', MANIFEST)} == '' && ${RESTORE_LOCATIONS} <= 1 : ` +
      `${orEmpty('self', ORIGIN)} == '' ? ` +
      `${orEmpty('self', MANIFEST)} != '' && ${RESTORE_LOCATIONS} == 1 : ` +
      `${orEmpty('self', MANIFEST)} == '' && ${RESTORE_LOCATIONS} == 0)`,
    message:
      'restoreFrom must set either snapshotName, or manifest together with one of volumeClaim, s3, gcs and azure in backups, or clusterName with at most one of them',
    check: ({ restoreFrom }) => restoreFrom === undefined || isOneOrigin(restoreFrom),
  }),
  rule({
    id: 'S23',
    name: 'RestoreTarget',
    field: 'restoreFrom',
    cel:
      `!has(self.restoreFrom) || (${TARGET_CEL.hasTarget('self.restoreFrom')} ? ${orEmpty('self', ARCHIVED)} != '' : ` +
      `${orEmpty('self', ARCHIVED)} == '' && ${orEmpty('self', ARCHIVED_ID)} == '')`,
    message:
      'to restore from an archive, restoreFrom must set clusterName and either time or beforeFlush',
    check: ({ restoreFrom: from }) =>
      from === undefined ||
      (hasTarget(from)
        ? from.clusterName !== ''
        : from.clusterName === '' && from.clusterId === ''),
  }),
  rule({
    id: 'S23',
    name: 'OneRestoreTarget',
    field: 'restoreFrom',
    cel: `!has(self.restoreFrom) || ${TARGET_CEL.isOneTarget('self.restoreFrom')}`,
    message: `in restoreFrom, ${TARGET_RULE}`,
    check: ({ restoreFrom }) => restoreFrom === undefined || isOneTarget(restoreFrom),
  }),
  rule({
    id: 'S23',
    name: 'RestoreTimeFormat',
    field: 'restoreFrom.time',
    cel: `!has(self.restoreFrom) || ${TARGET_CEL.hasValidTime('self.restoreFrom')}`,
    message: `restoreFrom.time ${TIME_RULE}`,
    check: ({ restoreFrom }) => restoreFrom === undefined || hasValidTime(restoreFrom),
  }),
  rule({
    id: 'S18',
    name: 'OneOrigin',
    field: 'restoreFrom',
    cel: `!has(self.restoreFrom) || ${orEmpty('self', ['snapshotName'])} == ''`,
    message: 'snapshotName and restoreFrom are mutually exclusive',
    check: (self) => self.restoreFrom === undefined || self.snapshotName === '',
  }),
];

const transitions: readonly Rule<MemoryClusterSpec>[] = [
  transition({
    id: 'S2',
    name: 'PortImmutable',
    field: 'port',
    cel: '!has(oldSelf.port) || (has(self.port) && self.port == oldSelf.port)',
    message: 'port cannot be changed',
    check: (self, old) => self.port === old.port,
  }),
  transition({
    id: 'S3',
    name: 'TlsImmutable',
    field: 'tlsEnabled',
    cel: '!has(oldSelf.tlsEnabled) || (has(self.tlsEnabled) && self.tlsEnabled == oldSelf.tlsEnabled)',
    message: 'tlsEnabled cannot be changed',
    check: (self, old) => self.tlsEnabled === old.tlsEnabled,
  }),
  transition({
    id: 'S5',
    name: 'RestoreImmutable',
    field: 'snapshotName',
    cel: `${orEmpty('self', ['snapshotName'])} == ${orEmpty('oldSelf', ['snapshotName'])}`,
    message: 'snapshotName cannot be changed: only a new cluster can be restored from a snapshot',
    check: (self, old) => self.snapshotName === old.snapshotName,
  }),
  transition({
    id: 'S10',
    name: 'EncryptionImmutable',
    field: 'storage',
    cel:
      `${orEmpty('oldSelf.storage', SECRET)} == '' || ` +
      `${orEmpty('self.storage', SECRET)} == ${orEmpty('oldSelf.storage', SECRET)}`,
    message: 'storage.encryption.secretName cannot be changed once set',
    check: (self, old) =>
      ['', self.storage.encryption.secretName].includes(old.storage.encryption.secretName),
  }),
  transition({
    id: 'S15',
    name: 'ClusterModeStays',
    field: 'clusterMode',
    cel: 'self.clusterMode || (has(oldSelf.clusterMode) && !oldSelf.clusterMode)',
    message: 'clusterMode cannot be turned off: only a new cluster can use standalone mode',
    check: (self, old) => self.clusterMode || !old.clusterMode,
  }),
];

export const memoryClusterRules: readonly Rule<MemoryClusterSpec>[] = [
  ...stateRules,
  ...externalRules,
  ...followRules,
  ...autoscalingRules,
  ...dataTieringRules,
  ...changeCaptureRules,
  ...transitions,
  ...protectionRules,
];
