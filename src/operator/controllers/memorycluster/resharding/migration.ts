/**
 * Produces the actions and status messages for slot migration and for the removal of empty shards.
 * `#control/topology/resharding.ts` decides which slots go to which shard. Pure.
 */
import { disruptionBudgetName, identityConfigMapName, primaryServiceName } from '#api/names.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { ownedBy } from '#kube/apply.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { isArchived } from '#operator/controllers/memorycluster/archive/blockers.ts';
import { isWaiting, removalWait } from '#operator/controllers/memorycluster/archive/waits.ts';
import { reshardingOf } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { SLOTS_WAIT } from '#operator/controllers/memorycluster/rollout/exclusion.ts';
import type { RolloutPlan } from '#operator/controllers/memorycluster/rollout/rollout-plan.ts';
import { primaryHost } from '#control/resources/services.ts';
import { type ReshardingProgress, reshardingProgress } from '#control/status/shards.ts';
import { nextSurvey } from '#control/topology/assignment/slot-assignment.ts';
import { assignmentConfigMap, storedAssignment } from './slot-assignment.ts';

export function migrationActions(
  view: ClusterView,
  { holdsSlots }: RolloutPlan,
  now: string,
): readonly Action[] {
  const { shards, resharding, context } = view;
  if (context.spec.suspend) return [];
  if (holdsSlots)
    return exportActions({ ...view, resharding: reshardingOf(view, SLOTS_WAIT) }, now);
  const { toDivide, toStore } = resharding;
  if (toStore !== undefined) {
    const manifest = assignmentConfigMap(context, toStore);
    return [...exportActions(view, now), { type: 'apply', manifest }];
  }
  if (toDivide !== undefined) {
    const members = shards.flatMap(({ primary }) => primary?.name ?? []);
    const survey = nextSurvey(storedAssignment(view.observed, context));
    return [
      ...exportActions(view, now),
      { type: 'divide-slots', members, shards: toDivide, survey },
    ];
  }
  return exportActions(view, now);
}

function exportActions(view: ClusterView, now: string): readonly Action[] {
  const { shards, resharding, context, observed } = view;
  return shards.flatMap(({ name, primary }): readonly Action[] => {
    const to = resharding.goals.get(name);
    if (primary === undefined) return [];
    if (to !== undefined) return [{ type: 'put-moves', member: primary.name, to }];
    if (!resharding.empty.includes(name)) return [];
    const record = identityConfigMapName(context.name, name);
    const uid = observed.live.get(`ConfigMap/${record}`)?.metadata.uid ?? '';
    const wait = removalWait(view, name, now);
    const waiting = isWaiting(wait) ? { waitsSince: wait.since } : {};
    // Commit to the removal first, because a retired shard never accepts slots again.
    return observed.retiring.has(name)
      ? [{ type: 'retire-shard', member: primary.name, record, uid, ...waiting }]
      : [{ type: 'mark-retired', kind: 'ConfigMap', name: record, uid, state: 'soon' }];
  });
}

/** Deletes the disruption budgets of removed shards, and the primary Service once the cluster has several shards. */
export function leftovers(view: ClusterView): readonly Action[] {
  const { observed, context, shards, departed } = view;
  const isOurs = ownedBy(context.uid);
  const budgets = [...observed.retired.keys()]
    .filter((shard) => !departed.some((member) => member.shard === shard))
    .map((shard) => `PodDisruptionBudget/${disruptionBudgetName(context.name, shard)}`);
  const hasMore = shards.length > 1 && primaryHost(context) === undefined;
  const names = [...budgets, ...(hasMore ? [`Service/${primaryServiceName(context.name)}`] : [])];
  return names.flatMap((key): readonly Action[] => {
    const object = observed.live.get(key);
    if (object === undefined || !isOurs(object)) return [];
    const kind = key.startsWith('Service/') ? 'Service' : 'PodDisruptionBudget';
    const { name, uid = '' } = object.metadata;
    return [{ type: 'remove-object', kind, name, uid }];
  });
}

/** Returns true while shards are being added or removed, or slots are migrating. */
export function isResharding(view: ClusterView): boolean {
  const { observed, shards, settled, resharding } = view;
  const isMigrating = (resharding.slotsToGo ?? 0) > 0;
  const isUnknown =
    resharding.slotsToGo === null && observed.previous?.pendingUpdates?.resharding !== undefined;
  return (
    isMigrating ||
    isUnknown ||
    settled.length < shards.length ||
    shards.some(({ leaving }) => leaving) ||
    goneShards(view).length > 0
  );
}

/** Returns undefined if the cluster is not resharding. */
export function progressOf(view: ClusterView): ReshardingProgress | undefined {
  if (!isResharding(view)) return undefined;
  const { previous } = view.observed;
  const { slotsToGo } = view.resharding;
  if (slotsToGo !== null) return reshardingProgress(slotsToGo, previous);
  return previous?.pendingUpdates?.resharding ?? { progressPercentage: 0 };
}

/** Returns the removed shards whose members still exist. */
function goneShards({ departed, shards }: ClusterView): readonly string[] {
  const gone = departed.filter(({ shard }) => !shards.some(({ name }) => name === shard));
  return [...new Set(gone.map(({ shard }) => shard))];
}

/** Describes the resharding in progress, for the Reconciling condition. */
export function describeResharding(view: ClusterView): string {
  const { shards, settled, resharding } = view;
  const names = (those: readonly { readonly name: string }[]): string =>
    truncatedList(those.map(({ name }) => name));
  const added = shards.filter((shard) => !shard.serves && !settled.includes(shard));
  const leaving = shards.filter((shard) => shard.leaving);
  const gone = goneShards(view);
  const parts = [
    ...(added.length > 0 ? [`shard ${names(added)} is being formed`] : []),
    ...(leaving.length > 0 ? [`shard ${names(leaving)} is being emptied`] : []),
    ...(isArchived(view) && view.observed.retiring.size > 0
      ? ['waiting for the last log entries to be archived']
      : []),
    ...(gone.length > 0 ? [`shard ${truncatedList(gone)} is being removed`] : []),
    ...(resharding.blocker === '' ? [] : [resharding.blocker]),
  ];
  if (parts.length === 0 && resharding.toDivide !== undefined) {
    return 'measuring slot sizes';
  }
  return parts.length === 0 ? 'slots are migrating between shards' : parts.join('; ');
}
