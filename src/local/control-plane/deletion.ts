/** Decides whether a deleted cluster must keep running, and creates its final Snapshot. */
import { API_VERSION, type MemoryCluster } from '#api/kinds.ts';
import { ANNOTATIONS, LABELS, MANAGED_BY_GATEWAY } from '#api/names.ts';
import { hasServed } from './cluster-status.ts';
import type { FileStore } from './file-store.ts';

/**
 * Returns the reason why the deletion waits, or '' if it can proceed.
 * @param hasFailed true if the cluster cannot start. It then waits only for the final Snapshot of existing data.
 */
export function deletionBlocker(
  store: FileStore,
  object: MemoryCluster,
  hasFailed: boolean,
): string {
  const { metadata, spec, status } = object;
  // Some files may be gone already, so the members must not start again.
  if (status?.phase === 'deleting') return '';
  if (spec.deletionProtection) return 'deletionProtection is set';
  if (hasFailed && !hasServed(object)) return '';
  const blocker = spec.finalSnapshotName === '' ? '' : finalSnapshotBlocker(store, object);
  if (blocker !== '' || hasFailed) return blocker;
  const pending = store
    .resources('Snapshot')
    .filter((snapshot) => snapshot.spec.clusterName === metadata.name)
    .find((snapshot) => ['pending', 'creating'].includes(snapshot.status?.phase ?? 'pending'));
  return pending === undefined ? '' : `Snapshot ${pending.metadata.name} is not complete yet`;
}

function finalSnapshotBlocker(store: FileStore, object: MemoryCluster): string {
  const name = object.spec.finalSnapshotName;
  const snapshot = store.find('Snapshot', name);
  if (snapshot === undefined) createFinalSnapshot(store, object);
  else if (snapshot.metadata.annotations?.[ANNOTATIONS.clusterUid] !== object.metadata.uid) {
    return `another Snapshot is named ${name}: delete it, or change finalSnapshotName`;
  }
  const phase = snapshot?.status?.phase;
  if (phase === 'failed') return `Snapshot ${name} has failed: delete it to retry`;
  return phase === 'available' ? '' : `Snapshot ${name} is not complete yet`;
}

function createFinalSnapshot(store: FileStore, { metadata, spec }: MemoryCluster): void {
  const isManaged = metadata.annotations?.[ANNOTATIONS.managedBy] === MANAGED_BY_GATEWAY;
  store.add({
    apiVersion: API_VERSION,
    kind: 'Snapshot',
    metadata: {
      name: spec.finalSnapshotName,
      labels: { [LABELS.cluster]: metadata.name, [LABELS.source]: 'final' },
      annotations: {
        [ANNOTATIONS.clusterUid]: metadata.uid ?? '',
        ...(isManaged ? { [ANNOTATIONS.managedBy]: MANAGED_BY_GATEWAY } : {}),
      },
    },
    spec: { clusterName: metadata.name, deletionPolicy: isManaged ? 'Delete' : 'Retain' },
  });
}
