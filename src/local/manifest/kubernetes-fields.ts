/** Finds the fields of a spec that have no effect on local processes. */
import { isDeepStrictEqual } from 'node:util';
import type { MemoryCluster } from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { fieldAt } from '#kube/object.ts';

const KUBERNETES_FIELDS = [
  'autoscaling',
  'nodeType',
  'subnetGroupName',
  'securityGroupIds',
  'maintenanceWindow',
  'autoMinorVersionUpgrade',
  'snapshotRetentionLimit',
  'snapshotWindow',
  'snapshotSchedule',
  'snapshotTimeZone',
  'snapshotVerifyDays',
  'backupCopies',
  'backupPods',
  'image',
  'imagePullSecrets',
  'topology',
  'scheduling',
  'podMetadata',
  'serviceAccountName',
  'access',
  'service',
  'external',
  'paused',
  'suspend',
  'storage.storageClassName',
  'dataTiering.storageClassName',
  'tls.issuerRef',
  'tls.caOverlapSeconds',
] as const;

/** Returns those that differ from their defaults. */
export function kubernetesFields({ apiVersion, kind, spec }: MemoryCluster): readonly string[] {
  const defaults = parseManifest(kind, { apiVersion, kind, metadata: { name: 'any' }, spec: {} });
  return KUBERNETES_FIELDS.filter((field) => {
    const path = field.split('.');
    return !isDeepStrictEqual(fieldAt(spec, ...path), fieldAt(defaults, 'value', 'spec', ...path));
  });
}
