/**
 * Finds spec fields that are accepted but have no effect, because another field overrides them or they need
 * `backups` or automatic snapshots. `status.inactiveFields` lists them, so that users do not rely on them by mistake.
 * `#protocol/config/parameters.ts` handles parameters.
 */
import { hasLocation } from './backups.ts';
import type { MemoryClusterSpec } from './memorycluster.ts';
import { archiveSettings } from './point-in-time.ts';

/** For each field path, a function that returns whether the field is set but has no effect. */
const INACTIVE: Readonly<Record<string, (spec: MemoryClusterSpec) => boolean>> = {
  autoscaling: (spec) => spec.autoscaling !== undefined && evictsAllKeys(spec.parameters),
  subnetGroupName: (spec) => spec.subnetGroupName !== '' && spec.topology.zones.length > 0,
  snapshotRetentionLimit: (spec) => spec.snapshotRetentionLimit > 0 && !hasLocation(spec.backups),
  snapshotWindow: (spec) =>
    spec.snapshotWindow !== '' && (!hasLocation(spec.backups) || spec.snapshotSchedule !== ''),
  snapshotSchedule: (spec) => spec.snapshotSchedule !== '' && !makesSnapshots(spec),
  snapshotTimeZone: (spec) => spec.snapshotTimeZone !== '' && spec.snapshotSchedule === '',
  backupCopies: (spec) => hasLocation(spec.backupCopies) && !makesSnapshots(spec),
  snapshotVerifyDays: (spec) => spec.snapshotVerifyDays > 0 && !makesSnapshots(spec),
  pointInTimeRecovery: (spec) => archiveSettings(spec) !== null && !hasLocation(spec.backups),
  finalSnapshotName: (spec) => spec.finalSnapshotName !== '' && !hasLocation(spec.backups),
};

/** With an `allkeys-*` policy, full memory is normal. */
export function evictsAllKeys(parameters: Readonly<Partial<Record<string, string>>>): boolean {
  return parameters['maxmemory-policy']?.startsWith('allkeys-') ?? false;
}

function makesSnapshots({ snapshotRetentionLimit, backups }: MemoryClusterSpec): boolean {
  return snapshotRetentionLimit > 0 && hasLocation(backups);
}

/** Returns the fields of `spec` that are set but have no effect, in table order. */
export function inactiveFields(spec: MemoryClusterSpec): readonly string[] {
  return Object.entries(INACTIVE)
    .filter(([, isSet]) => isSet(spec))
    .map(([field]) => field);
}
