/**
 * Describes a MemoryCluster in MemoryDB's terms. Terraform fails on any state that MemoryDB lacks, and reads the
 * cluster as soon as it is `available`, so that state must mean that every accepted change is complete.
 */
import { aclNameOf } from '#api/acl.ts';
import { isDeferral } from '#api/conditions/conditions.ts';
import type * as aws from '@aws-sdk/client-memorydb';
import type { MemoryCluster } from '#api/kinds.ts';
import type { MemberStatus, ShardStatus } from '#api/memorycluster-status.ts';
import { defaultGroupName, isBuiltInParameterGroup } from '#api/parameter-group.ts';
import { DEFAULT_SUBNET_GROUP } from '#api/subnet-group.ts';
import type { Call } from '#gateway/service.ts';
import { capacityBytesOf } from '#control/resources/memory.ts';
import { effectiveCapacity, withNodeTypeCapacity } from '#control/tiering/decide.ts';
import { arnOf } from './arn.ts';
import { familyOf } from './engines.ts';
import { isDeleting, isObserved, list, nameOf } from './objects.ts';
import { pendingUpdate } from './pending-update.ts';

/** Reasons of the Accepted condition with which a new cluster waits for another object. */
const WAITING = /^(?:SnapshotNotReady|\w+GroupNotFound)$/;

export function clusterState(cluster: MemoryCluster): string {
  if (isDeleting(cluster)) return 'deleting';
  const { phase = 'creating', acl, pendingUpdates, conditions = [] } = cluster.status ?? {};
  const reason = refusalReason(cluster);
  if (phase === 'creating') return 'creating';
  if (phase === 'create-failed' || phase === 'restore-failed') {
    return !isObserved(cluster) || isDeferral(reason) || WAITING.test(reason)
      ? 'creating'
      : 'create-failed';
  }
  const isReconciling = conditions.some(
    (one) => one.type === 'Reconciling' && one.status === 'True',
  );
  const waitsForWindow = pendingUpdates?.notBefore !== undefined && !isReconciling;
  const isSettled =
    isObserved(cluster) &&
    !hasPendingFailover(cluster) &&
    !isDeferral(reason) &&
    (acl === undefined || acl.appliedRevision >= acl.desiredRevision) &&
    (phase === 'updating' ? waitsForWindow : phase !== 'unavailable');
  return isSettled ? 'available' : 'updating';
}

/** Only tokens of up to 63 characters appear unchanged in the status. */
export function hasPendingFailover({ metadata, status }: MemoryCluster): boolean {
  const token = /@([^@]{1,63})$/.exec(metadata.annotations?.['holdfast.dev/failover'] ?? '')?.[1];
  return token !== undefined && !status?.commands.some((run) => run.token === token);
}

function refusalReason({ status }: MemoryCluster): string {
  const accepted = status?.conditions.find(({ type }) => type === 'Accepted');
  return accepted?.status === 'False' ? accepted.reason : '';
}

/** Returns the settings that a snapshot also records. After a refused change, they are the values still in effect. */
export function configurationOf(call: Call, cluster: MemoryCluster): aws.ClusterConfiguration {
  const { spec, status } = cluster;
  const isRefused = refusalReason(cluster) !== '' && clusterState(cluster) === 'available';
  const applied = isRefused ? status?.effective : undefined;
  return {
    Name: nameOf(cluster),
    Description: spec.description,
    NodeType: nodeTypeOf(call, cluster, applied?.resources.limits.memory),
    Engine: spec.engine,
    EngineVersion: applied?.engineVersion ?? spec.engineVersion,
    MaintenanceWindow: spec.maintenanceWindow || status?.effective?.maintenanceWindow,
    Port: spec.port,
    ParameterGroupName:
      spec.parameterGroupName || defaultGroupName(familyOf(spec.engine, spec.engineVersion)),
    SubnetGroupName: spec.subnetGroupName || DEFAULT_SUBNET_GROUP,
    SnapshotRetentionLimit: spec.snapshotRetentionLimit,
    SnapshotWindow: spec.snapshotWindow || status?.effective?.snapshotWindow,
    NumShards:
      applied?.numShards ?? Math.max(spec.numShards, status?.autoscaling?.targetShards ?? 0),
  };
}

function nodeTypeOf(call: Call, cluster: MemoryCluster, appliedMemory?: string): string {
  const [{ backend }, { spec }] = [call, cluster];
  if (spec.nodeType === '' || spec.resources.limits.memory !== undefined) return 'custom';
  if (appliedMemory === undefined || backend.tables === null) return spec.nodeType;
  const names = Object.entries(backend.tables.nodeTypes).flatMap(([name, { memory }]) =>
    memory === appliedMemory && whyTieringForbids(call, cluster, name) === '' ? [name] : [],
  );
  return names.includes(spec.nodeType) ? spec.nodeType : (names.at(0) ?? 'custom');
}

/** Returns the cluster's capacity in bytes; 0 without data tiering. A rejected change does not count. */
function capacityOf({ backend }: Call, { spec, status }: MemoryCluster): number {
  const nodeTypes = backend.tables?.nodeTypes ?? {};
  return (
    effectiveCapacity(status?.effective) ?? capacityBytesOf(withNodeTypeCapacity(spec, nodeTypes))
  );
}

export function tieringOf(call: Call, cluster: MemoryCluster): aws.DataTieringStatus {
  return capacityOf(call, cluster) > 0 ? 'true' : 'false';
}

/** Returns why data tiering forbids this node type for the cluster, or ''. */
export function whyTieringForbids(call: Call, cluster: MemoryCluster, nodeType: string): string {
  const nodeTypes = call.backend.tables?.nodeTypes ?? {};
  const from = capacityOf(call, cluster);
  const to = capacityBytesOf(withNodeTypeCapacity({ ...cluster.spec, nodeType }, nodeTypes));
  if (from > 0 !== to > 0) {
    return `the node type ${nodeType} would change DataTiering: restore a snapshot into a new cluster instead`;
  }
  return to < from
    ? `the node type ${nodeType} has less capacity, and the capacity cannot shrink`
    : '';
}

/** Describes the clusters, and compares each with the current version of its parameter group. */
export async function describeClusters(
  call: Call,
  clusters: readonly MemoryCluster[],
  withShards: boolean,
): Promise<aws.Cluster[]> {
  const usesGroups = clusters.some(({ spec }) => !isBuiltInParameterGroup(spec.parameterGroupName));
  const groups = usesGroups ? await list(call, 'ParameterGroup') : [];
  return clusters.map((cluster) => {
    const { spec, status } = cluster;
    const group = groups.find((one) => nameOf(one) === spec.parameterGroupName);
    const applied = status?.parameterGroup;
    const appliedGeneration = applied?.name === spec.parameterGroupName ? applied.generation : 0;
    const isBehind = appliedGeneration < (group?.metadata.generation ?? 0);
    return {
      ...describeCluster(call, cluster),
      ...(isBehind ? { ParameterGroupStatus: 'applying' } : {}),
      Shards: withShards
        ? status?.shards.map((shard) => describeShard(call, cluster, shard))
        : undefined,
    };
  });
}

export function describeCluster(call: Call, cluster: MemoryCluster): aws.Cluster {
  const { spec, status } = cluster;
  const { Port, NumShards, Shards: _, ...configuration } = configurationOf(call, cluster);
  const observed = isObserved(cluster);
  return {
    ...configuration,
    Status: clusterState(cluster),
    PendingUpdates: pendingUpdatesOf(cluster),
    NumberOfShards: NumShards,
    AvailabilityMode: status?.availabilityMode && AVAILABILITY[status.availabilityMode],
    ClusterEndpoint: { Address: status?.endpoint?.address, Port: status?.endpoint?.port ?? Port },
    ParameterGroupStatus: observed ? 'in-sync' : 'applying',
    SecurityGroups: spec.securityGroupIds.map((SecurityGroupId) => ({
      SecurityGroupId,
      Status: observed ? 'active' : 'modifying',
    })),
    TLSEnabled: spec.tlsEnabled,
    ARN: arnOf(call, cluster),
    ACLName: aclNameOf(cluster),
    AutoMinorVersionUpgrade: spec.autoMinorVersionUpgrade,
    DataTiering: tieringOf(call, cluster),
    NetworkType: spec.service.ipFamilyPolicy === 'RequireDualStack' ? 'dual_stack' : 'ipv4',
    IpDiscovery: 'ipv4',
  };
}

const AVAILABILITY = { MultiAZ: 'multiaz', SingleAZ: 'singleaz' } as const;

function pendingUpdatesOf(cluster: MemoryCluster): aws.ClusterPendingUpdates | undefined {
  const { spec, status } = cluster;
  const resharding = status?.pendingUpdates?.resharding;
  const update = pendingUpdate(cluster);
  const changesAcl = spec.aclName !== '' && (status?.acl?.name ?? spec.aclName) !== spec.aclName;
  if (resharding === undefined && update === undefined && !changesAcl) return undefined;
  return {
    Resharding: resharding && {
      SlotMigration: { ProgressPercentage: resharding.progressPercentage },
    },
    ACLs: changesAcl ? { ACLToApply: spec.aclName } : undefined,
    ServiceUpdates: update && [
      { ServiceUpdateName: update.ServiceUpdateName, Status: update.Status },
    ],
  };
}

/** Returns the members that MemoryDB calls nodes. Terraform would count a log member as a replica. */
export function nodesOf({ members }: ShardStatus): MemberStatus[] {
  return members.filter(({ kind }) => kind === 'data');
}

/** A formed shard is `available` whatever its health, because Terraform cannot read a cluster without such a shard. */
function describeShard(call: Call, { spec }: MemoryCluster, shard: ShardStatus): aws.Shard {
  const Nodes = nodesOf(shard).map(({ name, state, zone, externalEndpoint }): aws.Node => {
    const host = call.backend.clientHost(call.namespace, name);
    const { address, port } =
      host === null ? (externalEndpoint ?? {}) : { address: host, port: spec.port };
    return {
      Name: name,
      Status: state,
      AvailabilityZone: zone,
      Endpoint: { Address: address, Port: port },
    };
  });
  return {
    Name: shard.name,
    Status: shard.state === 'creating' || shard.state === 'deleting' ? shard.state : 'available',
    Slots: shard.slots.join(','),
    Nodes,
    NumberOfNodes: Nodes.length,
  };
}
