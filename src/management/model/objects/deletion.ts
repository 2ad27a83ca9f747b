/** Describes the consequences of deleting a custom resource under its current policies. */
import type { Kind } from '#api/kinds.ts';
import { fieldAt, type KubeObject, listAt, stringAt } from '#kube/object.ts';

export interface Deletion {
  readonly consequences: readonly string[];
  /** The reason that the object cannot be deleted, or null. */
  readonly blocker: string | null;
}

const CONSEQUENCES: Readonly<Record<Kind, (object: KubeObject) => string[]>> = {
  MemoryCluster: (cluster) => [
    'All members stop, and clients can no longer connect.',
    stringAt(cluster, 'spec', 'storage', 'reclaimPolicy') === 'Delete'
      ? 'The volumes and all data on them are permanently deleted (reclaim policy Delete).'
      : 'The volumes and their data are kept (reclaim policy Retain).',
    finalBackup(cluster),
  ],
  Snapshot: (snapshot) => [
    stringAt(snapshot, 'spec', 'deletionPolicy') === 'Delete'
      ? 'The files of the backup are permanently deleted (deletion policy Delete).'
      : 'The backup is no longer listed, but its files are kept (deletion policy Retain).',
  ],
  User: () => [
    'The user loses access to all clusters, and its connections close. No keys are deleted.',
    'A password Secret that was created together with the user is deleted. Other Secrets are kept.',
  ],
  ACL: (acl) => [
    usage(acl),
    'Deleting an ACL does not revoke access: a cluster keeps the users that it last applied.',
  ],
  ParameterGroup: (group) => [usage(group), 'No data is deleted.'],
  SubnetGroup: (group) => [usage(group), 'No data is deleted.'],
};

export function deletionOf(kind: Kind, object: KubeObject): Deletion {
  return { consequences: CONSEQUENCES[kind](object), blocker: blockerOf(object) };
}

function blockerOf({ metadata, spec }: KubeObject): string | null {
  if (metadata.deletionTimestamp !== undefined) return `${metadata.name} is already being deleted.`;
  if (fieldAt(spec, 'deletionProtection') !== true) return null;
  return `${metadata.name} has deletion protection. Edit the cluster to turn it off.`;
}

function finalBackup(cluster: KubeObject): string {
  const name = stringAt(cluster, 'spec', 'finalSnapshotName');
  if (name === '') return 'No final backup is created.';
  return listAt(cluster, 'status', 'inactiveFields').includes('finalSnapshotName')
    ? `The cluster keeps running until it has a backup location for the final backup ${name}.`
    : `The cluster keeps running until the final backup ${name} is complete.`;
}

function usage(object: KubeObject): string {
  const clusters = listAt(object, 'status', 'clusters').join(', ');
  const { name } = object.metadata;
  return clusters === ''
    ? `No cluster uses ${name}.`
    : `These clusters still use ${name}: ${clusters}.`;
}
