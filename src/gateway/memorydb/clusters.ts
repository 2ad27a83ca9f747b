/** Serves the operations on clusters. Unlike MemoryDB, it accepts a change while an earlier one is in progress. */
import type * as aws from '@aws-sdk/client-memorydb';
import type { MemoryCluster } from '#api/kinds.ts';
import { FINALIZERS } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { Fault } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { isFollowing } from '#management/model/following.ts';
import { commandAnnotation, requestFailover } from '#management/operations.ts';
import { dataResources } from '#control/resources/memory.ts';
import { backupLocation, specOfNewCluster, specPatch } from './cluster-spec.ts';
import {
  clusterState,
  describeCluster,
  describeClusters,
  hasPendingFailover,
  nodesOf,
  whyTieringForbids,
} from './cluster-view.ts';
import {
  alreadyExists,
  checkName,
  create,
  find,
  get,
  getWritable,
  isDeleting,
  list,
  nameOf,
  remove,
  stateFault,
  update,
} from './objects.ts';
import { snapshotState } from './snapshots.ts';
import { refuseUnsupported } from './unsupported.ts';

const KIND = 'MemoryCluster';

export const CLUSTER_OPERATIONS = {
  async CreateCluster(
    input: Checked<aws.CreateClusterRequest>,
    call: Call,
  ): Promise<aws.CreateClusterResponse> {
    const spec = await specOfNewCluster(call, input);
    const cluster = await create(call, KIND, { name: input.ClusterName, spec, tags: input.Tags });
    return { Cluster: describeCluster(call, cluster) };
  },

  async UpdateCluster(
    input: Checked<aws.UpdateClusterRequest>,
    call: Call,
  ): Promise<aws.UpdateClusterResponse> {
    const current = await getWritable(call, KIND, input.ClusterName);
    const { ShardCount = current.spec.numShards } = input.ShardConfiguration ?? {};
    // The change would stay pending, and clients of this API would wait for it.
    if (ShardCount !== current.spec.numShards && isFollowing(current.status?.follow))
      throw stateFault(current, 'follows another database: promote it before you reshard it');
    // `numShards` is then only a minimum, so the request would succeed without an effect.
    const { targetShards = 0 } = current.status?.autoscaling ?? {};
    if (input.ShardConfiguration !== undefined && ShardCount < targetShards)
      throw stateFault(current, 'is autoscaled: lower spec.autoscaling.maxShards to remove shards');
    const spec = await specPatch(call, input, current);
    // MemoryDB applies these changes at once, but the operator would wait for the maintenance window.
    const { nodeType, engine, engineVersion } = current.spec;
    const { NodeType = nodeType, Engine = engine, EngineVersion = engineVersion } = input;
    const restarts =
      NodeType !== nodeType || Engine.toLowerCase() !== engine || EngineVersion !== engineVersion;
    const annotations = restarts ? commandAnnotation('apply-now', '', call.nowMs.toString(36)) : {};
    const cluster = await update(call, KIND, input.ClusterName, () => ({ spec, annotations }));
    return { Cluster: describeCluster(call, cluster) };
  },

  async DeleteCluster(
    input: Checked<aws.DeleteClusterRequest>,
    call: Call,
  ): Promise<aws.DeleteClusterResponse> {
    refuseUnsupported(input);
    const cluster = await getWritable(call, KIND, input.ClusterName);
    if (cluster.spec.deletionProtection) {
      throw stateFault(cluster, 'is protected: set spec.deletionProtection to false');
    }
    const running = (await list(call, 'Snapshot')).find(
      (one) =>
        one.spec.clusterName === nameOf(cluster) &&
        snapshotState(one) === 'creating' &&
        one.status?.source !== 'automated',
    );
    if (running !== undefined) {
      throw stateFault(
        cluster,
        `is being backed up: wait for snapshot ${nameOf(running)}, or delete it`,
      );
    }
    if (input.FinalSnapshotName !== undefined) {
      await requestFinalSnapshot(call, cluster, checkName(input.FinalSnapshotName));
    }
    return { Cluster: describeCluster(call, await remove(call, cluster)) };
  },

  async DescribeClusters(
    input: Checked<aws.DescribeClustersRequest>,
    call: Call,
  ): Promise<aws.DescribeClustersResponse> {
    const [items, NextToken] = page(await list(call, KIND, input.ClusterName), nameOf, input);
    return {
      Clusters: await describeClusters(call, items, input.ShowShardDetails === true),
      NextToken,
    };
  },

  async FailoverShard(
    { ClusterName, ShardName }: Checked<aws.FailoverShardRequest>,
    call: Call,
  ): Promise<aws.FailoverShardResponse> {
    const cluster = await getWritable(call, KIND, ClusterName);
    const shard = cluster.status?.shards.find(({ name }) => name === ShardName);
    if (shard === undefined) {
      throw new Fault('ShardNotFoundFault', `Cluster ${ClusterName} has no shard ${ShardName}`);
    }
    if (nodesOf(shard).length < 2) {
      throw new Fault(
        'TestFailoverNotAvailableFault',
        `shard ${ShardName} has no replica to promote`,
      );
    }
    // A cluster holds one request, so a second one would replace a first that has not run.
    if (hasPendingFailover(cluster)) {
      throw stateFault(cluster, 'has a failover in progress: try again when it has finished');
    }
    await requestFailover(call, { ...cluster }, ShardName);
    return { Cluster: { ...describeCluster(call, cluster), Status: 'updating' } };
  },

  async ListAllowedNodeTypeUpdates(
    input: Checked<aws.ListAllowedNodeTypeUpdatesRequest>,
    call: Call,
  ): Promise<aws.ListAllowedNodeTypeUpdatesResponse> {
    const cluster = await get(call, KIND, input.ClusterName);
    const { spec } = cluster;
    const nodeTypes = call.backend.tables?.nodeTypes ?? {};
    const resources = dataResources(spec, nodeTypes);
    const currentBytes = 'refused' in resources ? 0 : (parseQuantity(resources.limits.memory) ?? 0);
    const { ScaleUpNodeTypes = [], ScaleDownNodeTypes = [] } = Object.groupBy(
      Object.keys(nodeTypes).filter(
        (name) => name !== spec.nodeType && whyTieringForbids(call, cluster, name) === '',
      ),
      (name) =>
        (parseQuantity(nodeTypes[name].memory) ?? 0) < currentBytes
          ? 'ScaleDownNodeTypes'
          : 'ScaleUpNodeTypes',
    );
    return { ScaleUpNodeTypes, ScaleDownNodeTypes };
  },
};

async function requestFinalSnapshot(
  call: Call,
  cluster: MemoryCluster,
  name: string,
): Promise<void> {
  backupLocation(call, cluster.spec.backups);
  if (['creating', 'create-failed'].includes(clusterState(cluster))) {
    throw stateFault(cluster, 'has not been created yet, so it cannot have a final snapshot');
  }
  const isClaimed = (await list(call, KIND)).some(
    (other) => isDeleting(other) && other.spec.finalSnapshotName === name,
  );
  if (isClaimed || (await find(call, 'Snapshot', name)) !== null)
    throw alreadyExists('Snapshot', name);
  await update(call, KIND, nameOf(cluster), () => ({
    spec: { finalSnapshotName: name },
    finalizer: FINALIZERS.finalSnapshot,
  }));
}
