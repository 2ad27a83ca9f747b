/** Decides which shards a cluster should have, from its spec, its bootstrap records and its existing members. Pure. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { KubeObject } from '#kube/object.ts';
import {
  existingMembers,
  shardRecords,
} from '#operator/controllers/memorycluster/membership/member-list.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { requestedShards } from '#control/autoscaling/decide.ts';
import { followingPause } from '#control/topology/following/inputs.ts';
import { currentShardCount, decideShards as decide } from '#control/topology/shard-count.ts';
import type { ShardsDecision } from '#control/topology/shard-count.ts';
import { isStandalone } from './cluster-mode.ts';

/** @param sets the members' StatefulSets */
export function decideShards(
  observed: Observed,
  spec: Pick<MemoryClusterSpec, 'numShards' | 'autoscaling'>,
  sets: readonly KubeObject[],
): ShardsDecision & { readonly currentShards: number } {
  const { previous } = observed;
  const going = previous?.shards.filter(({ state }) => state === 'deleting') ?? [];
  const shape = {
    records: shardRecords(observed),
    members: existingMembers(observed).map((member) => {
      return { ...member, status: observed.members.get(member.name)?.status ?? null };
    }),
    going: going.map(({ name }) => name),
    blocker:
      followingPause(previous?.follow) ||
      (sets.some(isStandalone) ? 'its members still run in standalone mode' : ''),
  };
  const currentShards = currentShardCount(shape);
  const count = requestedShards(spec, previous?.autoscaling, currentShards);
  const subject =
    spec.autoscaling &&
    `with autoscaling.maxShards ${spec.autoscaling.maxShards}, the number of shards`;
  const decision = { ...decide(count, shape, subject), currentShards };
  if (spec.autoscaling !== undefined || count === spec.numShards) return decision;
  const message = `the cluster keeps the ${count} shards that it had with autoscaling: set numShards to ${count}`;
  return { ...decision, refusal: { reason: 'AutoscalingRemoved', message } };
}
