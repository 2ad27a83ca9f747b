/**
 * Decides whether a new shard, the removal of a shard, a suspension or a deletion still waits for the archiver. Each
 * wait except that of a removal is bounded. Its start is stored in Kubernetes, so that an operator restart does not extend it. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { ANNOTATIONS, FINALIZERS, identityConfigMapName } from '#api/names.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { fieldAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { EventInput } from '#control/status/event.ts';
import {
  archivePause,
  archiveWaitMs,
  hasArchivedPast,
  isChainClosed,
  NEW_SHARD_WAIT_MS,
  unarchivedShards,
} from '#control/topology/archiving.ts';
import { type ArchiveInputs, isArchived } from './blockers.ts';

export interface ArchiveWait {
  /** RFC 3339. */
  readonly since: string;
  readonly isExpired: boolean;
}

/** Kubernetes truncates its timestamps to seconds. */
const TRUNCATION_MS = 1000;

export function isWaiting(wait: ArchiveWait | null): wait is ArchiveWait {
  return wait?.isExpired === false;
}

/** Returns why slots must not migrate because of the archive, or '' if they may. */
export function migrationPause(view: ArchiveInputs, now: string): string {
  if (!isArchived(view)) return '';
  const waitedMs = (shard: string): number =>
    Date.parse(now) - Date.parse(newShardWait(view, shard, now).since);
  return archivePause(view.observed.archiver?.status ?? null, view.shards, waitedMs);
}

function newShardWait(
  { observed, context }: ArchiveInputs,
  shard: string,
  now: string,
): ArchiveWait {
  const record = observed.live.get(`ConfigMap/${identityConfigMapName(context.name, shard)}`);
  const since = record?.metadata.creationTimestamp ?? now;
  return { since, isExpired: Date.parse(now) - Date.parse(since) >= NEW_SHARD_WAIT_MS };
}

/** Returns null if the empty shard can be removed without a gap. The wait has no limit, because it delays no client. */
export function removalWait(view: ArchiveInputs, shard: string, now: string): ArchiveWait | null {
  const { observed, context } = view;
  if (!isArchived(view) || isChainClosed(observed.archiver?.status ?? null, shard)) return null;
  const record = observed.live.get(`ConfigMap/${identityConfigMapName(context.name, shard)}`);
  return { since: record?.metadata.annotations?.[ANNOTATIONS.retiredAt] ?? now, isExpired: false };
}

/** Returns null unless a requested suspension has not begun and the archive lacks the writes before the request. */
export function suspensionWait(
  observed: Observed,
  spec: MemoryClusterSpec,
  now: string,
): ArchiveWait | null {
  if (!spec.suspend || spec.paused) return null;
  const { live, previous } = observed;
  const hasBegun =
    [...live.values()].some((object) => fieldAt(object, 'spec', 'replicas') === 0) ||
    previous?.conditions.some(({ reason }) => reason === 'Suspended') === true;
  return hasBegun ? null : stopWait(observed, spec, previous?.suspendRequestedAt ?? now, now);
}

/** Returns null unless the cluster is deleted and the archive lacks the writes before the deletion. */
export function deletionWait(
  { observed, context }: ArchiveInputs,
  now: string,
): ArchiveWait | null {
  const { deletionTimestamp, finalizers = [] } = observed.object.metadata;
  if (deletionTimestamp === undefined || !finalizers.includes(FINALIZERS.archive)) return null;
  return stopWait(observed, context.spec, deletionTimestamp, now);
}

/** Without a pod, as in a terminating namespace, waiting cannot help. */
function stopWait(
  { archiver }: Observed,
  spec: MemoryClusterSpec,
  since: string,
  now: string,
): ArchiveWait | null {
  if (archiver?.hasPod !== true) return null;
  const isStored = hasArchivedPast(archiver.status, Date.parse(since) + TRUNCATION_MS);
  return isStored ? null : waitSince(spec, since, now);
}

function waitSince(spec: MemoryClusterSpec, since: string, now: string): ArchiveWait | null {
  const settings = archiveSettings(spec);
  if (settings === null) return null;
  const isInTime = Date.parse(now) - Date.parse(since) < archiveWaitMs(settings);
  return { since, isExpired: !isInTime };
}

/** Returns a Warning for each wait that has expired. */
export function expiredWaitEvents(
  view: ArchiveInputs & { readonly suspension: ArchiveWait | null },
  now: string,
): readonly EventInput[] {
  const archiver = view.observed.archiver?.status ?? null;
  const waits = [
    ...(isArchived(view) ? unarchivedShards(archiver, view.shards) : []).map((shard) => ({
      step: `the migration to shard ${shard}`,
      wait: newShardWait(view, shard, now),
    })),
    { step: 'the suspension', wait: view.suspension },
    {
      step: 'the deletion',
      wait: view.context.spec.storage.reclaimPolicy === 'Retain' ? deletionWait(view, now) : null,
    },
  ];
  return waits.flatMap(({ step, wait }): EventInput[] => {
    if (wait?.isExpired !== true) return [];
    const note = `${step} continues although the last log entries are not archived`;
    const occasion = `${step} ${wait.since}`;
    return [{ type: 'Warning', reason: 'ArchiveIncomplete', action: 'Archive', note, occasion }];
  });
}
