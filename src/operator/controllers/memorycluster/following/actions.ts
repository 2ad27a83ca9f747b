/** Runs the state machine of a following cluster on the observed state, and converts its plan to actions. Pure. */
import { restoreLimits } from '#protocol/backup/fit.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { METRICS_PORT } from '#api/names.ts';
import { parseSlotRange } from '#base/slot.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { newCommands } from '#control/shards/commands.ts';
import {
  addressedMembers,
  companionSettings,
  isCompanionDeployed,
} from '#operator/controllers/memorycluster/companions/inputs.ts';
import { isResharding } from '#operator/controllers/memorycluster/resharding/migration.ts';
import { clusterAccess, type KnownShard } from '#control/resources/backup-job.ts';
import { type FollowPlan, planFollowing } from '#control/topology/following/plan.ts';
import { cutoverStep } from '#control/topology/following/requests.ts';

/** Requeue delays during a cutover, in which clients cannot write. */
const READ_BACK_MS = 20;
const REQUEST_MS = 200;
const UNFENCE_MS = 1000;

/** @param now RFC 3339 */
export function planFollow(view: ClusterView, now: string): FollowPlan {
  // A cluster without an ID may still adopt volumes instead of copying the source.
  const isUndecided = view.seeding !== null && view.clusterId === '';
  const plan = planFollowing({
    spec: view.context.spec,
    previous: view.observed.previous,
    isNew: view.seeding !== null && !isUndecided,
    shards: view.shards,
    observed: { ...view.observed.following, problem: view.observed.following.problem },
    commands: newCommands(view.observed),
    isResharding: isResharding(view),
    splitCheck: view.observed.archiver?.status?.splitCheck ?? null,
    now,
  });
  return isUndecided ? { ...plan, condition: null } : plan;
}

/** Returns null if no promotion or demotion is in progress. */
export function followRequeueMs({ observed }: ClusterView, { status }: FollowPlan): number | null {
  if (cutoverStep(status, []) === 'unfence' && status?.request === undefined) return UNFENCE_MS;
  if (status?.phase !== 'promoting') return status?.request === undefined ? null : REQUEST_MS;
  return observed.previous?.follow?.phase === 'promoting' ? REQUEST_MS : READ_BACK_MS;
}

/** @param status the new status, which also has the IDs of unreachable members */
export function followActions(
  view: ClusterView,
  plan: FollowPlan,
  status: MemoryClusterStatus,
  now: string,
): readonly Action[] {
  const { context, clusterId, memory } = view;
  if (plan.replicator === null) {
    const promotions = plan.promotions.map((one): Action => ({ type: 'promote-shard', ...one }));
    return [...promotions, ...removal(view, plan)];
  }
  if (clusterId === '') return [];
  const { clusterMode, engineVersion } = context.spec;
  const shards = targetShards(view, status, now).map((shard) =>
    plan.replicator?.stage === 'check' ? { ...shard, members: [] } : shard,
  );
  const config = {
    ...plan.replicator,
    cluster: clusterAccess({ ...context, clusterId }, shards),
    clusterMode,
    engineVersion,
    ...restoreLimits(memory, view.intent.captures),
    listen: { host: '::', port: METRICS_PORT },
  };
  return [{ type: 'apply-replicator', config, ...companionSettings(view) }];
}

/** The removal waits for the end of a promotion, so that it does not lengthen the cutover. */
function removal({ observed }: ClusterView, { status, keepsSpool }: FollowPlan): readonly Action[] {
  if (status === undefined || !isCompanionDeployed(observed, 'replicator')) return [];
  if ([status.phase, observed.previous?.follow?.phase].includes('promoting')) return [];
  return [{ type: keepsSpool ? 'stop-replicator' : 'delete-replicator' }];
}

/** A shard that has not had a primary yet gets its initial slots. */
function targetShards(
  { observed, intent }: ClusterView,
  status: MemoryClusterStatus,
  now: string,
): readonly KnownShard[] {
  return status.shards.map(({ name, slots, members }) => {
    const planned = intent.shards.find((shard) => shard.name === name)?.slots ?? null;
    const initial = observed.records.get(name)?.slots ?? (planned === null ? [] : [planned]);
    return {
      name,
      slots: slots.length === 0 ? initial : slots.map(parseSlotRange),
      members: addressedMembers(observed, members, now),
    };
  });
}
