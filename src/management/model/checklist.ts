/** Finds the items of docs/how-to/production.md that a cluster lacks. They never make it unhealthy. */
import { aclNameOf, OPEN_ACCESS } from '#api/acl.ts';
import type { MemoryCluster } from '#api/kinds.ts';

export interface MissingItem {
  readonly item: string;
  readonly remedy: string;
}

/** @param hasAlertRules null if the rules cannot be listed */
export function missingForProduction(
  { spec, status }: MemoryCluster,
  hasAlertRules: boolean | null,
): readonly MissingItem[] {
  const reasonOf = (type: string): string | undefined =>
    status?.conditions.find((one) => one.type === type)?.reason;
  // Only the operator knows the chart's default location.
  const isInactive = (field: string): boolean => status?.inactiveFields.includes(field) ?? false;
  const lacksBucket =
    spec.backups.volumeClaim !== undefined ||
    ['snapshotRetentionLimit', 'pointInTimeRecovery'].some(isInactive);
  const isPlaced = status?.availabilityMode !== undefined;
  // Without a replica, no placement is MultiAZ.
  const isSpread =
    spec.numReplicasPerShard === 0
      ? reasonOf('ZoneSpread') === 'Spread'
      : status?.availabilityMode === 'MultiAZ';
  const checks: readonly (readonly [item: string, isMissing: boolean, remedy: string])[] = [
    [
      'users',
      status?.acl?.passwordless ?? aclNameOf({ spec, status }) === OPEN_ACCESS,
      'set aclName to generated-password or to an ACL whose users all have a password or a token',
    ],
    ['zones', !isSpread, isPlaced ? 'spread each shard across three zones' : 'not known yet'],
    ['replicas', spec.numReplicasPerShard === 0, 'set numReplicasPerShard to at least 1'],
    ['durability', spec.durability !== 'sync', 'set durability to sync'],
    ['bucket', lacksBucket, 'set backups to a bucket, which survives the namespace'],
    ['backups', spec.snapshotRetentionLimit === 0, 'set snapshotRetentionLimit'],
    ['archive', (spec.pointInTimeRecovery?.retentionDays ?? 0) === 0, 'set pointInTimeRecovery'],
    ['alerts', hasAlertRules === false, 'set the chart value metrics.prometheusRule.create'],
    ['alerts', hasAlertRules === null, 'not checked, because PrometheusRules cannot be listed'],
    ['deletion protection', !spec.deletionProtection, 'set deletionProtection to true'],
    [
      'deletion protection',
      reasonOf('ProtectionIncomplete') !== undefined,
      'set the chart value admissionPolicy.create',
    ],
  ];
  return checks.flatMap(([item, isMissing, remedy]) => (isMissing ? [{ item, remedy }] : []));
}
