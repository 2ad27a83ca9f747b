/**
 * Plans the restore of a new cluster from a backup. A backup job uploads an initial snapshot to every member of each
 * new shard. No shard is formed until the job reports that all uploads are complete, so partly restored data is never
 * served. For RDB files, an earlier job checks the source, and no member is created until that check has passed.
 * archive-restore.ts adds the steps for a past time. Pure.
 */
import { describeLocation } from '#api/backups.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { SERVED_PHASES } from '#api/rules/restore.ts';
import { residentBytesOf, restoreLimits } from '#protocol/backup/fit.ts';
import { hasManifestEnding } from '#protocol/backup/names.ts';
import type { CheckTask, MemoryLimits, RestoreTask } from '#protocol/backup/task.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { needsOtherPod } from '#operator/controllers/backup-job/job-state.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { Observed, RestoreState } from '#operator/controllers/memorycluster/observed.ts';
import { clusterAccess, podHash, podSettings, taskHash } from '#control/resources/backup-job.ts';
import { accessTo, withIdentity } from '#control/resources/backup-location.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import { commonInitialSnapshot } from '#control/topology/formation.ts';
import { memberCounts, shardMembers, shardNames } from '#control/topology/members.ts';
import { equalSlotRanges } from '#control/topology/slots.ts';
import type { SlotRange } from '#control/topology/slots.ts';
import { cleanupJob, planReplay, reportCleanup, reportReplay } from './archive-restore.ts';
import type { Restoration, RestoreRequest } from './restoration.ts';

/** Delay before a failed restore is retried. */
const RETRY_MS = 300_000;
/** Maximum number of entries in `status.restore.leftOut`. */
const MAX_LEFT_OUT = 20;

/** A shard that has no bootstrap record yet. */
interface NewShard {
  readonly name: string;
  readonly slots: SlotRange;
  readonly members: readonly {
    readonly name: string;
    readonly kind: 'data' | 'log';
    readonly status: NonNullable<ReturnType<typeof statusOf>> | null;
  }[];
}

interface RestoreInputs {
  readonly limits: MemoryLimits;
  readonly captures: readonly CaptureDefinition[];
  /** '' if not known yet. */
  readonly clusterId: string;
  /** RFC 3339. */
  readonly now: string;
}

/** Returns null if the cluster starts empty or is already restored. */
export function planRestoration(
  observed: Observed,
  context: ClusterContext,
  inputs: RestoreInputs,
): Restoration | null {
  const { restore, records } = observed;
  if (restore === null || hasServed(observed.previous)) return null;
  const shards = newShards(observed, context);
  if (shards.length === 0) return null;
  const snapshotDigests = (
    of: (shard: NewShard) => string | null,
  ): Restoration['snapshotDigests'] => new Map(shards.map((shard) => [shard.name, of(shard)]));
  // If any bootstrap record exists, the initial snapshots of all shards were complete when it was created.
  const held = snapshotDigests(({ members }) => commonInitialSnapshot(members));
  if (records.size > 0 && [...held.values()].every((digest) => digest !== null)) {
    return { jobRequest: null, snapshotDigests: held, problem: '' };
  }
  const unknown = snapshotDigests(() => null);
  if (restore.origin === null)
    return { jobRequest: null, snapshotDigests: unknown, problem: restore.problem };
  const replay = planReplay(restore, context, inputs);
  if (replay !== null) return { ...replay, snapshotDigests: unknown };
  const check = planCheck(observed, context, shards, inputs);
  if (check !== null) {
    const preparation = 'the RDB files are being checked before the members are created';
    return { ...check, snapshotDigests: unknown, preparation };
  }
  const waits = shards.some(({ members }) => members.some(({ status }) => status === null));
  if (inputs.clusterId === '' || waits)
    return { jobRequest: null, snapshotDigests: unknown, problem: '' };
  const jobRequest = jobRequestOf(restore.origin, context, shards, inputs);
  const { backupJob } = restore;
  const isItsOwn = backupJob.taskHash === taskHash(jobRequest.task);
  const { job } = backupJob;
  if (isItsOwn && job.state === 'done' && job.result.type === 'restored') {
    const given = new Map(job.result.seeds.map(({ shard, digest }) => [shard, digest]));
    const allUploaded = shards.every(
      (shard) => commonInitialSnapshot(shard.members) === given.get(shard.name),
    );
    return { jobRequest, snapshotDigests: allUploaded ? held : unknown, problem: '' };
  }
  return { jobRequest, snapshotDigests: unknown, problem: isItsOwn ? problemOf(restore) : '' };
}

/** Returns null if the source needs no check, has passed it, or members already exist. */
function planCheck(
  { restore, live }: Observed,
  { spec }: ClusterContext,
  shards: readonly NewShard[],
  { clusterId, limits, captures, now }: RestoreInputs,
): Pick<Restoration, 'jobRequest' | 'problem'> | null {
  const origin = restore?.origin ?? null;
  if (restore === null || origin === null || hasManifestEnding(origin.manifest)) return null;
  const members = shards.flatMap((shard) => shard.members);
  if (members.some(({ name }) => live.has(`StatefulSet/${name}`))) return null;
  // The job's certificate requires the cluster's CA.
  if (clusterId === '') return { jobRequest: null, problem: '' };
  const task: CheckTask = {
    task: 'check',
    engineVersion: spec.engineVersion,
    ...accessTo(origin.backups),
    manifest: origin.manifest,
    shards: shards.map(({ name, slots }) => ({ name, slots: [slots] })),
    clusterMode: spec.clusterMode,
    ...restoreLimits(limits, captures, spec.parameters),
    expiry: spec.restoreFrom?.expiry ?? 'keep',
    omit: spec.restoreFrom?.omit,
    nowMs: Date.parse(now),
  };
  const jobRequest = {
    task,
    backups: withIdentity(origin.backups, spec.serviceAccountName),
    heldBytes: residentBytesOf(limits),
  };
  if (restore.backupJob.taskHash !== taskHash(task)) return { jobRequest, problem: '' };
  return restore.backupJob.job.state === 'done'
    ? null
    : { jobRequest, problem: problemOf(restore) };
}

function problemOf({ backupJob: { job } }: RestoreState): string {
  if (job.state === 'failed') return job.message;
  return job.state === 'busy' ? job.problem : '';
}

function statusOf({ members }: Observed, name: string) {
  return members.get(name)?.status ?? null;
}

export function newShards(observed: Observed, { name, spec }: ClusterContext): readonly NewShard[] {
  const ranges = equalSlotRanges(spec.numShards);
  return shardNames(spec.numShards).flatMap((shard, at) => {
    if (observed.records.has(shard)) return [];
    const members = shardMembers(name, shard, memberCounts(spec)).map((member) => ({
      name: member.name,
      kind: member.kind,
      status: statusOf(observed, member.name),
    }));
    return [{ name: shard, slots: ranges[at], members }];
  });
}

function jobRequestOf(
  { backups, manifest }: NonNullable<RestoreState['origin']>,
  context: ClusterContext,
  shards: readonly NewShard[],
  { clusterId, limits, captures, now }: RestoreInputs,
): RestoreRequest {
  const { spec } = context;
  const task: RestoreTask = {
    task: 'restore',
    ...accessTo(backups),
    manifest,
    cluster: clusterAccess(
      { ...context, clusterId },
      shards.map(({ name, slots, members }) => ({
        name,
        slots: [slots],
        members: members.map(({ name: member, kind, status }) => ({
          name: member,
          kind,
          memberId: status?.memberId ?? '',
        })),
      })),
    ),
    clusterMode: spec.clusterMode,
    ...restoreLimits(limits, captures, spec.parameters),
    expiry: spec.restoreFrom?.expiry ?? 'keep',
    omit: spec.restoreFrom?.omit,
    nowMs: Date.parse(now),
  };
  // The RDB reader buffers a whole string, list or stream, which can be as large as the memory of a shard.
  const held = hasManifestEnding(manifest) ? {} : { heldBytes: residentBytesOf(limits) };
  return { task, backups: withIdentity(backups, spec.serviceAccountName), ...held };
}

/** @param now RFC 3339 */
export function restoreActions(
  observed: Observed,
  restoration: Restoration | null,
  now: string,
): readonly Action[] {
  const { restore, live, cluster, operator, previous } = observed;
  if (restore === null) return [];
  const dismiss: Action = { type: 'delete-backup-job' };
  const cleanup = hasServed(previous) ? cleanupJob(observed) : null;
  // All shards are formed.
  if (restoration === null && cleanup === null) return restore.hasBackupJob ? [dismiss] : [];
  const jobRequest = restoration?.jobRequest ?? cleanup;
  const { job, taskHash: runningHash, repair } = restore.backupJob;
  if (repair !== undefined) return [{ type: 'repair-backup-job', repair }];
  if (jobRequest === null) {
    // The members record that the source is prepared. A sidecar in the job's pod would keep using their quota.
    const isPrepared = job.state === 'done' && ['checked', 'backup'].includes(job.result.type);
    return isPrepared && [...live.keys()].some((key) => key.startsWith('StatefulSet/'))
      ? [dismiss]
      : [];
  }
  if (job.state === 'absent') return [{ type: 'start-backup-job', jobRequest }];
  const isOver = job.state === 'failed' && Date.parse(now) - Date.parse(job.endedAt) >= RETRY_MS;
  const wantedPod = (): string | undefined => {
    if (!cluster.ok) return undefined;
    const { spec } = cluster.value;
    const image = spec.image || operator.image;
    return podHash({ ...jobRequest, image, settings: podSettings(spec) });
  };
  const isOther =
    runningHash !== taskHash(jobRequest.task) || needsOtherPod(restore.backupJob, wantedPod);
  return isOver || isOther || job.state === 'speechless' ? [dismiss] : [];
}

/** Returns `status.restore`, which identifies the restored backup. It is kept after the restore has ended. */
export function reportRestore(
  observed: Observed,
  restoration: Restoration | null,
): Pick<MemoryClusterStatus, 'restore'> {
  const { restore, previous } = observed;
  const origin = restore?.origin ?? null;
  if (restore === null || origin === null || hasServed(previous)) {
    return previous?.restore === undefined
      ? {}
      : { restore: reportCleanup(observed, previous.restore) };
  }
  const { job } = restore.backupJob;
  const percentage = job.state === 'busy' ? job.percentage : null;
  const isDone = job.state === 'done' && job.result.type === 'restored';
  const leftOut = isDone ? job.result.leftOut.slice(0, MAX_LEFT_OUT) : [];
  return {
    restore: {
      place: describeLocation(origin.backups),
      manifest: origin.manifest,
      ...reportReplay(restore, restoration?.jobRequest ?? null),
      ...(percentage === null ? {} : { progressPercentage: percentage }),
      ...(leftOut.length === 0 ? {} : { leftOut }),
    },
  };
}

/** Returns true if the cluster has served clients. If an administrator forms such a cluster again, it starts empty. */
export function hasServed(status: MemoryClusterStatus | undefined): boolean {
  return SERVED_PHASES.includes(status?.phase ?? '');
}

/** Returns true if a new cluster with this spec is restored from a backup. */
export function isRestoredFromBackup(spec: MemoryClusterSpec): boolean {
  const isAsked = spec.snapshotName !== '' || spec.restoreFrom !== undefined;
  return isAsked && spec.storage.adoptClusterId === '';
}
