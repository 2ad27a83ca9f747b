/**
 * Stores the target assignment of slots to shards in a ConfigMap when the shard count changes, so that any operator
 * instance that resumes the resharding migrates the same slots. Pure.
 */
import { slotsConfigMapName } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import { stringAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';
import { ownedMetadata } from '#control/resources/manifest.ts';
import type { SlotAssignment } from '#control/topology/assignment/slot-assignment.ts';

const KEY = 'slots.json';

export function assignmentConfigMap(context: ClusterContext, assignment: SlotAssignment): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: ownedMetadata(context, slotsConfigMapName(context.name)),
    data: { [KEY]: JSON.stringify(assignment) },
  };
}

/** Returns the stored assignment, or null if there is none. */
export function storedAssignment(
  { live }: Pick<Observed, 'live'>,
  { name, uid }: Pick<ClusterContext, 'name' | 'uid'>,
): SlotAssignment | null {
  const object = live.get(`ConfigMap/${slotsConfigMapName(name)}`);
  if (object === undefined || !ownedBy(uid)(object)) return null;
  try {
    const kept = JSON.parse(stringAt(object, 'data', KEY)) as Partial<SlotAssignment>;
    return kept.slots === undefined || kept.known === undefined ? null : (kept as SlotAssignment);
  } catch {
    // The ConfigMap was overwritten with invalid content. The assignment is computed again.
    return null;
  }
}
