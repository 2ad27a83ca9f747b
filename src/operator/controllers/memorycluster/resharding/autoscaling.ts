/** Collects the inputs of `#control/autoscaling/decide.ts` from the view of a cluster. Pure. */
import { evictsAllKeys } from '#api/inactive.ts';
import {
  type AutoscalingPlan,
  decideAutoscaling,
  type ScalingLimit,
} from '#control/autoscaling/decide.ts';
import { followingPause } from '#control/topology/following/inputs.ts';
import { hasAllSlots } from '#control/topology/resharding.ts';
import { isReshaping } from '#control/topology/shard.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { OperationsPlan } from '#operator/controllers/memorycluster/rollout/requested-operations.ts';
import type { RolloutPlan } from '#operator/controllers/memorycluster/rollout/rollout-plan.ts';
import { isResharding } from './migration.ts';

/** @param now RFC 3339 */
export function planAutoscaling(
  view: ClusterView,
  { holdsSlots }: RolloutPlan,
  { running }: OperationsPlan,
  now: string,
): AutoscalingPlan {
  const { observed, intent, settled } = view;
  const { previous } = observed;
  const { autoscaling, parameters, suspend } = intent.spec;
  const stored = previous?.autoscaling;
  if (autoscaling === undefined) {
    const keepsShards = intent.refusals.some(({ reason }) => reason === 'AutoscalingRemoved');
    const status = keepsShards ? { targetShards: intent.currentShards } : undefined;
    return { status, limit: null, events: [] };
  }
  const primaries = settled.flatMap(({ primary, serves }) => (serves && primary?.status) || []);
  const limit = previous?.conditions.find(({ type }) => type === 'ScalingLimited');
  const isRestarting = holdsSlots || running.length > 0;
  return decideAutoscaling(
    {
      ...autoscaling,
      stored,
      previousLimit: suspend ? null : ((limit as ScalingLimit | undefined) ?? null),
      currentShards: intent.currentShards || shardsInBackup(view),
      primaries: primaries.length === settled.length ? primaries : null,
      evictsAllKeys: evictsAllKeys(parameters),
      isResharding: isResharding(view),
      wasResharding: (previous?.pendingUpdates?.resharding?.slots ?? 0) > 0,
      blocker: blockerOf(view) || (isRestarting ? 'members are being restarted' : ''),
    },
    now,
  );
}

/** Returns 0 if the number is unknown. Only the backup job reads a manifest that no Snapshot describes. */
function shardsInBackup({ observed: { restore } }: ClusterView): number {
  return restore?.shardCount ?? restore?.archive?.point?.cuts.length ?? 0;
}

function blockerOf({ observed: { cluster, object, previous }, shards }: ClusterView): string {
  // The accepted spec omits a suspension that still waits.
  const { paused = false, suspend = false } = cluster.ok ? cluster.value.spec : {};
  if (paused || suspend) return `the cluster is ${paused ? 'paused' : 'being suspended'}`;
  if (object.metadata.deletionTimestamp !== undefined) return 'the cluster is being deleted';
  // A new shard would take the slots of missing volumes, and start empty.
  if (!hasAllSlots(shards)) return 'some slots belong to no shard';
  const isFollowing =
    followingPause(previous?.follow) !== '' ||
    shards.some(({ primary }) => primary?.status.following?.isFollowing === true);
  if (isFollowing) return 'the cluster follows another database';
  return shards.some(isReshaping) ? 'members are being added or removed' : '';
}
