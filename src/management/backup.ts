/** Starts a backup of a cluster by creating a Snapshot. */
import { API_VERSION } from '#api/kinds.ts';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import { ManagementError } from './errors.ts';
import { createNew, findCluster, type Objects } from './kube.ts';

/** Returns the new Snapshot, which `waitUntilReady` can follow. */
export async function createBackup(
  kube: Objects,
  clusterName: string,
  name: string,
  verify: boolean,
): Promise<KubeObject> {
  checkBackup(await findCluster(kube, clusterName));
  return createNew(kube, {
    apiVersion: API_VERSION,
    kind: 'Snapshot',
    metadata: { name, namespace: kube.namespace },
    spec: { clusterName, verify },
  });
}

/** Throws if the cluster cannot be backed up in its current state. */
export function checkBackup(cluster: KubeObject): void {
  if (fieldAt(cluster, 'spec', 'suspend') === true) {
    throw new ManagementError(
      'invalid-state',
      `${cluster.metadata.name} is suspended, but a backup needs running members: set spec.suspend to false`,
    );
  }
}
