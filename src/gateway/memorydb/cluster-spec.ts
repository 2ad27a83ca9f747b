/**
 * Converts the parameters of CreateCluster and UpdateCluster to fields of a MemoryCluster spec. It refuses at once what
 * the operator would refuse later, because an AWS client does not see conditions.
 */
import { OPEN_ACCESS } from '#api/acl.ts';
import type * as aws from '@aws-sdk/client-memorydb';
import { type BackupLocation, hasLocation, isEncrypted } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { invalidCombination, invalidValue } from '#gateway/protocol/fault.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { planMemory, tieredStorageBytes } from '#control/resources/memory.ts';
import { windowMinutes } from '#control/topology/windows.ts';
import { whyTieringForbids } from './cluster-view.ts';
import { checkEngine } from './engines.ts';
import { getLive, nameOf, stateFault } from './objects.ts';
import { refuseUnsupported } from './unsupported.ts';

type CreateRequest = Checked<aws.CreateClusterRequest>;
type UpdateRequest = Checked<aws.UpdateClusterRequest>;

const GIB = 2 ** 30;
const MINUTES_PER_DAY = 1440;

export async function specOfNewCluster(call: Call, input: CreateRequest): Promise<object> {
  const { SubnetGroupName, NumShards } = input;
  const common = await commonFields(call, input, undefined);
  checkLoginHasTls(input.ACLName, input.TLSEnabled);
  const { numShards, encryption, ...source } = await restoreFields(call, input);
  const size = volumeSize(call, input.NodeType, '0');
  checkDataTiering(call, input.NodeType, input.DataTiering);
  return {
    ...common,
    ...source,
    numShards: NumShards ?? numShards,
    numReplicasPerShard: input.NumReplicasPerShard,
    subnetGroupName: SubnetGroupName && nameOf(await getLive(call, 'SubnetGroup', SubnetGroupName)),
    port: input.Port,
    tlsEnabled: input.TLSEnabled,
    autoMinorVersionUpgrade: input.AutoMinorVersionUpgrade,
    storage: { size, reclaimPolicy: call.backend.reclaimPolicy, encryption },
  };
}

export async function specPatch(
  call: Call,
  input: UpdateRequest,
  cluster: MemoryCluster,
): Promise<object> {
  checkLoginHasTls(input.ACLName, cluster.spec.tlsEnabled);
  const { NodeType, EngineVersion, ReplicaConfiguration, ShardConfiguration } = input;
  const { engineVersion, resources, paused } = cluster.spec;
  if (paused) throw stateFault(cluster, 'is paused: set spec.paused to false');
  if (Number(EngineVersion) < Number(engineVersion)) {
    throw invalidCombination(`EngineVersion cannot be lowered from ${engineVersion}`);
  }
  if (NodeType !== undefined && resources.limits.memory !== undefined) {
    throw invalidCombination(
      'the cluster has spec.resources, which overrides NodeType: remove it first',
    );
  }
  return {
    ...(await commonFields(call, input, cluster)),
    // The Go SDK omits a count of zero.
    numReplicasPerShard: ReplicaConfiguration && (ReplicaConfiguration.ReplicaCount ?? 0),
    numShards: ShardConfiguration && (ShardConfiguration.ShardCount ?? 0),
    storage:
      NodeType === undefined ? undefined : { size: changedVolumeSize(call, NodeType, cluster) },
  };
}

/** If the volumes have not grown for the last node type because it fits no node, another type withdraws that size. */
function changedVolumeSize(
  call: Call,
  nodeType: string,
  cluster: MemoryCluster,
): string | undefined {
  const { metadata, spec, status } = cluster;
  const isObserved = status?.observedGeneration === metadata.generation;
  const current = (isObserved ? status?.effective?.storageSize : undefined) ?? spec.storage.size;
  const size = volumeSize(call, nodeType, current);
  const why = whyTieringForbids(call, cluster, nodeType);
  if (why !== '') throw invalidCombination(why);
  // An explicit capacity does not depend on the node type, and neither do its volumes.
  if (spec.dataTiering !== undefined) return undefined;
  return size ?? (current === spec.storage.size ? undefined : current);
}

async function commonFields(
  call: Call,
  input: CreateRequest | UpdateRequest,
  cluster: MemoryCluster | undefined,
): Promise<object> {
  const { ACLName, ParameterGroupName, SecurityGroupIds = [], SnapshotRetentionLimit } = input;
  refuseUnsupported(input);
  const [engine, engineVersion] = [input.Engine?.toLowerCase(), input.EngineVersion];
  if (engine !== undefined || engineVersion !== undefined) {
    checkEngine(engine ?? cluster?.spec.engine, engineVersion ?? cluster?.spec.engineVersion);
  }
  const unknown = SecurityGroupIds.find(
    (id) => call.backend.tables?.securityGroupIds.includes(id) === false,
  );
  if (unknown !== undefined) {
    throw invalidValue(
      `unknown security group ${unknown}: set the chart value securityGroups.${unknown} to a list of NetworkPolicy peers`,
    );
  }
  if (SnapshotRetentionLimit) backupLocation(call, cluster?.spec.backups);
  return {
    description: input.Description,
    nodeType: input.NodeType,
    engine,
    engineVersion,
    aclName: ACLName === undefined ? undefined : nameOf(await getLive(call, 'ACL', ACLName)),
    parameterGroupName:
      ParameterGroupName && nameOf(await getLive(call, 'ParameterGroup', ParameterGroupName)),
    // As in MemoryDB, an empty list changes nothing. Removing all groups would open the cluster to every source.
    securityGroupIds: SecurityGroupIds.length > 0 ? SecurityGroupIds : undefined,
    snapshotRetentionLimit: SnapshotRetentionLimit,
    snapshotWindow: checkWindow('SnapshotWindow', input.SnapshotWindow, MINUTES_PER_DAY),
    maintenanceWindow: checkWindow(
      'MaintenanceWindow',
      input.MaintenanceWindow,
      7 * MINUTES_PER_DAY,
    ),
  };
}

/** Checks the length of a window. The schema checks its syntax. */
function checkWindow(
  name: string,
  given: string | undefined,
  periodMinutes: number,
): string | undefined {
  const window = given?.toLowerCase();
  const isRange =
    window !== undefined && /^(?:\w{3}:)?\d\d:\d\d-(?:\w{3}:)?\d\d:\d\d$/.test(window);
  if (isRange && windowMinutes(window, periodMinutes) < 60) {
    throw invalidValue(`${name} must be at least one hour long`);
  }
  return window;
}

/** Requires `DataTiering` exactly for the node types that have a capacity. */
function checkDataTiering({ backend: { tables } }: Call, nodeType: string, isAsked = false): void {
  const types = Object.entries(tables?.nodeTypes ?? {});
  const tiered = types.flatMap(([name, { capacity }]) => (capacity === undefined ? [] : [name]));
  if (tiered.includes(nodeType) === isAsked) return;
  if (!isAsked) throw invalidCombination(`the node type ${nodeType} requires DataTiering`);
  throw invalidCombination(
    tables === null
      ? 'DataTiering needs node types, which local mode lacks: set spec.dataTiering in a manifest'
      : `DataTiering requires a node type with a capacity in the chart value nodeTypes: ${tiered.join(', ') || 'there is none'}`,
  );
}

/** Returns the volume size that the node type needs, or undefined if `current` is enough. */
function volumeSize(
  { backend: { tables } }: Call,
  nodeType: string,
  current: string,
): string | undefined {
  if (nodeType === '') throw invalidValue('NodeType must not be empty');
  if (tables === null) return undefined;
  if (!Object.hasOwn(tables.nodeTypes, nodeType)) {
    const known = Object.keys(tables.nodeTypes).join(', ');
    throw invalidValue(
      `unknown node type ${nodeType}: add it to the chart value nodeTypes, or use one of ${known}`,
    );
  }
  const currentBytes = parseQuantity(current) ?? 0;
  const { memory, capacity } = tables.nodeTypes[nodeType];
  const wantedStorageBytes =
    capacity === undefined
      ? planMemory(parseQuantity(memory) ?? 0, currentBytes).wantedStorageBytes
      : tieredStorageBytes(parseQuantity(capacity) ?? 0);
  return currentBytes >= wantedStorageBytes
    ? undefined
    : `${Math.ceil(wantedStorageBytes / GIB)}Gi`;
}

async function restoreFields(
  call: Call,
  { SnapshotName, SnapshotArns = [] }: CreateRequest,
): Promise<{
  numShards?: number | undefined;
  snapshotName?: string;
  restoreFrom?: object;
  encryption?: object | undefined;
}> {
  if (SnapshotName !== undefined) {
    if (SnapshotArns.length > 0)
      throw invalidCombination('set either SnapshotName or SnapshotArns');
    const snapshot = await getLive(call, 'Snapshot', SnapshotName);
    if (snapshot.status?.phase === 'failed') throw stateFault(snapshot, 'has failed');
    const backups = snapshot.status?.backups ?? call.backend.backups;
    return {
      // The new volumes use the key of an encrypted backup.
      encryption: backups !== null && isEncrypted(backups) ? backups.encryption : undefined,
      snapshotName: nameOf(snapshot),
      numShards: snapshot.status?.shards.length || undefined,
    };
  }
  if (SnapshotArns.length === 0) return {};
  const match = /^arn:aws:s3:::([^/]+)\/(.+)$/.exec(SnapshotArns[0]);
  if (match === null || SnapshotArns.length > 1) {
    throw invalidValue(
      'SnapshotArns must be one ARN: arn:aws:s3:::BUCKET/FILE.rdb, or arn:aws:s3:::BUCKET/FOLDER/ for several RDB files',
    );
  }
  return {
    restoreFrom: { backups: otherBucket(call, 'SnapshotArns', match[1]), manifest: match[2] },
  };
}

/** Returns `own` if it is a location, or else the default location. */
export function backupLocation({ backend }: Call, own: BackupLocation | undefined): BackupLocation {
  const location = own !== undefined && hasLocation(own) ? own : backend.backups;
  if (location !== null) return location;
  throw invalidCombination('snapshots need a backup location: set the chart value backups');
}

/** Returns a location in `bucket` with the endpoint and the credentials of the default location. */
export function otherBucket({ backend }: Call, parameter: string, bucket: string): object {
  const s3 = backend.backups?.s3;
  if (s3 !== undefined) return { s3: { ...s3, bucket, prefix: '' } };
  const remedy =
    backend.tables === null ? ', which local mode lacks' : ': set the chart value backups.s3';
  throw invalidCombination(`${parameter} needs access to S3${remedy}`);
}

/** Holdfast accepts passwords without TLS, but MemoryDB does not. */
function checkLoginHasTls(aclName: string | undefined, tlsEnabled: boolean | undefined): void {
  if (tlsEnabled === false && aclName !== undefined && aclName.toLowerCase() !== OPEN_ACCESS)
    throw invalidValue('ACLName must be open-access if TLS is disabled');
}
