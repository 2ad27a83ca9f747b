/** Starts a backup of a cluster by creating a Snapshot. */
import { API_VERSION } from '#api/kinds.ts';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import { ManagementError } from './errors.ts';
import { createNew, findCluster, type Kube } from './kube.ts';

/** Returns the new Snapshot, which `waitUntilReady` can follow. */
export async function createBackup(
  kube: Kube,
  clusterName: string,
  name: string,
  verify: boolean,
): Promise<KubeObject> {
  if (fieldAt(await findCluster(kube, clusterName), 'spec', 'suspend') === true) {
    throw new ManagementError(
      'invalid-state',
      `${clusterName} is suspended, but a backup needs running members: set spec.suspend to false`,
    );
  }
  return createNew(kube, {
    apiVersion: API_VERSION,
    kind: 'Snapshot',
    metadata: { name, namespace: kube.namespace },
    spec: { clusterName, verify },
  });
}
