/** Reads a cluster's Snapshots from the cache, including the one that `finalSnapshotName` names. */
import { ANNOTATIONS } from '#api/names.ts';
import { fieldAt, keyOf, listAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { SnapshotSummary } from '#operator/controllers/memorycluster/observed.ts';
import { sourceOf } from '#control/snapshot/task.ts';

export function observeSnapshots(
  { caches }: ControllerEnv,
  cluster: KubeObject,
): readonly SnapshotSummary[] {
  const found = new Set(caches.Snapshot.by(INDEX.refers, keyOf(cluster)));
  const last = stringAt(cluster, 'spec', 'finalSnapshotName');
  const named = caches.Snapshot.get(`${cluster.metadata.namespace ?? ''}/${last}`);
  if (named !== undefined) found.add(named);
  return [...found].map(summarize);
}

function summarize(snapshot: KubeObject): SnapshotSummary {
  const { name, uid = '', labels, annotations, creationTimestamp = '' } = snapshot.metadata;
  const conditionOf = (type: string) => {
    const conditions = listAt(snapshot, 'status', 'conditions');
    const condition = conditions.find((one) => stringAt(one, 'type') === type);
    return { reason: stringAt(condition, 'reason'), message: stringAt(condition, 'message') };
  };
  return {
    name,
    uid,
    source: sourceOf(labels),
    clusterId: annotations?.[ANNOTATIONS.clusterId] ?? '',
    clusterUid: annotations?.[ANNOTATIONS.clusterUid],
    phase: stringAt(snapshot, 'status', 'phase'),
    createdAt: creationTimestamp,
    completedAt: stringAt(snapshot, 'status', 'completedAt'),
    ...conditionOf('Ready'),
    copyOf: stringAt(snapshot, 'spec', 'copyOf'),
    isCut:
      fieldAt(snapshot, 'status', 'progressPercentage') !== undefined ||
      stringAt(snapshot, 'spec', 'time') !== '' ||
      fieldAt(snapshot, 'spec', 'beforeFlush') === true,
    verify: fieldAt(snapshot, 'spec', 'verify') === true,
    verifiedAt: stringAt(snapshot, 'status', 'verifiedAt'),
    verification: conditionOf('Verified'),
  };
}
