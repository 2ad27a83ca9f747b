/** Starts a backup of a cluster by creating a Snapshot. */
import { API_VERSION } from '#api/kinds.ts';
import type { TargetFields } from '#api/point-in-time.ts';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import { selectsPast } from '#management/model/recovery/target.ts';
import { ManagementError } from './errors.ts';
import { createNew, findCluster, type Objects } from './kube.ts';

/** Returns the new Snapshot, which `waitUntilReady` can follow. */
export async function createBackup(
  kube: Objects,
  name: string,
  spec: { readonly clusterName: string; readonly verify: boolean } & Partial<TargetFields>,
): Promise<KubeObject> {
  checkBackup(await findCluster(kube, spec.clusterName), spec);
  return createNew(kube, {
    apiVersion: API_VERSION,
    kind: 'Snapshot',
    metadata: { name, namespace: kube.namespace },
    spec,
  });
}

/** Throws if the cluster cannot be backed up in its current state. A backup of a past time needs no members. */
export function checkBackup(cluster: KubeObject, snapshotSpec: object = {}): void {
  if (fieldAt(cluster, 'spec', 'suspend') === true && !selectsPast(snapshotSpec)) {
    throw new ManagementError(
      'invalid-state',
      `${cluster.metadata.name} is suspended, but a backup needs running members: set spec.suspend to false`,
    );
  }
}
