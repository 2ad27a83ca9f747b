/** Keeps the applied `maxmemory-policy` instead of a wider one while a restart or a slot migration is pending. Pure. */
import { EVICTION_DEFERRED, withoutWiderEviction } from '#control/safety/eviction-policy.ts';
import { newCommands } from '#control/shards/commands.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { isResharding } from '#operator/controllers/memorycluster/resharding/migration.ts';
import { hasChangesAhead } from './maintenance.ts';

export function withDeferredEviction(view: ClusterView): ClusterView {
  const { observed, context, intent } = view;
  const parameters = narrowerParameters(view);
  if (parameters === null || isOverridden(view)) return view;
  const awaitsShards =
    observed.cluster.ok && observed.cluster.value.spec.numShards > intent.shards.length;
  if (!awaitsShards && !isResharding(view) && !hasChangesAhead(view)) return view;
  const spec = { ...context.spec, parameters };
  const refusal = { reason: 'EvictionRefused', message: EVICTION_DEFERRED } as const;
  return {
    ...view,
    context: { ...context, spec },
    intent: { ...intent, spec, refusals: [...intent.refusals, refusal] },
  };
}

/** Returns the view's parameters with the applied policy, or null if the view's policy can evict no additional key. */
export function narrowerParameters({ observed, context: { spec } }: ClusterView) {
  return withoutWiderEviction(spec.parameters, (observed.settings ?? spec).parameters);
}

/**
 * An `apply-now` that accompanies the spec change, or that releases restarts from the maintenance window, asks for the
 * added memory and not for evictions.
 */
function isOverridden(view: ClusterView): boolean {
  const { object, previous } = view.observed;
  const releasesRestarts =
    view.context.spec.maintenanceWindow !== '' &&
    previous?.pendingUpdates?.begun !== true &&
    hasChangesAhead(view);
  return (
    newCommands(view.observed).some(({ name }) => name === 'apply-now') &&
    previous?.observedGeneration === object.metadata.generation &&
    !releasesRestarts
  );
}
