/**
 * Fields that are accepted but do nothing: yet, without `backups`, or without automatic snapshots. They are named in
 * `status.inactiveFields`, so that nobody relies on them by mistake. A field leaves this table in the change that makes
 * it work. Of parameters `#node/config/parameters.ts` knows.
 */
import { isPlace } from './backups.ts';
import type { MemoryClusterSpec } from './memorycluster.ts';

/** Field path → has the user set it to something that would matter? */
const INACTIVE: Readonly<Record<string, (spec: MemoryClusterSpec) => boolean>> = {
  parameterGroupName: (spec) => spec.parameterGroupName !== '',
  snapshotRetentionLimit: (spec) => spec.snapshotRetentionLimit > 0 && !isPlace(spec.backups),
  snapshotWindow: (spec) => spec.snapshotWindow !== '' && !isPlace(spec.backups),
  backupCopies: (spec) => isPlace(spec.backupCopies) && !makesSnapshots(spec),
  snapshotVerifyDays: (spec) => spec.snapshotVerifyDays > 0 && !makesSnapshots(spec),
  finalSnapshotName: (spec) => spec.finalSnapshotName !== '' && !isPlace(spec.backups),
  'tls.issuerRef': (spec) => spec.tls.issuerRef !== undefined,
  external: (spec) => spec.external !== undefined,
};

function makesSnapshots({ snapshotRetentionLimit, backups }: MemoryClusterSpec): boolean {
  return snapshotRetentionLimit > 0 && isPlace(backups);
}

/** The fields of `spec` that are set and do nothing yet, in the order of the table. */
export function inactiveFields(spec: MemoryClusterSpec): readonly string[] {
  return Object.entries(INACTIVE)
    .filter(([, isSet]) => isSet(spec))
    .map(([field]) => field);
}
