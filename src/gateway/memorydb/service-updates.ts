/** Serves the operations on service updates, which are image upgrades that wait for the maintenance window. */
import type * as aws from '@aws-sdk/client-memorydb';
import { Fault, invalidValue } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { requestApplyNow } from '#management/operations.ts';
import { describeCluster } from './cluster-view.ts';
import { getWritable, list } from './objects.ts';
import { pendingUpdate } from './pending-update.ts';

const MAX_BATCH = 20;

export const SERVICE_UPDATE_OPERATIONS = {
  async DescribeServiceUpdates(
    input: Checked<aws.DescribeServiceUpdatesRequest>,
    call: Call,
  ): Promise<aws.DescribeServiceUpdatesResponse> {
    const matches = (wanted: readonly string[] | undefined, value = ''): boolean =>
      !wanted?.length || wanted.includes(value);
    const updates = (await list(call, 'MemoryCluster'))
      .flatMap((cluster) => pendingUpdate(cluster) ?? [])
      .filter(
        ({ ClusterName, Status, ServiceUpdateName }) =>
          matches(input.ClusterNames, ClusterName) &&
          matches(input.Status, Status) &&
          (input.ServiceUpdateName ?? ServiceUpdateName) === ServiceUpdateName,
      );
    const [ServiceUpdates, NextToken] = page(updates, ({ ClusterName = '' }) => ClusterName, input);
    return { ServiceUpdates, NextToken };
  },

  async BatchUpdateCluster(
    input: Checked<aws.BatchUpdateClusterRequest>,
    call: Call,
  ): Promise<aws.BatchUpdateClusterResponse> {
    const name = input.ServiceUpdate?.ServiceUpdateNameToApply;
    if (name === undefined)
      throw invalidValue('ServiceUpdate.ServiceUpdateNameToApply is required');
    if (input.ClusterNames.length > MAX_BATCH) {
      throw invalidValue(`ClusterNames can have at most ${MAX_BATCH} names`);
    }
    const ProcessedClusters: aws.Cluster[] = [];
    const UnprocessedClusters: aws.UnprocessedCluster[] = [];
    for (const ClusterName of input.ClusterNames) {
      try {
        const cluster = await getWritable(call, 'MemoryCluster', ClusterName);
        if (pendingUpdate(cluster)?.ServiceUpdateName !== name) {
          throw new Fault(
            'ServiceUpdateNotFoundFault',
            'the cluster is not waiting for this update',
          );
        }
        await requestApplyNow(call, { ...cluster });
        ProcessedClusters.push(describeCluster(call, cluster));
      } catch (error) {
        if (!(error instanceof Fault) || error.status !== 400) throw error;
        UnprocessedClusters.push({
          ClusterName,
          ErrorType: error.code,
          ErrorMessage: error.message,
        });
      }
    }
    return { ProcessedClusters, UnprocessedClusters };
  },
};
