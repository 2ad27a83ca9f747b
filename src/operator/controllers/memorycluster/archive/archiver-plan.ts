/** Plans a cluster's archiver, and reports the state of its archive. Pure. */
import { archiveLocation } from '#api/follow/spec.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { METRICS_PORT } from '#api/names.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { clusterIdIn } from '#protocol/backup/names.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  addressedMembers,
  companionSettings,
  isCompanionDeployed,
} from '#operator/controllers/memorycluster/companions/inputs.ts';
import { clusterAccess } from '#control/resources/backup-job.ts';
import { accessTo, withIdentity } from '#control/resources/backup-location.ts';
import type { EventInput } from '#control/status/event.ts';
import { archiveCondition, archiveHealth } from '#control/topology/archive-status.ts';
import type { ArchiveCondition, ArchiveHealth } from '#control/topology/archive-status.ts';
import { archiverOptions } from '#control/topology/archiving.ts';
import { blockerOf, isArchived } from './blockers.ts';

/** The reasons that stay in the status while the archiver or the operator restarts. */
const LASTING_REASONS = [
  'Archiving',
  'ArchiveLagging',
  'ArchiveGap',
  'ArchiveFailing',
  'KeyMissing',
  'ArchiverUnavailable',
] as const;

/** Kubernetes stops the pods of a deleted cluster or namespace within a few seconds of each other. */
const MEMBER_STOP_WAIT_MS = 10_000;

/** @param status the new status, which also has the IDs of unreachable members */
export function archiverActions(
  view: ClusterView,
  status: MemoryClusterStatus,
  now: string,
): readonly Action[] {
  const { observed, context, clusterId } = view;
  const { spec } = context;
  const settings = archiveSettings(spec);
  const isDeployed = isCompanionDeployed(observed, 'archiver');
  if (settings === null || !isArchived(view))
    return isDeployed ? [{ type: 'delete-archiver' }] : [];
  if (clusterId === '' || !(isDeployed || view.settled.every(({ serves }) => serves))) return [];
  const shards = status.shards
    .filter(({ name }) => observed.records.has(name))
    .map(({ name, members }) => ({
      name,
      // The archiver reads the slots from the log, so a migration does not change its configuration.
      slots: [],
      members: addressedMembers(observed, members, now),
    }));
  const { engineVersion = spec.engineVersion, durability = spec.durability } =
    status.effective ?? {};
  const restoredFrom = clusterIdIn(status.restore?.manifest ?? '');
  const isEnding =
    observed.object.metadata.deletionTimestamp !== undefined && !spec.deletionProtection;
  const config = {
    ...(isEnding ? {} : { memberStopWaitMs: MEMBER_STOP_WAIT_MS }),
    ...(restoredFrom === '' ? {} : { restoredFrom }),
    ...accessTo(spec.backups),
    ...archiverOptions(spec, settings, status.follow),
    engineVersion,
    durability,
    cluster: clusterAccess({ ...context, clusterId }, shards),
    listen: { host: '::', port: METRICS_PORT },
  };
  // The pod gets this location before a promotion needs it, so that no switchover waits for a new pod.
  const followed = spec.follow?.archive;
  const peer =
    followed && withIdentity(archiveLocation(followed, spec.backups), spec.serviceAccountName);
  return [
    {
      type: 'apply-archiver',
      config,
      backups: withIdentity(spec.backups, spec.serviceAccountName),
      ...(peer && { peer }),
      ...companionSettings(view),
    },
  ];
}

/**
 * Returns null if archiving is off. The last known times stay in the status while no archiver responds.
 * @param now RFC 3339
 */
export function reportArchive(view: ClusterView, now: string): ArchiveHealth | null {
  const { archiver, previous } = view.observed;
  const settings = archiveSettings(view.context.spec);
  if (settings === null) return null;
  const { status = null, problem = '' } = archiver ?? {};
  const unavailable = problem === '' ? null : archiveCondition('ArchiverUnavailable', problem);
  const fault = blockerOf(view) ?? unavailable;
  if (fault === null && status !== null) {
    const lost = archiver?.lacksKeyFile === true && { missingKeys: ['all of its keys'] };
    return archiveHealth({ ...status, ...lost }, settings, previous, now);
  }
  return { status: previous?.pointInTimeRecovery, condition: fault ?? whileStarting(previous) };
}

function whileStarting(previous: MemoryClusterStatus | undefined): ArchiveCondition {
  const before = previous?.conditions.find(({ type }) => type === 'ArchiveHealthy');
  const reason = LASTING_REASONS.find((one) => one === before?.reason);
  return before === undefined || reason === undefined
    ? archiveCondition('ArchiveStarting', 'the archiver is starting')
    : archiveCondition(reason, before.message);
}

/** Returns an Event for each new gap, even if it has already ended, and for each new base backup. */
export function archiveEvents(
  previous: MemoryClusterStatus | undefined,
  { pointInTimeRecovery: after }: MemoryClusterStatus,
): readonly EventInput[] {
  const before = previous?.pointInTimeRecovery;
  const known = new Set(before?.gaps.map(({ shard, from }) => `${shard} ${from}`));
  const events = (after?.gaps ?? [])
    .filter(({ shard, from }) => !known.has(`${shard} ${from}`))
    .map(({ shard, from, reason }): EventInput => {
      const note = `the archive of shard ${shard} has a gap from ${from} until the next base backup (${reason})`;
      return { type: 'Warning', reason: 'ArchiveInterrupted', action: 'Archive', note };
    });
  if (after?.base === undefined || after.base === before?.base) return events;
  const note = `base backup ${after.base} is complete`;
  return [...events, { type: 'Normal', reason: 'BaseBackupComplete', action: 'Archive', note }];
}
