/** What couriers are told to do for a Snapshot. Pure. */
import type { BackupTask, CopyTask } from '#backup/catalog/task.ts';
import { isPlace } from '#api/backups.ts';
import type { MemoryCluster, Snapshot } from '#api/kinds.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { sourceOf } from '#operator/controllers/memorycluster/backups/observe-snapshots.ts';
import { accessTo, withIdentity } from '#operator/resources/backup-location.ts';
import { clusterAccess, identitiesOf } from '#operator/resources/backup-job.ts';
import type { Errand } from '#api/names.ts';
import { parseSlotRange } from '#operator/topology/slots.ts';
import type { Sending } from './step.ts';
import { rdbFile, wholeness } from './backup-status.ts';

/** The oldest that has functions: Redis 7.0 and all later ones read it, and so does Valkey. */
const RDB_VERSION = 10;

export type SnapshotErrand = Exclude<Errand, 'restore'>;

/** What is to be done for the Snapshot next; null: nothing, or nothing that needs a courier. */
export function errandOf(snapshot: Snapshot): SnapshotErrand | null {
  const { spec, status, metadata } = snapshot;
  const isComplete = status?.completedAt !== undefined;
  if (metadata.deletionTimestamp !== undefined) {
    return isComplete && spec.deletionPolicy === 'Delete' ? 'remove' : null;
  }
  if (!isComplete) {
    if (status?.phase === 'failed') return null;
    return spec.copyOf === '' ? 'backup' : 'copy';
  }
  if (spec.verify && wholeness(snapshot, true).reason === 'NotAsked') return 'verify';
  return rdbFile(snapshot, true).reason === 'NotYet' ? 'export' : null;
}

/** Why no backup can be made now: a reason of Ready. */
export interface Hindrance {
  readonly reason:
    | 'ClusterNotFound'
    | 'ClusterNotReady'
    | 'NoPlace'
    | 'SourceNotFound'
    | 'SourceNotReady'
    | 'TwoIdentities';
  readonly message: string;
}

/** Another object that takes the Snapshot's name makes another backup. */
export function backupName({ name, uid = '' }: Snapshot['metadata']): string {
  return `${name}-${uid.replaceAll('-', '').slice(0, 8)}`;
}

export function backupOrder(
  snapshot: Snapshot,
  cluster: Parsed<MemoryCluster> | null,
  clusterDomain: string,
): Sending | Hindrance {
  const { spec, metadata } = snapshot;
  if (cluster === null) {
    return { reason: 'ClusterNotFound', message: `there is no cluster ${spec.clusterName}` };
  }
  const notReady = (why: string): Hindrance => {
    return { reason: 'ClusterNotReady', message: `the cluster ${spec.clusterName} ${why}` };
  };
  if (!cluster.ok) return notReady('is not valid');
  const { spec: of, status } = cluster.value;
  if (of.suspend) return notReady('is suspended');
  const backups = isPlace(spec.backups) ? spec.backups : of.backups;
  if (!isPlace(backups)) {
    const message = 'neither the snapshot nor the cluster says in spec.backups where backups lie';
    return { reason: 'NoPlace', message };
  }
  const { clusterId = '', shards = [], effective } = status ?? {};
  const formed = shards.every((shard) => shard.bootstrapped && shard.slots.length > 0);
  if (clusterId === '' || shards.length === 0 || !formed) return notReady('is not formed yet');
  const place = { ...cluster.value.metadata, namespace: metadata.namespace ?? '', clusterDomain };
  const task: BackupTask = {
    task: 'backup',
    ...accessTo(backups),
    backup: backupName(metadata),
    source: sourceOf(metadata.labels),
    cluster: clusterAccess(
      { ...place, clusterId },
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

/** @param cluster whose backup it is, for the identity by which stores know it; null when it is gone */
export function copyOrder(
  { spec, metadata }: Snapshot,
  source: Parsed<Snapshot> | null,
  cluster: Parsed<MemoryCluster> | null,
): Sending | Hindrance {
  const { copyOf } = spec;
  if (source === null) {
    return { reason: 'SourceNotFound', message: `there is no Snapshot ${copyOf}` };
  }
  const { status, metadata: of } = source.ok ? source.value : { metadata: undefined };
  const { backups: from, manifest = '', completedAt } = status ?? {};
  if (from === undefined || completedAt === undefined || of?.deletionTimestamp !== undefined) {
    const message = `the Snapshot ${copyOf} has no complete backup, or is being deleted`;
    return { reason: 'SourceNotReady', message };
  }
  const serviceAccountName = cluster?.ok === true ? cluster.value.spec.serviceAccountName : '';
  const order = { backups: withIdentity(spec.backups, serviceAccountName), source: from };
  const [one, other] = identitiesOf(order);
  if (other !== undefined) {
    const message = `the ServiceAccounts ${one} and ${other} are needed, and a pod has one`;
    return { reason: 'TwoIdentities', message };
  }
  const task: CopyTask = {
    task: 'copy',
    ...accessTo(order.backups, 'target'),
    from: accessTo(from, 'source'),
    manifest,
    backup: backupName(metadata),
  };
  return { task, ...order };
}

/** The cluster that it is a backup of; '' while that is not known. */
export function clusterNameOf(
  { spec, status }: Snapshot,
  source: Parsed<Snapshot> | null = null,
): string {
  if (spec.clusterName !== '') return spec.clusterName;
  return status?.clusterName ?? (source?.ok === true ? clusterNameOf(source.value) : '');
}

/** Of a backup that is complete. */
export function readingOrder(
  { status }: Snapshot,
  task: 'verify' | 'export' | 'remove',
): Sending | null {
  const { backups, manifest, shards = [] } = status ?? {};
  if (backups === undefined || manifest === undefined) return null;
  const at = { ...accessTo(backups), manifest };
  if (task !== 'export') return { task: { task, ...at }, backups };
  // A part may be one large value.
  const heldBytes = Math.max(0, ...shards.map(({ sizeBytes }) => sizeBytes));
  return { task: { task, ...at, version: RDB_VERSION }, backups, heldBytes };
}
