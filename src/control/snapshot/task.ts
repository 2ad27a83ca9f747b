/**
 * Chooses a Snapshot's next task and builds the backup job's input for it. Pure.
 */
import type { BackupPods } from '#api/backup-pods.ts';
import { hasLocation, snapshotLocation, withKeyOf } from '#api/backups.ts';
import type { MemoryCluster, Snapshot } from '#api/kinds.ts';
import { type BackupTaskKind, LABELS } from '#api/names.ts';
import { hasTarget } from '#api/point-in-time.ts';
import type { Parsed } from '#api/schema/parse.ts';
import type { BackupTask, CopyTask } from '#protocol/backup/task.ts';
import type { ShardStatus } from '#api/memorycluster-status.ts';
import { parseSlotRange, SLOT_COUNT } from '#base/slot.ts';
import { countSlots } from '#control/topology/assignment/balance.ts';
import { clusterAccess, podSettings } from '#control/resources/backup-job.ts';
import { accessTo, withIdentity } from '#control/resources/backup-location.ts';
import { identitiesOf, type Locations } from '#control/resources/backup-pod.ts';
import { exportedCondition, verifiedCondition } from './backup-status.ts';
import type { JobInput, ObservedSnapshot } from './step.ts';

/** The oldest RDB version that supports functions. Redis 7.0 and later and Valkey can read it. */
const RDB_VERSION = 10;

export type SnapshotTask = Exclude<BackupTaskKind, 'restore'>;

/** Returns the Snapshot's next task, or null if it needs no backup job. */
export function nextTask(snapshot: Snapshot): SnapshotTask | null {
  const { spec, status, metadata } = snapshot;
  const isComplete = status?.completedAt !== undefined;
  if (metadata.deletionTimestamp !== undefined) {
    return isComplete && spec.deletionPolicy === 'Delete' ? 'remove' : null;
  }
  if (!isComplete) {
    if (status?.phase === 'failed') return null;
    if (hasTarget(spec)) return status?.recoveryPoint === undefined ? 'plan' : 'replay';
    return spec.copyOf === '' ? 'backup' : 'copy';
  }
  if (isVerificationDue(snapshot)) return 'verify';
  return exportedCondition(snapshot, true).reason === 'NotYet' ? 'export' : null;
}

export function isVerificationDue(snapshot: Snapshot): boolean {
  return snapshot.spec.verify && verifiedCondition(snapshot, true).reason === 'NotAsked';
}

/** Why the backup cannot start now, as a reason and message for the Ready condition. */
export interface Blocker {
  readonly reason:
    | 'ClusterNotFound'
    | 'ClusterNotReady'
    | 'Creating'
    | 'NoPlace'
    | 'SourceNotFound'
    | 'SourceNotReady'
    | 'TwoIdentities';
  readonly message: string;
}

/** Includes part of the UID, so that a later Snapshot with the same name gets a different backup. */
export function backupName({ name, uid = '' }: Snapshot['metadata']): string {
  return `${name}-${uid.replaceAll('-', '').slice(0, 8)}`;
}

export function backupJobInput(
  snapshot: Snapshot,
  { cluster, clusterDomain, unavailable = '' }: ObservedSnapshot,
): JobInput | Blocker {
  const { spec, metadata } = snapshot;
  if (cluster === null) {
    return { reason: 'ClusterNotFound', message: `MemoryCluster ${spec.clusterName} not found` };
  }
  const notReady = (why: string): Blocker => {
    return { reason: 'ClusterNotReady', message: `MemoryCluster ${spec.clusterName} ${why}` };
  };
  if (!cluster.ok) return notReady('has an invalid spec');
  const { spec: of, status } = cluster.value;
  if (of.suspend) return notReady('is suspended');
  const backups = snapshotLocation(spec.backups, of.backups);
  if (!hasLocation(backups)) {
    const message = 'no backup location: set spec.backups on the Snapshot or the MemoryCluster';
    return { reason: 'NoPlace', message };
  }
  const { clusterId = '', effective } = status ?? {};
  const shards = shardsToBackUp(status?.shards ?? []);
  if (clusterId === '' || shards.length === 0)
    return notReady('has a shard that is not formed or owns no slots yet');
  if (unavailable !== '') return notReady(unavailable);
  const scope = { ...cluster.value.metadata, namespace: metadata.namespace ?? '', clusterDomain };
  const task: BackupTask = {
    task: 'backup',
    ...accessTo(backups),
    backup: backupName(metadata),
    source: sourceOf(metadata.labels),
    cluster: clusterAccess(
      { ...scope, clusterId },
      shards.map((shard) => ({
        ...shard,
        slots: shard.slots.map(parseSlotRange),
        members: shard.members.flatMap((member) =>
          member.memberId === undefined ? [] : [{ ...member, memberId: member.memberId }],
        ),
      })),
    ),
    engineVersion: effective?.engineVersion ?? of.engineVersion,
    clusterMode: of.clusterMode,
    durability: effective?.durability ?? of.durability,
  };
  return { task, backups: withIdentity(backups, of.serviceAccountName) };
}

/**
 * Returns no shards if the backup must wait. A new shard may never start, so it is omitted if the others own all slots.
 * If it gets slots before they are captured, the job finds them missing and fails.
 */
function shardsToBackUp(shards: readonly ShardStatus[]): readonly ShardStatus[] {
  const owners = shards.filter(({ bootstrapped, slots }) => bootstrapped && slots.length > 0);
  if (owners.length === shards.length) return shards;
  if (countSlots(owners.flatMap(({ slots }) => slots.map(parseSlotRange))) < SLOT_COUNT) return [];
  return shards.filter(
    (one) => owners.includes(one) || ['available', 'degraded'].includes(one.state),
  );
}

/** @param cluster the backup's cluster, whose ServiceAccount authenticates to the stores; null if it was deleted */
export function copyJobInput(
  { spec, metadata }: Snapshot,
  source: Parsed<Snapshot> | null,
  cluster: Parsed<MemoryCluster> | null,
): JobInput | Blocker {
  const { copyOf } = spec;
  if (source === null) {
    return { reason: 'SourceNotFound', message: `Snapshot ${copyOf} not found` };
  }
  const { status, metadata: of } = source.ok ? source.value : { metadata: undefined };
  const { backups: from, manifest = '', completedAt } = status ?? {};
  if (from === undefined || completedAt === undefined || of?.deletionTimestamp !== undefined) {
    const message = `Snapshot ${copyOf} has no complete backup or is being deleted`;
    return { reason: 'SourceNotReady', message };
  }
  const serviceAccountName = cluster?.ok === true ? cluster.value.spec.serviceAccountName : '';
  const locations = {
    backups: withIdentity(withKeyOf(from, spec.backups), serviceAccountName),
    source: from,
  };
  const task: CopyTask = {
    task: 'copy',
    ...accessTo(locations.backups, 'target'),
    from: accessTo(from, 'source'),
    manifest,
    backup: backupName(metadata),
  };
  return identityBlocker(locations) ?? { task, ...locations };
}

/** Returns null if one pod can authenticate to both locations. */
export function identityBlocker(locations: Locations): Blocker | null {
  const [one, other] = identitiesOf(locations);
  if (other === undefined) return null;
  const message = `the two backup locations need different ServiceAccounts (${one} and ${other}), but a pod has only one: set secretName for one location`;
  return { reason: 'TwoIdentities', message };
}

/** Returns the name of the backup's cluster; '' while it is unknown. */
export function clusterNameOf(
  { spec, status }: Snapshot,
  source: Parsed<Snapshot> | null = null,
): string {
  if (spec.clusterName !== '') return spec.clusterName;
  return status?.clusterName ?? (source?.ok === true ? clusterNameOf(source.value) : '');
}

/** Returns the cluster's pod settings. After its deletion, returns those that the Snapshot or its source recorded. */
export function podSettingsOf({
  cluster,
  snapshot,
  source,
}: ObservedSnapshot): BackupPods | undefined {
  if (cluster?.ok === true) return podSettings(cluster.value.spec);
  const recorded = (of: Parsed<Snapshot> | null) =>
    of?.ok === true ? of.value.status?.backupPods : undefined;
  return recorded(snapshot) ?? recorded(source);
}

/** Returns true if the cluster had data tiering. A later cluster with the same name does not count. */
export function isOfTieredCluster({ cluster, snapshot, source }: ObservedSnapshot): boolean {
  if (source?.ok === true) return source.value.status?.dataTiering === true;
  if (!snapshot.ok || snapshot.value.status?.completedAt !== undefined) return false;
  return cluster?.ok === true && cluster.value.status?.effective?.maxResidentBytes !== undefined;
}

/** Builds the job input for a task that operates on a complete backup. */
export function existingBackupJobInput(
  { spec, status }: Snapshot,
  task: 'verify' | 'export' | 'remove',
): JobInput | null {
  const { backups, manifest, shards = [] } = status ?? {};
  if (backups === undefined || manifest === undefined) return null;
  const at = { ...accessTo(backups), manifest };
  if (task !== 'export') return { task: { task, ...at }, backups };
  // The job may hold a whole backup part in memory, because a part can be one large value.
  const heldBytes = Math.max(0, ...shards.map(({ sizeBytes }) => sizeBytes));
  const omit = spec.rdbOmit && { omit: spec.rdbOmit };
  return { task: { task, ...at, version: RDB_VERSION, ...omit }, backups, heldBytes };
}

/** Returns whether a Snapshot with these labels is manual, automated or final. */
export function sourceOf(labels: Readonly<Record<string, string>> = {}): BackupTask['source'] {
  const source = labels[LABELS.source];
  return source === 'automated' || source === 'final' ? source : 'manual';
}
